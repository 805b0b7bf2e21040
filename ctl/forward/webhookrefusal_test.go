package forward

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// oneBatch is a follower that passes a batch as it is.
type oneBatch client.Batch

func (b oneBatch) Follow(_ context.Context, _ client.FeedQuery, handle func(client.Batch) error) error {
	return handle(client.Batch(b))
}

func TestWebhook_WaitsAtTheChangeThatIsRefused(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ status, index int }{{400, 0}, {400, 13}, {403, 9}, {409, 10}, {422, 24}, {500, 17}} {
		synctest.Test(t, func(t *testing.T) {
			all := someChanges(25)
			bad := all[tc.index]
			repaired := false
			r := &hookReceiver{answer: func(_ int, p posted, _ http.Header) int {
				if !repaired && slices.Contains(p.items, bad.Item) {
					return tc.status
				}
				return 204
			}}

			accepted, failures := 0, 0
			batch := oneBatch{Changes: all, Accepted: func(n int) { accepted = n }}
			batch.Failing = func(err error) error {
				failures++
				if failures < refusalsBeforeSearch {
					return nil
				}
				if want := fmt.Sprintf("the change %s (item %q)", bad.ID, bad.Item); !strings.Contains(err.Error(), want) {
					t.Errorf("%+v: the error %q lacks %q", tc, err, want)
				}
				if accepted != tc.index || len(r.stored) != tc.index {
					t.Errorf("%+v: the receiver has %d changes, and the checkpoint may pass %d", tc, len(r.stored), accepted)
				}
				repaired = true
				return nil
			}

			err := Forwarder{Feed: "search", Target: r.hook(t, WebhookOptions{BatchSize: 10}), Pause: time.Second}.Run(t.Context(), batch)
			if err != nil || !slices.Equal(r.stored, subjectsOf(all)) {
				t.Errorf("%+v: %v, stored %v", tc, err, r.stored)
			}
			if len(r.requests) > 12 {
				t.Errorf("%+v: %d requests; they must regain their size after the search", tc, len(r.requests))
			}
		})
	}
}

// Smaller requests would only add to the load of a receiver that fails for another reason.
func TestWebhook_DividesOnlyWhatAChangeMayHaveCaused(t *testing.T) {
	t.Parallel()
	for _, status := range []int{401, 404, 429, 502, 503} {
		synctest.Test(t, func(t *testing.T) {
			r := &hookReceiver{answer: func(n int, _ posted, _ http.Header) int {
				if n < 2*refusalsBeforeSearch {
					return status
				}
				return 204
			}}
			err := r.forward(t, WebhookOptions{}, someChanges(4))
			if err != nil || slices.ContainsFunc(r.requests, func(p posted) bool { return len(p.items) != 4 }) {
				t.Errorf("%d: %v after %d requests", status, err, len(r.requests))
			}
		})
	}
}

func TestWebhook_KeepsItsProgressWhenTheReceiverIsGone(t *testing.T) {
	t.Parallel()
	r := &hookReceiver{answer: func(n int, _ posted, _ http.Header) int { return []int{204, 204, 410}[n] }}
	accepted := 0
	batch := oneBatch{Changes: someChanges(5), Accepted: func(n int) { accepted = n }}

	err := Forwarder{Feed: "search", Target: r.hook(t, WebhookOptions{BatchBytes: 1})}.Run(t.Context(), batch)
	if !errors.Is(err, ErrGone) || accepted != 2 {
		t.Errorf("%v; the checkpoint may pass %d changes, want 2", err, accepted)
	}
}
