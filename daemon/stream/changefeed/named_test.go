package changefeed_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// apply applies an encoded write as the next entry.
func (r *replica) apply(t *testing.T, write []byte, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	w, err := command.DecodeWrite(write)
	if err != nil {
		t.Fatal(err)
	}
	r.write(w)
}

func (r *replica) feed(t *testing.T, name string) api.Feed {
	t.Helper()
	f, err := r.source().Show(name)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// neededFrom returns the first entry that feeds need; 0: none.
func (r *replica) neededFrom(t *testing.T) uint64 {
	t.Helper()
	index, _, err := r.feeds.NeedFrom(r, r.feeds.Cluster())
	if err != nil {
		t.Fatal(err)
	}
	return index
}

// items returns the items in a page of a feed that begins at its checkpoint.
func (r *replica) items(t *testing.T, name string) (items []string) {
	t.Helper()
	reader, err := r.source().Open(t.Context(), changefeed.Query{Feed: name, Limit: 100})
	if err != nil {
		t.Fatal(err)
	}
	for {
		lines, err := reader.Next(t.Context())
		if err != nil {
			return items
		}
		for _, c := range lines {
			if !c.IsMessage() {
				items = append(items, c.Item)
			}
		}
	}
}

func code(err error) api.Code {
	if e, ok := errors.AsType[api.ClientError](err); ok {
		return e.Problem().Code
	}
	return ""
}

// A named feed contains what it selects, from its checkpoint on, and no change of feeds themselves.
func TestNamed_FromItsCheckpointOn(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer r.store.Close()
	s := r.source()
	r.put("before")
	settings := api.FeedSettings{Prefix: "a", Kinds: []string{api.KindItem}}
	write, err := s.Put("search", settings, "")
	r.apply(t, write, err)
	r.put("a1")
	r.put("b1")
	r.put("a2")
	if got := r.items(t, "search"); !slices.Equal(got, []string{"a1", "a2"}) {
		t.Errorf("items %v", got)
	}
	if f := r.feed(t, "search"); f.State != api.FeedNormal || *f.Lag != 4 {
		t.Errorf("%+v, lag %d, want 4", f, *f.Lag)
	}
	age := func() int64 { return max(0, time.Now().UnixMilli()-ident.MakeStamp(now).Millis()) }
	if least, lag := age(), r.feed(t, "search").LagMS; lag == nil || *lag < least || *lag > age() {
		t.Errorf("the lag is %v, want the age of the entries, %d ms", lag, least)
	}
	if from := r.neededFrom(t); from != 3 {
		t.Errorf("the log is needed from %d, want 3", from)
	}
	write, err = s.Checkpoint("search", "", api.Checkpoint{After: position(4), Note: "n"})
	r.apply(t, write, err)
	if got := r.items(t, "search"); !slices.Equal(got, []string{"a2"}) {
		t.Errorf("after the checkpoint: %v", got)
	}
	write, err = s.Put("search", api.FeedSettings{Paused: true}, "") // other settings, the same checkpoint
	r.apply(t, write, err)
	if f := r.feed(t, "search"); f.State != api.FeedPaused || f.Checkpoint.After != position(4) || f.Prefix != "" {
		t.Errorf("paused: %+v", f)
	}
	if got := r.items(t, "search"); got != nil {
		t.Errorf("a paused feed sends %v", got)
	}
	if got := r.items(t, api.DefaultFeed); !slices.Equal(got, []string{"before", "a1", "b1", "a2"}) {
		t.Errorf("the default feed has %v", got)
	}
	r.compact(7)
	if f := r.feed(t, "search"); f.State != api.FeedExpired || f.HeldBy == "" || f.Lag != nil {
		t.Errorf("expired: %+v", f)
	}
	if from := r.neededFrom(t); from != 0 {
		t.Errorf("a feed that has expired needs the log from %d", from)
	}
	write, err = s.Remove("search")
	r.apply(t, write, err)
	if _, err := s.Open(t.Context(), changefeed.Query{Feed: "search", Limit: 1}); code(err) != api.CodeNotFound {
		t.Errorf("removed: %v", err)
	}
	if from := r.neededFrom(t); from != 0 {
		t.Errorf("a removed feed needs the log from %d", from)
	}
}

// The consumer of an idle feed confirms its position again and again. The log does not grow by it.
func TestCheckpoint_OfAnIdleFeedIsNotStored(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer r.store.Close()
	s := r.source()
	write, err := s.Put("idle", api.FeedSettings{Kinds: []string{api.KindDelete}}, "") // entry 2
	r.apply(t, write, err)
	r.put("a")
	r.put("b")
	for _, tc := range []struct {
		after  string
		stored bool
	}{{position(1), false}, {position(2), false}, {position(4), false}} {
		if write, err = s.Checkpoint("idle", "", api.Checkpoint{After: tc.after}); err != nil || (write != nil) != tc.stored {
			t.Errorf("checkpoint %s: %v, stored %t", tc.after, err, write != nil)
		}
	}
	if f := r.feed(t, "idle"); *f.Lag != 0 || *f.LagMS != 0 {
		t.Errorf("lag %d without a change", *f.Lag)
	}
	r.write(command.Write{Records: []command.Record{command.Delete{ID: "a"}}}) // entry 5
	if write, err = s.Checkpoint("idle", "", api.Checkpoint{After: position(5)}); err != nil || write == nil {
		t.Errorf("a checkpoint after a change was not stored: %v", err)
	}
	for i := range 1000 {
		r.put(fmt.Sprint(i))
	}
	r.apply(t, write, nil)
	if write, err = s.Checkpoint("idle", "", api.Checkpoint{After: position(1005)}); err != nil || write == nil {
		t.Errorf("a checkpoint after many entries was not stored: %v", err)
	}
}

// films declares a collection with a signal type of its own, so that each call changes the schema.
func films(signal string) command.Collection {
	return command.Collection{Name: "films", Schema: entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: signal, Milli: 1000}}}}
}

