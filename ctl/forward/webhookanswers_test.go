package forward

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"

	"github.com/tidaldb/tidal/ctl/client"
)

const plainSecret = "0123456789abcdef01234567"

func fileWith(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func hookAt(t *testing.T, url string, o WebhookOptions) *webhook {
	t.Helper()
	o.SecretFiles = append(o.SecretFiles, fileWith(t, plainSecret))
	to, err := Webhook("search", url, o)
	if err != nil {
		t.Fatal(err)
	}
	return to.(*webhook)
}

// posted is a request as a receiver has seen it.
type posted struct {
	header http.Header
	body   string
	items  []string
	at     time.Time
}

func (p posted) id() string { return p.header.Get("webhook-id") }

// hookReceiver stands in for the network, so that tests can use a fake clock.
type hookReceiver struct {
	// answer returns the status for the request with the index n, and may set headers. 0: it never responds. nil: 204.
	answer   func(n int, p posted, h http.Header) int
	requests []posted
	stored   []string
}

func (r *hookReceiver) RoundTrip(req *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(req.Body)
	var events []cloudEvent
	err = errors.Join(err, json.Unmarshal(body, &events))
	if err != nil {
		return nil, err
	}
	p := posted{header: req.Header, body: string(body), at: time.Now()}
	for _, e := range events {
		p.items = append(p.items, e.Subject)
	}
	resp := &http.Response{StatusCode: http.StatusNoContent, Header: http.Header{}, Body: http.NoBody}
	if r.answer != nil {
		resp.StatusCode = r.answer(len(r.requests), p, resp.Header)
	}
	r.requests = append(r.requests, p)
	switch resp.StatusCode / 100 {
	case 0:
		<-req.Context().Done()
		return nil, req.Context().Err()
	case 2:
		r.stored = append(r.stored, p.items...)
	}
	return resp, nil
}

func (r *hookReceiver) hook(t *testing.T, o WebhookOptions) *webhook {
	t.Helper()
	w := hookAt(t, "http://127.0.0.1/", o)
	w.transport = r
	return w
}

func (r *hookReceiver) forward(t *testing.T, o WebhookOptions, changes fed) error {
	t.Helper()
	return Forwarder{Feed: "search", Target: r.hook(t, o), Pause: time.Second, Report: func(string, error) {}}.Run(t.Context(), changes)
}

func subjectsOf(changes []api.Change) (items []string) {
	for _, c := range changes {
		items = append(items, c.Item)
	}
	return items
}

// Only 2xx is delivery, and only 410 is final. A retry has the same id and a new timestamp.
func TestWebhook_Statuses(t *testing.T) {
	t.Parallel()
	for _, status := range []int{0, 200, 202, 299, 301, 304, 308, 400, 401, 404, 408, 410, 413, 429, 500, 502, 503, 504} {
		synctest.Test(t, func(t *testing.T) {
			r := &hookReceiver{answer: func(n int, _ posted, _ http.Header) int { return []int{status, 204}[n] }}
			err := r.forward(t, WebhookOptions{}, someChanges(1))
			switch first, last := r.requests[0], r.requests[len(r.requests)-1]; {
			case status == http.StatusGone:
				if !errors.Is(err, ErrGone) || len(r.requests) != 1 {
					t.Errorf("410: %v after %d requests", err, len(r.requests))
				}
			case err != nil || len(r.stored) != 1:
				t.Errorf("%d: %v, stored %v", status, err, r.stored)
			case status/100 != 2 && (first.id() != last.id() || first.header.Get("webhook-timestamp") == last.header.Get("webhook-timestamp")):
				t.Errorf("%d: the retry of %v is %v", status, first.header, last.header)
			}
		})
	}
}

func TestWebhook_FollowsNoRedirect(t *testing.T) {
	t.Parallel()
	for _, status := range []int{301, 302, 303, 307, 308} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/secret" {
				http.Redirect(w, r, "/secret", status)
			}
		}))
		err := hookAt(t, s.URL, WebhookOptions{}).send(t.Context(), someChanges(1))
		if err == nil || !strings.Contains(err.Error(), "not followed") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%d: %v", status, err)
		}
		s.Close()
	}
}

func TestWebhook_TimesOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, start := &hookReceiver{answer: func(int, posted, http.Header) int { return 0 }}, time.Now()
		err := r.hook(t, WebhookOptions{Timeout: 7 * time.Second}).send(t.Context(), someChanges(1))
		if err == nil || !strings.Contains(err.Error(), "within 7s") || time.Since(start) != 7*time.Second || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v after %s", err, time.Since(start))
		}
	})
}

