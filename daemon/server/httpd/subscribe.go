package httpd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

const (
	// maxWaitingSubscriptions is how many requests of a gateway are read ahead.
	maxWaitingSubscriptions = 1024
	// maxSubscriptionBytes is far more than a valid line needs, so that an oversized id ends only its own subscription.
	maxSubscriptionBytes = 1 << 20
	// forever is how long a gateway may be silent: it still receives.
	forever = 100 * 365 * 24 * time.Hour
)

// subscribe serves many subscriptions to a feed on one request, in both directions at once.
func (s *changeFeeds) subscribe(w http.ResponseWriter, r *request) error {
	q, err := feedQuery(r)
	if err != nil {
		return err
	}
	done, err := s.follower()
	if err != nil {
		return err
	}
	defer done()
	control, err := enableFullDuplex(w)
	if err != nil {
		return err
	}
	in := newStreamBody(r.Body, control, forever)
	defer in.interrupt(errEnded)
	ctx, cancel := s.until(r.Context())
	defer cancel(nil)
	if !s.majority.reached(ctx) {
		return cutOff(s.self.Name())
	}
	gateway, err := s.source.Gateway(ctx, q, func(lines []byte) error {
		if err := writePieces(w, lines); err != nil {
			return err
		}
		return control.Flush()
	})
	if err != nil {
		return err
	}
	defer gateway.Close()
	lines := bufio.NewReader(in)
	awaitBody(r, lines)
	out := stream{w: w, control: control}
	if out.open() != nil {
		return nil
	}
	requests, read := make(chan subscriptionLine, maxWaitingSubscriptions), make(chan struct{})
	go func() {
		defer close(read)
		if err := readSubscriptions(ctx, r.checkCollection, lines, requests); err != nil {
			cancel(err)
		}
	}()
	for err == nil {
		if err = take(requests, gateway); err == nil {
			err = gateway.Next(ctx)
		}
		if err == nil && s.majority.lost() {
			err = cutOff(s.self.Name())
		}
		s.metrics.feedChanges.Add(float64(gateway.TakeSent()))
	}
	cancel(err)
	in.interrupt(errEnded)
	<-read
	_ = out.write(gateway.End(api.ProblemOf(err)).Change) // an error means that the client is gone
	return nil
}

// subscriptionLine is a line that a gateway has sent.
type subscriptionLine struct {
	api.Subscription
	rejected error // why the line is invalid or forbidden, or nil
}

// take passes on the requests that have arrived.
func take(requests <-chan subscriptionLine, to *changefeed.Gateway) error {
	for range maxWaitingSubscriptions {
		var err error
		select {
		case line := <-requests:
			if line.rejected != nil {
				err = to.Reject(line.Subscription, line.rejected)
			} else {
				err = to.Subscribe(line.Subscription)
			}
		default:
			return nil
		}

		if err != nil {
			return err
		}
	}
	return nil
}

// readSubscriptions reads the lines of a gateway until their end, after which it still receives.
func readSubscriptions(ctx context.Context, checkCollection func(string) error, in io.Reader, requests chan<- subscriptionLine) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxSubscriptionBytes)
	for lines.Scan() {
		if record.Blank(lines.Bytes()) {
			continue
		}

		line := parseSubscription(lines.Bytes())
		if line.rejected == nil && line.Collection != "" {
			line.rejected = checkCollection(line.Collection)
		}

		line.shorten()
		select {
		case requests <- line:
		case <-ctx.Done():
			return nil
		}
	}

	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return api.NewProblem(api.CodeBadRequest, fmt.Sprintf("a subscription's line has more than %d bytes", maxSubscriptionBytes))
	}
	return lines.Err()
}

// parseSubscription decodes a line. If it is invalid, the result still has whatever name and position can be read.
func parseSubscription(text []byte) subscriptionLine {
	var line subscriptionLine
	line.rejected = record.Object(text, &line.Subscription)
	if line.rejected == nil {
		return line
	}

	// Strict decoding stops at the first bad field, which may come before the name.
	var fields map[string]json.RawMessage
	line.Subscription = api.Subscription{}
	if json.Unmarshal(record.TrimBOM(text), &fields) == nil {
		_ = json.Unmarshal(fields["sub"], &line.Sub) // Without a name, the error ends the connection.
		_ = json.Unmarshal(fields["after"], &line.After)
	}
	return line
}

// shorten cuts oversized values to a length that is still invalid, so that the queue of lines stays small.
func (l *subscriptionLine) shorten() {
	const kept = 8 * api.MaxIDBytes
	for _, value := range []*string{&l.Sub, &l.Collection, &l.Item, &l.Prefix, &l.User, &l.After} {
		if len(*value) <= kept {
			continue
		}

		tooLong := api.NewProblem(api.CodeBadRequest, fmt.Sprintf("a value has %d bytes; ids may have %d", len(*value), api.MaxIDBytes))
		l.rejected = cmp.Or(l.rejected, error(tooLong))
		*value = strings.Clone((*value)[:kept])
	}
}
