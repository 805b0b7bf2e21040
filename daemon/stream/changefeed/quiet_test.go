package changefeed_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/testenv"
)

// newQuietReplica returns a replica with the feed "items". Its next entry has the index 4.
func newQuietReplica(t *testing.T) *replica {
	r := newReplica(t)
	t.Cleanup(func() { _ = r.store.Close() })
	r.commit(command.EncodeFeature(ident.CapApplied))
	r.selectKinds(t, api.KindItem)
	return r
}

func (r *replica) selectKinds(t *testing.T, kinds ...string) {
	write, err := r.source().Put("items", api.FeedSettings{Kinds: kinds}, "")
	r.apply(t, write, err)
}

func (r *replica) last() uint64 { return r.store.Position().Applied.Index }

func (r *replica) signal(entries int) {
	for range entries {
		r.write(command.Write{Records: []command.Record{command.Signal{Item: "a", Type: "view", Milli: 1000}}})
	}
}

func (r *replica) confirm(t *testing.T, after string) {
	t.Helper()
	if write, err := r.source().Checkpoint("items", "", api.Checkpoint{After: after}); write != nil || err != nil {
		r.apply(t, write, err)
	}
}

func (r *replica) advance(t *testing.T, before time.Time) {
	t.Helper()
	if write, err := r.source().AdvanceIdle(before); write != nil || err != nil {
		r.apply(t, write, err)
	}
}

func (r *replica) isGone(t *testing.T, name, after string) bool {
	_, err := r.source().Open(t.Context(), changefeed.Query{Feed: name, After: after, Limit: 1})
	return errors.As(err, new(*changefeed.CompactedError))
}

// wantResume checks that a page and a subscription continue from last with the item "new", and that both refuse the position missed.
func (r *replica) wantResume(t *testing.T, name, last, missed string) {
	t.Helper()
	if got := r.page(t, changefeed.Query{Feed: name, After: last, Limit: 10}); len(got) != 1 || got[0].Item != "new" {
		t.Errorf("after %s, the page has %+v, want the new item", last, got)
	}
	if !r.isGone(t, name, missed) {
		t.Errorf("a reader may continue after %s, although it has missed a change", missed)
	}

	r.source().Scans = nil
	c := r.gateway(t, changefeed.Query{Feed: name})
	defer c.Close()
	c.subscribe(api.Subscription{Sub: "current", After: last}, api.Subscription{Sub: "late", After: missed})
	var got string
	for !strings.Contains(got, "current:") {
		got += c.next()
	}
	if !strings.Contains(got, "current: item") || !strings.Contains(got, "late: end") {
		t.Errorf("the gateway has sent %q, want the item for current and the end for late", got)
	}
}

func TestQuiet_DefaultFeedResumes(t *testing.T) {
	t.Parallel()
	item := func(id string) command.Record { return command.Item{ID: id, Attrs: []byte("{}")} }
	for name, between := range map[string]func(*testing.T, *replica){
		"only time":   func(*testing.T, *replica) {},
		"an election": func(_ *testing.T, r *replica) { r.commit(nil) },
		"feeds":       func(t *testing.T, r *replica) { r.selectKinds(t, api.KindDelete) },
		"a restart": func(t *testing.T, r *replica) {
			machine, err := apply.New(r.store)
			if err != nil {
				t.Fatal(err)
			}
			r.machine = machine
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newQuietReplica(t)
			r.write(command.Write{Records: []command.Record{item("a"), item("b")}})
			between(t, r)
			r.compact(r.last() + 1)
			if r.isGone(t, api.DefaultFeed, position(4)+"-1") {
				t.Error("the id of the newest change is refused")
			}

			write := command.EncodeWrite(command.Write{Records: []command.Record{item("new")}})
			r.commit(command.EncodeWrites(ident.MakeStamp(now+60_000), [][]byte{write}))
			r.wantResume(t, api.DefaultFeed, position(4)+"-1", position(4)+"-0")
		})
	}
}

