package changefeed_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/scan"
)

// replica is a real state with a log in memory, which begins after index 1. It implements changefeed.Replica.
type replica struct {
	store   *state.Store
	machine *apply.Machine

	mu      sync.Mutex
	first   uint64
	log     []*pb.Entry // from first on
	applied chan struct{}
	broken  error // of the log
	reads   int   // of the log

	feeds *changefeed.Source
}

const now = 1_760_000_000_000

func newReplica(t testing.TB) *replica {
	t.Helper()
	g := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	opts := state.Options{FS: vfs.NewMem(), Dir: "state"}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: g.ConfState()}
	if err := state.Create(opts, pos, func(b *state.Batch) error { return apply.Bootstrap(b, g.Roster()) }); err != nil {
		t.Fatal(err)
	}
	r := &replica{first: 2, applied: make(chan struct{})}
	r.feeds = &changefeed.Source{Replica: func() (changefeed.Replica, error) { return r, nil }, Cluster: func() ident.ClusterID { return ident.ClusterID{1} }}
	r.feeds.Scans = scan.New(scan.Limits{Workers: 1, CatchUpPercent: 100}, nil)
	var err error
	if r.store, err = state.Open(opts); err != nil {
		t.Fatal(err)
	}
	if r.machine, err = apply.New(r.store); err != nil {
		t.Fatal(err)
	}
	r.machine.LogFirst = r.FirstIndex
	return r
}

func (r *replica) source() *changefeed.Source { return r.feeds }

func (r *replica) View() *state.View { return r.store.NewView() }

func (r *replica) FirstIndex() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.first
}

func (r *replica) Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if lo < r.first {
		return nil, raft.ErrCompacted
	}
	r.reads++
	if r.broken != nil {
		return nil, r.broken
	}
	return r.log[lo-r.first : min(hi, lo+3)-r.first], nil // few, so that a reader comes back
}

func (r *replica) WaitApplied(ctx context.Context, index uint64) error {
	for {
		r.mu.Lock()
		applied := r.applied // before the position is read, so that no later entry is missed
		r.mu.Unlock()
		if r.store.Position().Applied.Index >= index {
			return nil
		}
		select {
		case <-applied:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// write applies an entry of several writes.
func (r *replica) write(writes ...command.Write) {
	var payloads [][]byte
	for _, w := range writes {
		payloads = append(payloads, command.EncodeWrite(w))
	}
	r.commit(command.EncodeWrites(ident.MakeStamp(now), payloads))
}

// commit applies an entry with this payload.
func (r *replica) commit(payload []byte) {
	e := &pb.Entry{Term: new(uint64(2)), Index: new(r.store.Position().Applied.Index + 1), Data: payload}
	r.mu.Lock()
	r.log = append(r.log, e)
	r.mu.Unlock()
	if err := r.machine.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}); err != nil {
		panic(err)
	}
	r.mu.Lock()
	close(r.applied)
	r.applied = make(chan struct{})
	r.mu.Unlock()
}

func (r *replica) put(id string) {
	r.write(command.Write{Records: []command.Record{command.Item{ID: id, Attrs: []byte("{}")}}})
}

// compact drops the log below index first.
func (r *replica) compact(first uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log = r.log[first-r.first:]
	r.first = first
}

// page reads a page to its end, and checks that its messages are consistent with its changes.
func (r *replica) page(t interface{ Fatalf(string, ...any) }, q changefeed.Query) []api.Change {
	reader, err := r.source().Open(context.Background(), q)
	if err != nil {
		t.Fatalf("open after %s: %v", q.After, err)
	}
	var all []api.Change
	at, count := q.After, uint64(0)
	for {
		lines, err := reader.Next(context.Background())
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatalf("read after %s: %v", q.After, err)
		}
		for _, c := range lines {
			if c.Kind != api.KindResolved {
				all, count = append(all, c.Change), count+1
				continue
			}
			if c.After != at || *c.Events != count {
				t.Fatalf("resolved after %s with %d changes, want after %s with %d", c.After, *c.Events, at, count)
			}
			at, count = c.ID, 0
		}
	}
}

func ids(changes []api.Change) []string {
	all := make([]string, len(changes))
	for i, c := range changes {
		all[i] = c.ID
	}
	return all
}

