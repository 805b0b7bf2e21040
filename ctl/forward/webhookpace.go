package forward

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

const (
	// minGap and maxGap bound the time between two requests to a receiver that is overloaded.
	minGap = 50 * time.Millisecond
	maxGap = 5 * time.Second
	// maxRetryAfter keeps one wrong header from stopping a feed until it expires.
	maxRetryAfter = time.Hour
)

// pace throttles requests to a receiver with exponential backoff. The delay decays gradually, because
// returning to full speed after the first success would overload the receiver again.
type pace struct {
	gap    time.Duration
	next   time.Time
	status int // HTTP status of the last response
}

// answered updates the backoff after a response, and returns the response's Retry-After delay.
func (p *pace) answered(now time.Time, status int, h http.Header) (asked time.Duration) {
	switch {
	case status == http.StatusTooManyRequests, status == http.StatusBadGateway, status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
		p.gap = min(max(2*p.gap, minGap), maxGap)
	case status/100 == 2:
		p.gap = p.gap * 3 / 4
		if p.gap < minGap/4 {
			p.gap = 0
		}
	}
	if status/100 != 2 {
		asked = retryAfter(now, h)
	}
	wait := max(p.gap, asked)
	p.status = status
	p.next = now.Add(wait + rand.N(wait/10+1)) // add jitter, so that forwarders with the same delay do not all retry at once
	return asked
}

// wait blocks until the next request may be sent. If a Retry-After has put that far off, it returns an error instead, and
// leaves the waiting to the forwarder, which can notice a rewind in the meantime.
func (p *pace) wait(ctx context.Context) error {
	const longestGap = maxGap + maxGap/10 // including jitter

	d := time.Until(p.next)
	if d > longestGap {
		return fmt.Errorf("the webhook responded with HTTP %d and a Retry-After; the next attempt is at %s", p.status, p.next.UTC().Format(time.RFC3339))
	}
	if d > 0 {
		return client.Sleep(ctx, d)
	}
	return context.Cause(ctx)
}

// retryAfter parses the Retry-After header, which is either a number of seconds or a date. It returns 0 if
// the header is missing or invalid.
func retryAfter(now time.Time, h http.Header) time.Duration {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 64); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(min(seconds, uint64(maxRetryAfter/time.Second))) * time.Second
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if theirs, err := http.ParseTime(h.Get("Date")); err == nil { // the receiver's clock may differ from ours
		now = theirs
	}
	return min(max(at.Sub(now), 0), maxRetryAfter)
}