func TestQuiet_NamedFeedResumesOnABusyCluster(t *testing.T) {
	t.Parallel()
	for name, move := range map[string]func(*testing.T, *replica){
		"erasure":  func(t *testing.T, r *replica) { r.advance(t, time.Now().Add(time.Hour)) },
		"consumer": func(t *testing.T, r *replica) { r.confirm(t, position(r.last())) },
		"size": func(t *testing.T, r *replica) {
			r.source().KeepFrom = func(int64) uint64 { return r.last() }
			r.advance(t, time.Time{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newQuietReplica(t)
			r.put("old")
			r.confirm(t, position(4))
			for range 2 {
				r.signal(1001)
				move(t, r)
				r.compact(r.last())
			}
			r.put("new")

			r.confirm(t, position(4)) // A consumer may repeat its checkpoint.
			r.wantResume(t, "items", position(4)+"-0", position(3))
			if got := r.items(t, "items"); !slices.Equal(got, []string{"new"}) {
				t.Errorf("after the checkpoint, the feed has %q, want the new item", got)
			}

			r.selectKinds(t, api.KindItem, api.KindSignal)
			if !r.isGone(t, "items", position(4)) {
				t.Error("the feed skips the signals that it now selects")
			}
		})
	}
}

func TestCheckpoint_MovesOnALeaderWithAShortLog(t *testing.T) {
	t.Parallel()
	r := newQuietReplica(t)
	for _, id := range []string{"a", "b", "c"} {
		r.put(id)
	}
	r.compact(7)

	r.confirm(t, position(5))
	if got := r.feed(t, "items").Checkpoint.After; got != position(5) || !r.isGone(t, "items", "") {
		t.Errorf("the checkpoint is %s; want %s, which this member cannot serve", got, position(5))
	}
	if _, err := r.source().Checkpoint("items", "", api.Checkpoint{After: position(4)}); !errors.As(err, new(*changefeed.CompactedError)) {
		t.Errorf("a move back out of the log returned %v, want a CompactedError", err)
	}
}

// Whatever is cut, confirmed or selected, a reader gets either an error or all changes after its position.
func TestQuiet_NeverHidesAChange(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		r := newQuietReplica(t)
		kind := api.KindItem
		positions := []string{position(3)}
		var all []api.Change
		steps := []func(){
			func() { r.put("a") },
			func() { r.signal(1) },
			func() {
				r.write(command.Write{Records: []command.Record{
					command.Item{ID: "a", Attrs: []byte("{}")}, command.Signal{Item: "a", Type: "view", Milli: 1000}, command.Item{ID: "b", Attrs: []byte("{}")},
				}})
			},
			func() { r.commit(nil) },
			func() { r.advance(t, time.Now().Add(time.Hour)) },
			func() { r.compact(rapid.Uint64Range(r.first, r.last()+1).Draw(rt, "first")) },
			func() {
				kind = rapid.SampledFrom([]string{api.KindItem, api.KindSignal}).Draw(rt, "kind")
				r.selectKinds(t, kind)
			},
			func() {
				after := positions[len(positions)-1-rapid.IntRange(0, len(positions)-1).Draw(rt, "back")]
				if write, _ := r.source().Checkpoint("items", "", api.Checkpoint{After: after, Note: after}); write != nil {
					r.apply(t, write, nil)
				}
			},
		}
		for range 25 {
			before := position(r.last())
			steps[rapid.IntRange(0, len(steps)-1).Draw(rt, "step")]()
			added := r.page(rt, changefeed.Query{After: before, Limit: 1000})
			all = append(all, added...)
			positions = append(append(positions, ids(added)...), position(r.last()))

			after := rapid.SampledFrom(positions).Draw(rt, "after")
			for _, name := range []string{api.DefaultFeed, "items"} {
				// The earliest position that is accepted is the one most likely to be wrong.
				earliest := positions[slices.IndexFunc(positions, func(p string) bool { return !r.isGone(t, name, p) })]
				for _, after := range []string{earliest, after} {
					if r.isGone(t, name, after) {
						continue
					}
					from, _ := change.ParsePosition(after)
					want := slices.DeleteFunc(slices.Clone(all), func(c api.Change) bool {
						at, _ := change.ParsePosition(c.ID)
						return at.Compare(from) <= 0 || name == "items" && c.Kind != kind
					})
					if got := r.page(rt, changefeed.Query{Feed: name, After: after, Limit: 1000}); !slices.Equal(ids(got), ids(want)) {
						rt.Fatalf("%s after %s has %q, want %q", name, after, ids(got), ids(want))
					}
				}
			}
		}
	})
}
