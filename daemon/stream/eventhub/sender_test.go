package eventhub_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

// pair is a hub that sends its events to another one. The clocks of both run.
type pair struct {
	from, to *lone
	term     atomic.Uint64 // in which the sender leads
	away     atomic.Bool   // the receiver does not respond
	keys     []string      // that requests have shown; read after the sender has stopped
}

func newPair(key func() (string, error)) *pair {
	p := &pair{to: newLone()}
	p.term.Store(1)
	p.from = newLone(func(o *eventhub.Options) {
		o.Publish, o.HTTP = []eventhub.Target{{URL: "http://hub", Key: key}}, &http.Client{Transport: p}
		o.Term = p.term.Load
		// A running hub reads and writes in several goroutines. A reader gets a snapshot, as it does from the real store.
		var mu sync.Mutex
		o.State = func() (eventhub.State, error) {
			mu.Lock()
			defer mu.Unlock()
			return p.from.state.Clone(), nil
		}
		o.Write = func(_ context.Context, write []byte) ([]command.Refusal, error) {
			mu.Lock()
			defer mu.Unlock()
			return p.from.state.Write(write, time.Now())
		}
	})
	p.from.now, p.to.now = time.Time{}, time.Time{}
	return p
}

// run runs the sending hub until stop is called.
func (p *pair) run(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { p.from.Run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// RoundTrip is the receiver, as an HTTP client reaches it.
func (p *pair) RoundTrip(req *http.Request) (*http.Response, error) {
	p.keys = append(p.keys, req.Header.Get("Authorization"))
	body, err := io.ReadAll(req.Body)
	if p.away.Load() || err != nil {
		return nil, errors.Join(errors.New("connection refused"), err)
	}
	status := http.StatusOK
	out, err := p.to.Publish(req.Context(), body, anyCluster)
	answer, _ := json.Marshal(out)
	if err != nil {
		answer, _ = json.Marshal(problemOf(err))
		status = problemOf(err).Status
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(bytes.NewReader(answer))}, nil
}

// A hub that is away for an hour while clusters publish gets every event afterwards, once and in order, also if the leader
// has changed.
func TestSender_HubAwayForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(nil)
		stop := p.run(t)
		publish := func(n int) {
			p.from.publish(t, fmt.Sprintf(`{"cluster":"a","kind":"k","health":"ok","text":"%d","expect":"2h"}`, n))
		}
		time.Sleep(500 * time.Millisecond) // the hub's own timers run at whole seconds
		publish(0)
		time.Sleep(10 * time.Second)
		p.away.Store(true)
		for n := 1; n <= 60; n++ {
			publish(n)
			time.Sleep(time.Minute)
			if n == 30 {
				p.term.Add(1)
			}
		}
		p.away.Store(false)
		time.Sleep(2 * time.Minute)
		stop()
		h, err := p.to.History("a", 0, 100)
		if err != nil || len(h.Events) != 61 {
			t.Fatalf("the hub has %d events, %v, want 61", len(h.Events), err)
		}
		for i, e := range h.Events {
			if want := fmt.Sprint(60 - i); e.Text != want {
				t.Errorf("event %d from the end is %s, want %s", i, e.Text, want)
			}
		}
		if e := h.Events[0]; e.Kind != "k" {
			t.Errorf("the last event is %+v", e)
		}
	})
}

// A new leader finds out what the other hub has without ending the silence of a cluster there, and the key in a file is
// replaced without a restart.
func TestSender_NewLeaderAndNewKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var key atomic.Value
		key.Store("old")
		p := newPair(func() (string, error) { return key.Load().(string), nil })
		stop := p.run(t)
		time.Sleep(500 * time.Millisecond) // the hub's own timers run at whole seconds
		p.from.publish(t, `{"cluster":"lost","kind":"k","health":"ok","expect":"1m"}`)
		p.from.publish(t, `{"cluster":"live","kind":"k","health":"ok","expect":"2h"}`)
		time.Sleep(5 * time.Minute)
		key.Store("new")
		p.term.Add(1)
		time.Sleep(5 * time.Minute)
		stop()
		h, err := p.to.History("lost", 0, 100)
		if err != nil || len(h.Events) != 2 || h.Events[0].Kind != api.SilentEvent {
			t.Errorf("the other hub has %+v of a silent cluster, %v; want its event and its silence", h.Events, err)
		}
		if p.keys[0] != "Bearer old" || p.keys[len(p.keys)-1] != "Bearer new" {
			t.Errorf("the requests have shown %q", slices.Compact(p.keys))
		}
	})
}

// A copy is larger than its event. One that the other hub refuses is left out, and the others arrive.
func TestSender_LargeEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(nil)
		event := func(cluster, text string) string {
			return fmt.Sprintf(`{"cluster":"%s","kind":"k","health":"ok","text":"%s"}`, cluster, text)
		}
		p.from.publish(t, event("first", ""))
		p.from.publish(t, event("large", strings.Repeat("<", 16<<10-len(event("large", "")))))
		p.from.publish(t, event("refused", strings.Repeat("\u2028", 5000))) // a copy has \\u2028, which is twice as long
		p.from.publish(t, event("last", ""))
		stop := p.run(t)
		time.Sleep(time.Minute)
		stop()
		s, err := p.to.Status(eventhub.StatusQuery{Limit: 9})
		var got []string
		for _, r := range s.Rows {
			got = append(got, r.Cluster)
		}
		slices.Sort(got)
		if want := []string{"first", "large", "last"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("the other hub has %v, %v, want %v", got, err, want)
		}
	})
}