func drawWrite(t *rapid.T) command.Write {
	key := func() *command.Key {
		if n := rapid.IntRange(0, 9).Draw(t, "key"); n < 3 {
			return &command.Key{Hash: [16]byte{byte(n)}}
		}
		return nil
	}
	w := command.Write{Key: key()}
	for range rapid.IntRange(1, 3).Draw(t, "records") {
		id := rapid.SampledFrom([]string{"a", "b", "c", ""}).Draw(t, "id")
		var r command.Record
		switch rapid.IntRange(0, 5).Draw(t, "record") {
		case 0:
			r = command.Item{ID: id, Attrs: fmt.Appendf(nil, `{"v":%d}`, rapid.IntRange(0, 99).Draw(t, "v"))}
		case 1:
			r = command.Delete{ID: id}
		case 5:
			r = command.Embedding{Item: id, Vector: []byte{byte(rapid.IntRange(0, 99).Draw(t, "v")), 0, 0, 0}}
		case 2:
			write := command.EncodeWrite(command.Write{Records: []command.Record{command.Signal{Item: "a", Type: "view", Milli: 1000}}})
			r = command.Outbox{Origin: ident.Incarnation{1}, Owner: ident.Incarnation{1}, First: 1, Ops: []command.Op{{Stamp: 1, Write: write}}} // delivered once
		default:
			r = command.Signal{Item: id, Type: "view", Milli: 1000}
		}
		if k := key(); k != nil {
			r = command.Keyed{Key: *k, Record: r}
		}
		w.Records = append(w.Records, r)
	}
	return w
}

// Applying the changes of a feed gives the data of the cluster, and every line can be continued from, with any limit.
func TestReader_ChangesGiveTheState(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		r := newReplica(t)
		defer r.store.Close()
		for range rapid.IntRange(1, 12).Draw(rt, "entries") {
			r.write(rapid.SliceOfN(rapid.Custom(drawWrite), 1, 3).Draw(rt, "writes")...)
		}
		all := r.page(rt, changefeed.Query{After: position(1), Limit: 1000})

		items, views := map[string]string{}, map[string]uint64{}
		for _, c := range all {
			switch c.Kind {
			case api.KindItem:
				items[c.Item] = string(c.Attrs)
			case api.KindSignal:
				views[c.Item]++
			case api.KindDelete:
				delete(items, c.Item)
				delete(views, c.Item)
			}
		}
		view := r.View()
		defer view.Close()
		for _, id := range []string{"a", "b", "c"} {
			have, ok, err := querytest.Item(view, "default", id, now)
			if err != nil {
				rt.Fatalf("item %s: %v", id, err)
			}
			if want, exists := items[id]; ok != exists || string(have.Attrs) != want {
				rt.Fatalf("item %s is %s, by its changes %s", id, have.Attrs, want)
			}
			if ok && len(have.Signals) > 0 && have.Signals[0].Count != views[id] {
				rt.Fatalf("item %s has %d views, by its changes %d", id, have.Signals[0].Count, views[id])
			}
		}
		if len(all) == 0 {
			return
		}
		cut := rapid.IntRange(0, len(all)-1).Draw(rt, "cut")
		limit := rapid.IntRange(1, 5).Draw(rt, "limit")
		var rest []string
		for after := all[cut].ID; ; {
			page := ids(r.page(rt, changefeed.Query{After: after, Limit: limit}))
			if len(page) == 0 {
				break
			}
			rest, after = append(rest, page...), page[len(page)-1]
		}
		if want := ids(all[cut+1:]); !slices.Equal(rest, want) {
			rt.Fatalf("after %s: %v, want %v", all[cut].ID, rest, want)
		}
	})
}

// position is that after an entry.
func position(index uint64) string {
	return change.Position{History: change.HistoryOf(ident.ClusterID{1}, ident.History{}), Index: index, Record: change.Whole}.String()
}

// A reader never goes on behind a gap: each position that cannot be continued from has an error of its own.
func TestOpen_RefusesWhatItCannotContinue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		defer r.store.Close()
		for range 9 { // entries 2 to 10
			r.put("a")
		}
		r.compact(6)
		for _, tc := range []struct {
			after string
			code  api.Code
			floor string
		}{
			{position(5), "", ""},
			{position(5) + "-0", api.CodeCompacted, position(5)}, // the rest of entry 5
			{position(4), api.CodeCompacted, position(5)},
			{position(10), "", ""},
			{position(11), api.CodeIndexTimeout, ""},
			{"00000000-7", api.CodeHistoryChanged, position(5)},
			{"3-17", api.CodeBadRequest, ""},
			{"", "", ""},
		} {
			_, err := r.source().Open(t.Context(), changefeed.Query{After: tc.after, Limit: 100})
			var code api.Code
			var floor string
			if e, ok := errors.AsType[api.ClientError](err); ok {
				code, floor = e.Problem().Code, e.Problem().Floor
			}
			if code != tc.code || floor != tc.floor || (err == nil) != (tc.code == "") {
				t.Errorf("after %q: %v, floor %q, want code %q, floor %q", tc.after, err, floor, tc.code, tc.floor)
			}
		}
	})
}

