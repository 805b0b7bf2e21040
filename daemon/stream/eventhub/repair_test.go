package eventhub_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/eventstest"
)

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A hub that has lost events gets the latest ones again, and its log is quiet afterwards.
func TestSender_RepairsAHubThatLostEvents(t *testing.T) {
	for _, loss := range []string{"all", "restored"} {
		t.Run(loss, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				from, to := newLone(), newLone()
				from.publish(t, `{"cluster":"a","kind":"k","health":"ok","expect":"2h"}{"cluster":"b","kind":"k","health":"ok"}`)
				p := &pair{to: to}
				var replace atomic.Pointer[eventstest.Memory]
				var seen atomic.Pointer[eventstest.Memory]
				hub := eventhub.New(eventhub.Options{
					State: func() (eventhub.State, error) { return from.state, nil }, Term: func() uint64 { return 1 }, Source: true,
					Publish: []eventhub.Target{{URL: "http://hub"}},
					HTTP: &http.Client{Transport: roundTripFunc(func(r *http.Request) (*http.Response, error) {
						if m := replace.Swap(nil); m != nil {
							to.state = m
						}
						defer func() { seen.Store(to.state.Clone()) }()
						return p.RoundTrip(r)
					})},
				})
				from.publish(t, `{"cluster":"a","kind":"k","health":"critical","expect":"2h"}`)
				go hub.Run(t.Context())
				time.Sleep(time.Minute)

				left := eventstest.New(2)
				if loss == "restored" {
					left = seen.Load().Clone()
					left.Clusters["a"] = left.Changes[1].Row
				}
				replace.Store(left)
				time.Sleep(time.Minute)
				after := newLone()
				after.state = seen.Load()
				if s, err := after.Status(eventhub.StatusQuery{}); err != nil || s.Counts[api.HealthCritical] != 1 || s.Counts[api.HealthOK] != 1 {
					t.Errorf("a minute later the hub has %v, %v", s.Counts, err)
				}
				time.Sleep(time.Hour)
				if n := seen.Load().Applied() - after.state.Applied(); n != 0 {
					t.Errorf("its log has grown by %d records in an hour", n)
				}
			})
		})
	}
}

func TestCheckRedirect(t *testing.T) {
	t.Parallel()
	if eventhub.CheckRedirect(&http.Request{Method: http.MethodGet}, nil) == nil || eventhub.CheckRedirect(&http.Request{Method: http.MethodPost}, nil) != nil {
		t.Error("only a redirect that keeps the events may be followed")
	}
}
