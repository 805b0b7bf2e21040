package changefeed_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

func TestReport_LagsAndExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		defer func() { _ = r.store.Close() }()
		s := r.source()
		write, err := s.Put("search", api.FeedSettings{}, "")
		r.apply(t, write, err)
		r.put("a")
		time.Sleep(time.Until(time.UnixMilli(now).Add(time.Hour)))
		reader, err := s.Open(t.Context(), changefeed.Query{Feed: "search", Follow: true})
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		want := func(when string, resolved, expiring bool) {
			t.Helper()
			report, err := s.Report()
			if err != nil {
				t.Fatal(err)
			}
			f := report.Feeds[0]
			if f.Lag.CheckpointMS < 3_500_000 || (f.Lag.ResolvedMS == 0) != resolved || (f.Expiring != "") != expiring {
				t.Errorf("%s: %+v with the lag %+v", when, f, f.Lag)
			}
		}
		want("before the change is sent", false, false)
		for range 2 { // The second call shows that the lines of the first were accepted.
			if _, err := reader.Next(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		want("after it is sent", true, false)
		s.KeepFrom = func(int64) uint64 { return 4 }
		want("near the end of the retention", true, true)
	})
}

func TestReport_DoesNotReadTheLogTwice(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer func() { _ = r.store.Close() }()
	for i := range 4 {
		write, err := r.source().Put(fmt.Sprint("f", i), api.FeedSettings{Item: fmt.Sprint(i)}, "")
		r.apply(t, write, err)
	}
	r.put("1")
	var reads [2]int
	for i := range reads {
		if _, err := r.source().Report(); err != nil {
			t.Fatal(err)
		}
		reads[i] = r.reads
	}
	if reads[0] == 0 || reads[1] != reads[0] {
		t.Errorf("reads of the log after each report: %v", reads)
	}
	r.put("2")
	if f := r.feed(t, "f2"); *f.Lag == 0 {
		t.Error("a feed that was idle has no lag after a change")
	}
}

func BenchmarkReport_1000Feeds(b *testing.B) {
	r := newReplica(b)
	defer func() { _ = r.store.Close() }()
	for i := range 1000 {
		write, err := r.source().Put(fmt.Sprint("f", i), api.FeedSettings{}, "")
		if err != nil {
			b.Fatal(err)
		}
		w, err := command.DecodeWrite(write)
		if err != nil {
			b.Fatal(err)
		}
		r.write(w)
	}
	r.put("a")
	if _, err := r.source().Report(); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if _, err := r.source().Report(); err != nil {
			b.Fatal(err)
		}
	}
}