// A reader whose next entry was compacted ends, and does not skip to what there is.
func TestReader_EndsAtACompactedEntry(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer r.store.Close()
	r.put("a")
	reader, err := r.source().Open(t.Context(), changefeed.Query{After: position(1), Limit: 100, Follow: true})
	if err != nil {
		t.Fatal(err)
	}
	r.put("b")
	r.compact(3)
	lines, err := reader.Next(t.Context())
	if e, ok := errors.AsType[*changefeed.CompactedError](err); !ok || e.Oldest.Index != 2 {
		t.Errorf("%v, %v, want the loss of entry 2", lines, err)
	}
	if page := r.page(t, changefeed.Query{After: position(2), Limit: 100}); len(page) != 1 {
		t.Errorf("after the gap: %v", page)
	}
}

// A member whose state was installed from another one may have a longer log than that one had. Of its first entries, the
// void records are missing.
func TestOpen_RefusesEntriesWithoutVoidRecords(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer r.store.Close()
	for range 3 { // entries 2 to 4, without an effect
		r.write(command.Write{Records: []command.Record{command.Delete{ID: "a"}}})
	}
	whole := slices.Clone(r.log)
	r.compact(4)
	r.put("a") // with it, the void records of dropped entries go
	r.first, r.log = 2, append(whole, r.log[1])
	_, err := r.source().Open(t.Context(), changefeed.Query{After: position(1), Limit: 100})
	if e, ok := errors.AsType[*changefeed.CompactedError](err); !ok || e.Oldest.Index != 3 {
		t.Errorf("after entry 1: %v", err)
	}
	if page := r.page(t, changefeed.Query{After: position(3), Limit: 100}); len(page) != 1 || page[0].Item != "a" {
		t.Errorf("after entry 3: %v", page)
	}
}

// A member that is behind the client waits for the log, and then continues.
func TestOpen_WaitsForAPositionAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		defer r.store.Close()
		time.AfterFunc(3*time.Second, func() { r.put("a"); r.put("b") })
		reader, err := r.source().Open(t.Context(), changefeed.Query{After: position(2), Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // Open has only waited for a
		if lines, err := reader.Next(t.Context()); err != nil || lines[0].Item != "b" {
			t.Errorf("%v, %v", lines, err)
		}
	})
}

// Both modes send a message a second without changes. A change is sent at once, or with those of 100 ms.
func TestReader_Follows(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string][]string{
		api.ModeLowLatency: {"0s resolved", "1s resolved", "1.5s a resolved", "1.51s b resolved", "2.51s resolved"},
		api.ModeThroughput: {"0s resolved", "1s resolved", "1.5s a resolved", "1.6s b resolved", "2.6s resolved"},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newReplica(t)
				defer r.store.Close()
				began := time.Now()
				reader, err := r.source().Open(t.Context(), changefeed.Query{Follow: true, Mode: mode})
				if err != nil {
					t.Fatal(err)
				}
				time.AfterFunc(1500*time.Millisecond, func() { r.put("a") })
				time.AfterFunc(1510*time.Millisecond, func() { r.put("b") })
				var got []string
				for range want {
					lines, err := reader.Next(t.Context())
					if err != nil {
						t.Fatal(err)
					}
					s := time.Since(began).String()
					for _, c := range lines {
						if s += " " + c.Item; c.Item == "" {
							s += c.Kind
						}
					}
					got = append(got, s)
				}
				if !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
				ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second/2, errors.New("the client left"))
				defer cancel()
				if lines, err := reader.Next(ctx); err == nil || err.Error() != "the client left" {
					t.Errorf("%v, %v", lines, err)
				}
			})
		})
	}
}

// In throughput mode, a reader reads about ten times a second, also while nothing that is written belongs to its feed.
func TestReader_ReadsInBatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		defer r.store.Close()
		reader, err := r.source().Open(t.Context(), changefeed.Query{Follow: true, Filter: change.Filter{Kinds: []string{api.KindDelete}}})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 100 {
			time.AfterFunc(time.Duration(i)*10*time.Millisecond, func() { r.put("a") })
		}
		for range 2 { // now, and in a second
			if _, err := reader.Next(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if r.reads > 50 { // ten batches, of which each needs several reads of 3 entries
			t.Errorf("%d reads in a second with 100 writes, want at most 50", r.reads)
		}
	})
}