func TestWebhook_RetryAfter(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		value, date string
		want        time.Duration
	}{
		{"20", "", 20 * time.Second},
		{"600", "", 10 * time.Minute},
		{"Sat, 01 Jan 2000 00:00:40 GMT", "", 40 * time.Second}, // the fake clock begins at midnight
		{"Mon, 01 Jan 1990 00:00:40 GMT", "Mon, 01 Jan 1990 00:00:10 GMT", 30 * time.Second},
		{"99999999999999999999999", "", time.Hour},
		{"0", "", time.Second},
		{"-5", "", time.Second},
		{"soon", "", time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &hookReceiver{answer: func(n int, _ posted, h http.Header) int {
				h.Set("Retry-After", tc.value)
				h.Set("Date", tc.date)
				return []int{503, 204}[n]
			}}
			if err := r.forward(t, WebhookOptions{}, someChanges(1)); err != nil {
				t.Fatal(err)
			}
			if got := r.requests[1].at.Sub(r.requests[0].at); got < tc.want || got > tc.want*3/2 {
				t.Errorf("Retry-After %s: waited %s, want %s", tc.value, got, tc.want)
			}
		})
	}
}

func TestWebhook_NoticesARewindDuringRetryAfter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &hookReceiver{answer: func(_ int, _ posted, h http.Header) int {
			h.Set("Retry-After", "600")
			return http.StatusServiceUnavailable
		}}

		start := time.Now()
		rewound := errors.New("the feed was rewound")
		b := client.Batch{Progress: func() error {
			if time.Since(start) > 5*time.Second {
				return rewound
			}
			return nil
		}}

		f := Forwarder{Target: r.hook(t, WebhookOptions{}), Pause: time.Second, Report: func(string, error) {}}
		err := f.deliver(t.Context(), b, someChanges(1), &window{})
		if took := time.Since(start); !errors.Is(err, rewound) || took > 10*time.Second {
			t.Errorf("after %s, the delivery ends with %v", took, err)
		}
	})
}

// The pauses of retries grow and vary. After an overload, further requests are spaced too, and then reach full speed again.
func TestWebhook_BacksOffAndThrottles(t *testing.T) {
	t.Parallel()
	for status, throttles := range map[int]bool{429: true, 502: true, 503: true, 504: true, 500: false} {
		synctest.Test(t, func(t *testing.T) {
			r := &hookReceiver{answer: func(n int, _ posted, _ http.Header) int {
				if n < 4 {
					return status
				}
				return 204
			}}
			if err := r.forward(t, WebhookOptions{BatchSize: 1}, someChanges(30)); err != nil {
				t.Fatal(err)
			}
			before := func(n int) time.Duration { return r.requests[n].at.Sub(r.requests[n-1].at) }
			if before(4) < 2*before(1) || before(4)%time.Second == 0 && before(3)%time.Second == 0 {
				t.Errorf("%d: pauses of %s, %s, %s and %s", status, before(1), before(2), before(3), before(4))
			}
			if (before(5) > 0) != throttles || before(33) != 0 {
				t.Errorf("%d: %s after the first success, %s at the end", status, before(5), before(33))
			}
		})
	}
}

