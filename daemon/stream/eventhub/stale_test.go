package eventhub_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

func TestStale_Member(t *testing.T) {
	t.Parallel()
	var contact eventhub.Contact
	l := newLone(func(o *eventhub.Options) { o.Contact = func() eventhub.Contact { return contact } })
	l.publish(t, `{"cluster":"a","kind":"k","health":"ok"}`)
	for i := range uint64(20) { // under steady writes
		l.now = l.now.Add(time.Second)
		contact = eventhub.Contact{At: l.now, Last: 10*i + 3, Applied: 10 * i}
		if s := l.Stale(); s != nil {
			t.Fatalf("second %d: %+v", i, s)
		}
	}
	contact.Applied = contact.Last
	fresh, err := l.All()
	if err != nil {
		t.Fatal(err)
	}
	l.now = l.now.Add(6 * time.Second)
	s, err := l.Status(eventhub.StatusQuery{})
	if err != nil || s.Health != api.HealthUnknown || s.Stale == nil || s.Stale.Cause != api.StaleMember || !s.Stale.Since.Equal(contact.At) {
		t.Errorf("cut off: %+v, %v", s, err)
	}
	if p, err := l.All(); err != nil || p.Tag() == fresh.Tag() || l.page(t, eventhub.PageQuery{Limit: 1}).Stale == nil {
		t.Errorf("a client that polls does not learn of it: %v", err)
	}
	stream := l.Follow(fresh.Next(), 10)
	if p, err := stream.Next(t.Context()); err != nil || p.CutOff() == nil {
		t.Errorf("the stream looks current: %v", err)
	}
	if _, err := stream.Next(t.Context()); problemOf(err).Code != api.CodeNotReady {
		t.Errorf("the stream goes on: %v", err)
	}
	contact.At, contact.Last = l.now, 9000
	if l.Stale() == nil {
		t.Error("a member that is far behind looks current")
	}
	contact.Applied = 9000
	if l.Stale() != nil {
		t.Error("a member that has caught up is stale")
	}
}

func TestStale_Source(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var source atomic.Pointer[api.HubSource]
		source.Store(&api.HubSource{OverdueMS: new(int64(0))})
		l := newLone(func(o *eventhub.Options) {
			o.Source, o.Now = true, time.Now
			o.Contact = func() eventhub.Contact { return eventhub.Contact{At: time.Now()} }
			o.Self.Status = func(context.Context) api.Status {
				return api.Status{Leader: new("a"), Regions: []api.Region{{Name: "a", Version: new("1"), Upkeep: &api.Upkeep{HubSource: source.Load()}}}}
			}
		})
		go l.Run(t.Context())
		time.Sleep(500 * time.Millisecond)
		for _, step := range []struct {
			name, failure string
			overdueMS     int64
			stale         bool
		}{
			{"a slow poll", "", 900, false},
			{"a poll that hangs", "", 6000, true},
			{"a new leader", "", 100, true},
			{"a poll that succeeds", "", 0, false},
			{"a poll that fails", "connection refused", 10, true},
		} {
			source.Store(&api.HubSource{OverdueMS: &step.overdueMS, Error: step.failure})
			time.Sleep(time.Second)
			if s := l.Stale(); (s != nil) != step.stale || s != nil && (s.Cause != api.StaleSource || s.Since == nil) {
				t.Errorf("%s: %+v", step.name, s)
			}
		}
	})
}