// After a schema change, a feed that holds on it sends nothing until its checkpoint has passed the change.
func TestHold_UntilTheCheckpointHasPassedTheChange(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer r.store.Close()
	s := r.source()
	write, err := s.Put("search", api.FeedSettings{Kinds: []string{api.KindItem}, HoldOnSchema: true}, "") // entry 2
	r.apply(t, write, err)
	r.put("a") // entry 3
	film := func(id string) command.Item { return command.Item{Collection: "films", ID: id, Attrs: []byte("{}")} }
	r.write(command.Write{Records: []command.Record{films("view"), film("b")}}) // entry 4
	r.put("c")
	want := func(when, state, heldBy string, items ...string) {
		t.Helper()
		if got := r.items(t, "search"); !slices.Equal(got, items) {
			t.Errorf("%s: items %q, want %q", when, got, items)
		}
		if f := r.feed(t, "search"); f.State != state || f.HeldBy != heldBy {
			t.Errorf("%s: %s, held by %q, want %s, %q", when, f.State, f.HeldBy, state, heldBy)
		}
	}
	want("at first", api.FeedBlocked, "schema films@4", "a", "") // the schema has no item
	reader, err := s.Open(t.Context(), changefeed.Query{Feed: "search", After: position(4), Limit: 10})
	if err != nil {
		t.Fatal(err)
	}
	if lines, err := reader.Next(t.Context()); err != nil || len(lines) != 1 {
		t.Errorf("after the change: %v, %v, want nothing", lines, err)
	}
	write, err = s.Checkpoint("search", "", api.Checkpoint{After: position(4) + "-0"})
	want("the checkpoint is not applied", api.FeedBlocked, "schema films@4", "a", "")
	r.apply(t, write, err)
	want("confirmed", api.FeedNormal, "", "b", "c")
}

// The state of a feed says what keeps it from being read.
func TestFeed_States(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		defer r.store.Close()
		s := r.source()
		write, err := s.Put("search", api.FeedSettings{}, "")
		r.apply(t, write, err)
		want := func(when, state string) {
			t.Helper()
			if f := r.feed(t, "search"); f.State != state || (f.HeldBy == "") != (state == api.FeedNormal) {
				t.Errorf("%s: %s, held by %q, want %s", when, f.State, f.HeldBy, state)
			}
		}
		time.Sleep(time.Hour)
		want("without a change", api.FeedNormal)
		r.put("a")
		want("with a change", api.FeedUnread)
		reader, err := s.Open(t.Context(), changefeed.Query{Feed: "search", Follow: true})
		if err != nil {
			t.Fatal(err)
		}
		want("with a reader", api.FeedNormal)
		if _, err := reader.Next(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		want("whose client accepts nothing", api.FeedSlow)
		r.broken = errors.New("the disk is broken")
		r.put("b")
		if _, err := reader.Next(t.Context()); err == nil {
			t.Error("a broken log was read")
		}
		want("with a broken log", api.FeedFailed)
		r.broken = nil
		if _, err := reader.Next(t.Context()); err != nil {
			t.Fatal(err)
		}
		want("with a log that can be read again", api.FeedNormal)
		reader.Close()
		want("without a reader", api.FeedUnread)
	})
}

func TestNamed_Refuses(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	defer r.store.Close()
	s := r.source()
	put := func(name string, settings api.FeedSettings, after string) error {
		_, err := s.Put(name, settings, after)
		return err
	}
	checkpoint := func(name, after string) error {
		_, err := s.Checkpoint(name, "", api.Checkpoint{After: after})
		return err
	}
	for _, tc := range []struct {
		name string
		err  error
		want api.Code
	}{
		{"the default feed", put(api.DefaultFeed, api.FeedSettings{}, ""), api.CodeBadRequest},
		{"an unknown kind", put("f", api.FeedSettings{Kinds: []string{"items"}}, ""), api.CodeBadRequest},
		{"a part of no whole", put("f", api.FeedSettings{Part: "5/4"}, ""), api.CodeBadRequest},
		{"an unknown mode", put("f", api.FeedSettings{Mode: "fast"}, ""), api.CodeBadRequest},
		{"a position of another history", put("f", api.FeedSettings{}, "00000000-1"), api.CodeHistoryChanged},
		{"a position that is none", put("f", api.FeedSettings{}, "1"), api.CodeBadRequest},
		{"a checkpoint of no feed", checkpoint("f", position(1)), api.CodeNotFound},
		{"a checkpoint of the default feed", checkpoint(api.DefaultFeed, position(1)), api.CodeBadRequest},
	} {
		if got := code(tc.err); got != tc.want {
			t.Errorf("%s: %v, want %s", tc.name, tc.err, tc.want)
		}
	}
}