// Bodies and ids match one to one, whatever the batch size, the start, and what the feed selects.
func TestWebhook_IDNamesOneBody(t *testing.T) {
	t.Parallel()
	all, r := someChanges(12), &hookReceiver{}
	without, bare := slices.Delete(slices.Clone(all), 2, 3), slices.Clone(all)
	bare[1].Attrs = nil
	for _, size := range []int{1, 5, 100} {
		for _, changes := range []fed{all, all, all[:7], all[3:], without, bare} {
			if err := r.forward(t, WebhookOptions{BatchSize: size}, changes); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, a := range r.requests {
		for _, b := range r.requests {
			if (a.id() == b.id()) != (a.body == b.body) || strings.Contains(a.id(), ".") {
				t.Fatalf("%s names %v, and %s names %v", a.id(), a.items, b.id(), b.items)
			}
		}
	}
}

func TestWebhook_RowsOfASnapshotHaveIDs(t *testing.T) {
	t.Parallel()
	m, err := pack("f", []api.Change{{Kind: api.KindItem, Item: "a", AsOf: 3}, {Kind: api.KindItem, Item: "b", AsOf: 3}}, DefaultBatchBytes)
	var events []cloudEvent
	err = errors.Join(err, json.Unmarshal(m.body, &events))
	if err != nil || events[0].ID == "" || events[0].ID == events[1].ID {
		t.Errorf("%s: %v", m.body, err)
	}
}

// A snapshot repeats a schema that has changed, at the position of the row before it. A receiver must not drop it as a repeat.
func TestWebhook_AChangedSchemaHasAnIDOfItsOwn(t *testing.T) {
	t.Parallel()
	m, err := pack("f", []api.Change{
		{ID: "p", Kind: api.KindItem, Item: "a", AsOf: 3},
		{ID: "p", Kind: api.KindSchema, Collection: "films", AsOf: 4},
		{ID: "p", Kind: api.KindSchema, Collection: "books", AsOf: 4},
	}, DefaultBatchBytes)
	var events []cloudEvent
	err = errors.Join(err, json.Unmarshal(m.body, &events))
	if err != nil || events[0].ID != "p" || events[1].ID == "p" || events[1].ID == events[2].ID {
		t.Errorf("%s: %v", m.body, err)
	}
}

func TestWebhook_BoundsRequests(t *testing.T) {
	t.Parallel()
	all := someChanges(600)
	all[300].Attrs = json.RawMessage(`"` + strings.Repeat("x", 2000) + `"`)
	for _, o := range []WebhookOptions{{BatchSize: 250, BatchBytes: 1 << 20}, {BatchSize: 100, BatchBytes: 1000}, {BatchSize: 100, BatchBytes: 1}} {
		r := &hookReceiver{}
		if err := r.forward(t, o, all); err != nil || !slices.Equal(r.stored, subjectsOf(all)) {
			t.Fatalf("%+v: %d changes, %v", o, len(r.stored), err)
		}
		for _, p := range r.requests {
			if len(p.items) > o.BatchSize || len(p.items) > 1 && len(p.body) > o.BatchBytes {
				t.Errorf("%+v: %d changes in %d bytes", o, len(p.items), len(p.body))
			}
		}
		if o.BatchSize == 250 && len(r.requests) != 3 {
			t.Errorf("%d requests, want 3", len(r.requests))
		}
	}
}

// Requests are divided, also between other failures, and nothing arrives twice. Later, large ones are tried again.
func TestWebhook_Divides(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &hookReceiver{answer: func(n int, p posted, _ http.Header) int {
			switch {
			case len(p.body) > 3000:
				return 413
			case n%5 == 4:
				return 500
			}
			return 204
		}}
		w, all := r.hook(t, WebhookOptions{}), someChanges(100)
		for w.send(t.Context(), all) != nil {
			continue
		}
		if !slices.Equal(r.stored, subjectsOf(all)) || len(r.requests) > 20 {
			t.Errorf("%v in %d requests", r.stored, len(r.requests))
		}
		r.answer, r.requests = nil, nil
		<-time.After(smallerFor)
		if err := w.send(t.Context(), all); err != nil || len(r.requests) != 1 {
			t.Errorf("%d requests, %v; want 1", len(r.requests), err)
		}
	})
}

func TestWebhook_WaitsAtAChangeThatIsTooLarge(t *testing.T) {
	t.Parallel()
	r := &hookReceiver{answer: func(_ int, p posted, _ http.Header) int {
		if len(p.body) > 3000 {
			return 413
		}
		return 204
	}}
	w, all := r.hook(t, WebhookOptions{}), someChanges(5)
	all[2].Attrs = json.RawMessage(`"` + strings.Repeat("x", 4000) + `"`)
	for range 3 {
		if err := w.send(t.Context(), all); err == nil || !strings.Contains(err.Error(), "413") || !strings.Contains(err.Error(), all[2].ID) || len(r.stored) != 2 {
			t.Fatalf("%v, stored %v", err, r.stored)
		}
	}
	r.answer = nil
	if err := w.send(t.Context(), all); err != nil || !slices.Equal(r.stored, subjectsOf(all)) {
		t.Errorf("%v, stored %v", err, r.stored)
	}
}

// A closed connection gets the same request once more, and then smaller ones.
func TestWebhook_DividesWhenTheReceiverHangsUp(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var ids, stored []string
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		ids = append(ids, r.Header.Get("webhook-id"))
		if r.ContentLength > 3000 {
			panic(http.ErrAbortHandler)
		}
		var events []cloudEvent
		if err := json.NewDecoder(r.Body).Decode(&events); err != nil {
			t.Error(err)
		}
		for _, e := range events {
			stored = append(stored, e.Subject)
		}
	}))
	w, all := hookAt(t, s.URL, WebhookOptions{}), someChanges(100)
	first, second := w.send(t.Context(), all), w.send(t.Context(), all)
	s.Close()
	if !errors.Is(first, errHungUp) || second != nil || ids[0] != ids[1] || !slices.Equal(stored, subjectsOf(all)) {
		t.Errorf("%v, then %v; ids %v, stored %v", first, second, ids, stored)
	}
}
