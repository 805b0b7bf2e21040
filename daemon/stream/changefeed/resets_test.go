package changefeed_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// newShardedReplica returns a replica with the sharded collection "parts". Its log ends at index 4.
func newShardedReplica(t *testing.T) *replica {
	t.Helper()
	r := newReplica(t)
	r.commit(command.EncodePlacement(shard.New(2, []ident.MemberID{1}, 1).Encode()))
	r.write(command.Write{Records: []command.Record{command.Collection{Name: "parts", Schema: entity.DefaultCollection().Schema, Sharded: true}}})
	r.put("a")
	return r
}

// resetShard discards what was written to the first shard so far, and returns the position of the reset.
func (r *replica) resetShard(t *testing.T) string {
	t.Helper()
	view := r.View()
	defer func() { _ = view.Close() }()
	placement, err := apply.Placement(view)
	if err != nil {
		t.Fatal(err)
	}

	last := r.store.Position().Applied
	r.commit(command.EncodePlacement(placement.Reset(1, 1, last).Encode()))
	return position(last.Index + 1)
}

func (r *replica) createFeed(t *testing.T, name string, settings api.FeedSettings) {
	t.Helper()
	write, err := r.source().Put(name, settings, "")
	if err != nil {
		t.Fatal(err)
	}
	r.commit(command.EncodeWrites(ident.MakeStamp(now), [][]byte{write}))
}

func TestReset_ExpiresOnlyTheFeedsThatMirrorShards(t *testing.T) {
	t.Parallel()
	r := newShardedReplica(t)
	defer func() { _ = r.store.Close() }()
	cases := map[string]struct {
		settings api.FeedSettings
		expires  bool
	}{
		"everything": {expires: true},
		"index":      {settings: api.FeedSettings{Collections: []string{"parts"}, Kinds: []string{api.KindItem}}, expires: true},
		"replicated": {settings: api.FeedSettings{Collections: []string{api.DefaultCollection}}},
		"signals":    {settings: api.FeedSettings{Kinds: []string{api.KindSignal}}},
	}
	for name, tc := range cases {
		r.createFeed(t, name, tc.settings)
	}
	reset := r.resetShard(t)
	r.put("b")

	// Advancing an idle checkpoint past the reset would hide it.
	write, err := r.source().AdvanceIdle(time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	r.commit(command.EncodeWrites(ident.MakeStamp(now), [][]byte{write}))

	for name, tc := range cases {
		f, err := r.source().Show(name)
		if err != nil || (f.State == api.FeedExpired) != tc.expires || (f.Oldest == reset) != tc.expires {
			t.Errorf("%s is %s, and its oldest position is %s: %v", name, f.State, f.Oldest, err)
		}

		_, err = r.source().Open(t.Context(), changefeed.Query{Feed: name, Limit: 1})
		missed, rejected := errors.AsType[*changefeed.ResetError](err)
		if rejected != tc.expires || rejected && missed.Problem().Floor != reset {
			t.Errorf("open %s: %v", name, err)
		}

		_, err = r.source().Put(name, tc.settings, position(4))
		if (err != nil) != tc.expires {
			t.Errorf("rewind %s to before the reset: %v", name, err)
		}
	}

	if got := r.page(t, changefeed.Query{After: reset, Limit: 10}); len(got) != 1 || got[0].Item != "b" {
		t.Errorf("after the reset, the default feed has %v, want only b", ids(got))
	}
	if _, err := r.source().Open(t.Context(), changefeed.Query{Limit: 100}); err != nil {
		t.Errorf("open the default feed without a position: %v", err)
	}
}

// Streams on the default feed share decoded entries, and normally read them without looking at the state.
func TestReset_EndsAStreamThatReadsFromMemory(t *testing.T) {
	t.Parallel()
	r := newShardedReplica(t)
	defer func() { _ = r.store.Close() }()
	open := func(collection string) *changefeed.Reader {
		q := changefeed.Query{After: position(4), Follow: true, Filter: change.Filter{Collections: []string{collection}}}
		reader, err := r.source().Open(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(reader.Close)
		return reader
	}
	unaffected := open(api.DefaultCollection)
	affected := open("parts")

	r.resetShard(t)
	r.put("b")
	if lines, _, err := unaffected.Read(0); err != nil || len(lines) != 1 {
		t.Fatalf("the stream of another collection has %d changes: %v", len(lines), err)
	}
	if _, _, err := affected.Read(0); api.ProblemOf(err) == nil || api.ProblemOf(err).Code != api.CodeHistoryChanged {
		t.Errorf("the stream of the sharded collection continues: %v", err)
	}
}

func TestReset_EndsOnlyTheAffectedSubscriptions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newShardedReplica(t)
		defer func() { _ = r.store.Close() }()
		c := r.gateway(t, changefeed.Query{Feed: api.DefaultFeed})
		defer c.Close()
		c.subscribe(api.Subscription{Sub: "sharded", Collection: "parts"}, api.Subscription{Sub: "other", Collection: api.DefaultCollection})
		c.next()

		reset := r.resetShard(t)
		r.put("b")
		if got, want := c.next(), "sharded: end 4 history_changed, other: item 6 b, resolved 6 (1)"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}

		c.subscribe(
			api.Subscription{Sub: "before", After: position(4)},
			api.Subscription{Sub: "since", After: reset},
			api.Subscription{Sub: "elsewhere", Collection: api.DefaultCollection, After: position(4)},
		)
		got := c.next()
		for _, want := range []string{"before: end 4 history_changed", "since: item 6 b", "elsewhere: item 6 b"} {
			if !strings.Contains(got, want) {
				t.Errorf("%q is missing from: %s", want, got)
			}
		}
	})
}
