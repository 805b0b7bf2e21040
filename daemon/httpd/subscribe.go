package httpd

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/feed"
	"github.com/tidaldb/tidal/daemon/record"
)

const (
	// maxWaitingSubscriptions is how many requests of a gateway are read ahead.
	maxWaitingSubscriptions = 1024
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
	requests, read := make(chan api.Subscription, maxWaitingSubscriptions), make(chan struct{})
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

// take passes on the requests that have arrived.
func take(requests <-chan api.Subscription, to *feed.Gateway) error {
	for range maxWaitingSubscriptions {
		select {
		case q := <-requests:
			if err := to.Subscribe(q); err != nil {
				return err
			}
		default:
			return nil
		}
	}
	return nil
}

// readSubscriptions reads the lines of a gateway until their end, after which it still receives.
func readSubscriptions(ctx context.Context, checkCollection func(string) error, in io.Reader, requests chan<- api.Subscription) error {
	lines := bufio.NewScanner(in)
	for lines.Scan() {
		if record.Blank(lines.Bytes()) {
			continue
		}
		var q api.Subscription
		if err := record.Object(lines.Bytes(), &q); err != nil {
			return err
		}
		if q.Collection != "" {
			if err := checkCollection(q.Collection); err != nil {
				return err
			}
		}
		select {
		case requests <- q:
		case <-ctx.Done():
			return nil
		}
	}
	return lines.Err()
}
