package changefeed_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// newReplicaWithFeeds returns a replica with the feeds f0 to f(count-1), which all have the same settings.
func newReplicaWithFeeds(t *testing.T, count int, settings api.FeedSettings) *replica {
	t.Helper()
	r := newReplica(t)
	t.Cleanup(func() { _ = r.store.Close() })

	for i := range count {
		r.createFeed(t, fmt.Sprint("f", i), settings)
	}
	return r
}

// Decoding a feed allocates dozens of times, so allocations show whether a job decodes every feed.
func TestManyFeeds_AreNotDecodedAgain(t *testing.T) { //nolint:paralleltest // AllocsPerRun counts the whole process.
	const count = 300
	r := newReplicaWithFeeds(t, count, api.FeedSettings{Kinds: []string{api.KindDelete}})
	s := r.source()

	items := 0
	jobs := []struct {
		name       string
		maxPerFeed float64
		run        func() error
	}{
		{"create", 1, func() error {
			_, err := s.Put("new", api.FeedSettings{}, "")
			return err
		}},
		{"remove", 1, func() error {
			_, err := s.Remove("f0")
			return err
		}},
		{"advance", 2, func() error {
			_, err := s.AdvanceIdle(time.Time{})
			return err
		}},
		{"retain", 2, func() error {
			r.neededFrom(t)
			return nil
		}},
		{"retain after a write", 3, func() error {
			items++
			r.put(fmt.Sprint(items))
			r.neededFrom(t)
			return nil
		}},
		{"report", 10, func() error {
			_, err := s.Report()
			return err
		}},
	}

	r.neededFrom(t) // A member's background tasks keep the cache warm.
	for _, job := range jobs {
		allocs := testing.AllocsPerRun(3, func() {
			if err := job.run(); err != nil {
				t.Fatal(err)
			}
		})
		if perFeed := allocs / count; perFeed > job.maxPerFeed {
			t.Errorf("%s: %.1f allocations per feed, want at most %.0f", job.name, perFeed, job.maxPerFeed)
		}
	}
}

func TestReport_ReadsTheLogOnceForAllFeeds(t *testing.T) {
	t.Parallel()
	const count = 60
	r := newReplicaWithFeeds(t, count, api.FeedSettings{})

	if _, err := r.source().Report(); err != nil {
		t.Fatal(err)
	}
	if r.reads > count {
		t.Errorf("%d reads of a log with %d entries", r.reads, count)
	}
}

func TestAdvanceIdle_ReadsAnAbandonedFeedOnce(t *testing.T) {
	t.Parallel()
	r := newReplicaWithFeeds(t, 1, api.FeedSettings{})
	r.put("a")
	later := time.Now().Add(time.Hour)
	r.advance(t, later) // up to the change

	advances := func() bool {
		t.Helper()
		write, err := r.source().AdvanceIdle(later)
		if err != nil {
			t.Fatal(err)
		}
		return write != nil
	}
	if advances() {
		t.Fatal("the checkpoint passed a change")
	}

	r.reads = 0
	if advances() || r.reads != 0 {
		t.Errorf("the second attempt made %d log reads, want no reads and no write", r.reads)
	}

	r.createFeed(t, "f0", api.FeedSettings{Kinds: []string{api.KindDelete}})
	if !advances() {
		t.Error("the checkpoint stays before a change that the feed no longer selects")
	}
}

func drawSettings(t *rapid.T) api.FeedSettings {
	some := func(label string, of ...string) []string {
		return rapid.SliceOfN(rapid.SampledFrom(of), 0, 2).Draw(t, label)
	}
	return api.FeedSettings{
		Collections:  some("collections", api.DefaultCollection, "films"),
		Kinds:        some("kinds", api.KindItem, api.KindDelete, api.KindSignal, api.KindHardNeg),
		Part:         rapid.SampledFrom([]string{"", "1/2", "2/2"}).Draw(t, "part"),
		HoldOnSchema: rapid.Bool().Draw(t, "hold"),
	}
}

// List uses the cached feeds and the shared log scan. Show on a new Source uses neither.
func TestList_MatchesAnUncachedShow(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		r := newReplica(t)
		defer func() { _ = r.store.Close() }()
		s := r.source()

		name := func(rt *rapid.T) string { return rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(rt, "feed") }
		after := func(rt *rapid.T) string { return position(rapid.Uint64Range(1, r.last()).Draw(rt, "after")) }
		applyIfAccepted := func(write []byte, err error) {
			if err == nil && write != nil {
				r.apply(t, write, nil)
			}
		}

		rt.Repeat(map[string]func(*rapid.T){
			"write":   func(rt *rapid.T) { r.write(drawWrite(rt)) },
			"schema":  func(*rapid.T) { r.write(command.Write{Records: []command.Record{films("like")}}) },
			"put":     func(rt *rapid.T) { applyIfAccepted(s.Put(name(rt), drawSettings(rt), "")) },
			"rewind":  func(rt *rapid.T) { applyIfAccepted(s.Put(name(rt), drawSettings(rt), after(rt))) },
			"remove":  func(rt *rapid.T) { applyIfAccepted(s.Remove(name(rt))) },
			"advance": func(*rapid.T) { applyIfAccepted(s.AdvanceIdle(time.Now().Add(time.Hour))) },
			"compact": func(rt *rapid.T) { r.compact(rapid.Uint64Range(r.FirstIndex(), r.last()+1).Draw(rt, "first")) },
			"checkpoint": func(rt *rapid.T) {
				feed := name(rt)
				fence, _ := s.Fence(feed) // Checkpoint rejects a missing feed too.
				applyIfAccepted(s.Checkpoint(feed, "key", api.Checkpoint{After: after(rt), Epoch: fence.Epoch()}))
			},
			"list": func(rt *rapid.T) { r.checkList(rt, "a", "b", "c", "d") },
		})
		r.checkList(rt, "a", "b", "c", "d")
	})
}

// checkList compares List with what a new Source shows for the given names, which must be sorted.
func (r *replica) checkList(t *rapid.T, names ...string) {
	listed, err := r.feeds.List()
	if err != nil {
		t.Fatal(err)
	}

	shown := []api.Feed{listed[0]} // the default feed
	uncached := &changefeed.Source{Replica: r.feeds.Replica, Cluster: r.feeds.Cluster}
	for _, name := range names {
		if f, err := uncached.Show(name); code(err) != api.CodeNotFound {
			shown = append(shown, f)
		}
	}

	for _, feeds := range [][]api.Feed{listed, shown} {
		for i := range feeds {
			feeds[i].LagMS = nil // It depends on the clock.
		}
	}
	got, _ := json.Marshal(listed)
	want, _ := json.Marshal(shown)
	if string(got) != string(want) {
		t.Fatalf("listed %s\nshown  %s", got, want)
	}
}
