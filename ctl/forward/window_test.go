package forward

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Ways to give up on a request, besides a status code.
const (
	neverResponds = 0
	hangsUp       = -1
)

// slowReceiver needs perChange for each change. It gives up on a request after timeLimit, and then stores nothing.
type slowReceiver struct {
	hookReceiver
	perChange, timeLimit time.Duration
	givesUpWith          int

	failures int
}

func (r *slowReceiver) RoundTrip(req *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(req.Context()).GotConn(httptrace.GotConnInfo{})
	resp, err := r.hookReceiver.RoundTrip(req)
	if err == nil && resp.StatusCode == hangsUp {
		return nil, io.ErrUnexpectedEOF
	}
	return resp, err
}

// receive forwards changes to r, and fails the test unless each is stored once, in order. It needs a fake clock.
func (r *slowReceiver) receive(t *testing.T, o WebhookOptions, changes []api.Change) {
	t.Helper()
	r.answer = func(_ int, p posted, _ http.Header) int {
		needs := time.Duration(len(p.items)) * r.perChange
		<-time.After(min(needs, r.timeLimit))
		if needs > r.timeLimit {
			return r.givesUpWith
		}
		return http.StatusNoContent
	}

	batch := oneBatch{Changes: changes}
	batch.Failing = func(error) error {
		r.failures++
		if r.failures > 100 {
			return errors.New("the feed is stalled")
		}
		return nil
	}

	target := r.hook(t, o)
	target.transport = r
	err := Forwarder{Feed: "search", Target: target, Pause: time.Second}.Run(t.Context(), batch)
	if err != nil || !slices.Equal(r.stored, subjectsOf(changes)) {
		t.Errorf("giving up with %d after %s: %d of %d changes stored: %v", r.givesUpWith, r.timeLimit, len(r.stored), len(changes), err)
	}
}

func TestWebhook_SlowReceiverGetsEveryChange(t *testing.T) {
	t.Parallel()
	for _, givesUpWith := range []int{neverResponds, hangsUp, 408, 499, 500, 502, 503, 504, 520, 524, 598} {
		for _, tc := range []struct {
			perChange, timeLimit time.Duration
			options              WebhookOptions
		}{
			{500 * time.Millisecond, 2 * time.Second, WebhookOptions{}},
			{20 * time.Second, 25 * time.Second, WebhookOptions{}},
			{500 * time.Millisecond, 2 * time.Second, WebhookOptions{BatchBytes: 3000}},
		} {
			synctest.Test(t, func(t *testing.T) {
				r := &slowReceiver{perChange: tc.perChange, timeLimit: tc.timeLimit, givesUpWith: givesUpWith}
				r.receive(t, tc.options, someChanges(300))
				if r.failures > 15 {
					t.Errorf("giving up with %d, %+v: %d of %d requests failed", givesUpWith, tc, r.failures, len(r.requests))
				}
			})
		}
	}
}

// The requests of a batch that succeeded before a timeout are not repeated when the batch shrinks.
func TestWebhook_ShrinksOnlyTheUndeliveredRest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &hookReceiver{answer: func(n int, _ posted, _ http.Header) int {
			if n == 1 {
				return http.StatusGatewayTimeout
			}
			return http.StatusNoContent
		}}
		all := someChanges(100)
		if err := r.forward(t, WebhookOptions{BatchBytes: 3000}, all); err != nil || !slices.Equal(r.stored, subjectsOf(all)) {
			t.Fatalf("%v, stored %v", err, r.stored)
		}
		if failed, next := len(r.requests[1].items), len(r.requests[2].items); next != failed/2 {
			t.Errorf("a request with %d changes follows one with %d that timed out", next, failed)
		}
	})
}

func TestWebhook_RegainsItsBatchSizeAfterAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &hookReceiver{answer: func(n int, _ posted, _ http.Header) int {
			if n < 8 {
				return http.StatusGatewayTimeout
			}
			return http.StatusNoContent
		}}
		if err := r.forward(t, WebhookOptions{BatchSize: 8}, someChanges(44)); err != nil {
			t.Fatal(err)
		}

		var sizes []int
		for _, p := range r.requests {
			sizes = append(sizes, len(p.items))
		}
		want := []int{8, 4, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 4, 4, 4, 4, 8, 8}
		if !slices.Equal(sizes, want) {
			t.Errorf("batches of %v, want %v", sizes, want)
		}
	})
}

// The receiver may have stored the first request, and may deduplicate by its id.
func TestWebhook_RepeatsARequestOnceAfterASlowError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &slowReceiver{perChange: time.Second, timeLimit: 4 * time.Second, givesUpWith: http.StatusBadGateway}
		r.receive(t, WebhookOptions{}, someChanges(8))
		if len(r.requests) != 4 || r.requests[0].id() != r.requests[1].id() {
			t.Errorf("%d requests, want two with the same id and then two halves", len(r.requests))
		}
	})
}
