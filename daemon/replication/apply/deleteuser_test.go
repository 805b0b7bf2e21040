package apply

import (
	"fmt"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// historyIn returns the items in a user's history in store, oldest first. It also checks the store's digest.
func historyIn(t *testing.T, store *state.Store, user entity.User) (items []string) {
	t.Helper()
	view := store.NewView()
	defer func() { _ = view.Close() }()
	if err := Scrub(view, nil); err != nil {
		t.Fatal(err)
	}

	schemas, err := LoadSchemas(view)
	if err != nil {
		t.Fatal(err)
	}
	lower, upper := entity.DataInteractions.Bounds(schemas["parts"].ID)
	page, err := change.ReadPage(view, change.Range{Lower: lower, Upper: upper}, 100, 1<<20)
	if err != nil {
		t.Fatal(err)
	}

	for _, pair := range page.Pairs {
		if entity.InteractionsUser(pair.Key) == user {
			items = append(items, pair.Items...)
		}
	}
	return items
}

// replayInShard applies the log to a new replica of the only shard, and returns its store.
func (g *group) replayInShard(t *testing.T, first ident.EntryID, log []*pb.Entry) *state.Store {
	t.Helper()
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	schemas, err := LoadShardSchemas(view)
	if err != nil {
		t.Fatal(err)
	}

	last := log[len(log)-1]
	voids, err := Voids(view, 0, last.GetIndex()+1)
	if err != nil {
		t.Fatal(err)
	}

	var effects []Effect
	for _, e := range log {
		if err := Effects(e, voids[e.GetIndex()], schemas, func(_ int, x Effect) { effects = append(effects, x) }); err != nil {
			t.Fatal(err)
		}
	}

	replica := newPartial(t, first)
	t.Cleanup(func() { _ = replica.store.Close() })
	if err := replica.copy.Apply(effects, schemas, ident.EntryID{Term: last.GetTerm(), Index: last.GetIndex()}); err != nil {
		t.Fatal(err)
	}
	return replica.store
}

func TestPurge_RemovesOnlyTheDeletedHistory(t *testing.T) {
	t.Parallel()
	salt := entity.Salt{7}
	ada := salt.User("ada")
	bob := salt.User("bob")
	interaction := func(user entity.User, item string, at int64) command.Record {
		return command.Interaction{Collection: "parts", Item: item, Salt: salt, User: user, Observed: at}
	}
	purge := func(salt entity.Salt, at int64) command.Record {
		return command.PurgeHistory{Collection: "parts", Salt: salt, User: ada, Stamp: ident.MakeStamp(at)}
	}
	dated := func(at int64) command.Record {
		return command.DeleteUser{Collection: "parts", User: "ada", At: at, KeepsLater: true}
	}

	for _, tc := range []struct {
		name    string
		records []command.Record
		want    []string
	}{
		{"all of it", []command.Record{purge(salt, now-1)}, nil},
		{"a returning user", []command.Record{purge(salt, now-20)}, []string{"b", "c"}},
		{"another salt", []command.Record{purge(entity.Salt{8}, now-1)}, []string{"a", "b", "c"}},
		{"a late interaction", []command.Record{purge(salt, now-1), interaction(ada, "a", now-30)}, nil},
		{"a dated deletion", []command.Record{dated(now - 20)}, []string{"b", "c"}},
		{"a dated deletion in the same millisecond", []command.Record{dated(now - 10)}, nil},
		{"a dated deletion and a late interaction", []command.Record{dated(now - 20), interaction(ada, "a", now-30)}, []string{"b", "c"}},
		{"a deletion by id", []command.Record{command.BuryUser{Collection: "parts", User: "ada"}}, nil},
	} {
		for _, sharded := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/sharded=%t", tc.name, sharded), func(t *testing.T) {
				g := newCurrentGroup(t)
				defer g.close()
				placement := g.place(1)

				var log []*pb.Entry
				for _, records := range [][]command.Record{
					{command.Collection{Name: "parts", Schema: entity.DefaultCollection().Schema, Sharded: sharded}},
					{interaction(ada, "a", now-30), interaction(ada, "b", now-10), interaction(ada, "c", now-10), interaction(bob, "a", now-30)},
					tc.records,
				} {
					log = append(log, g.next(payloadAt(ident.MakeStamp(now+1), command.Write{Records: records})))
					if err := g.m.Apply([]*Run{{Entries: log[len(log)-1:]}}); err != nil {
						t.Fatal(err)
					}
				}

				store := g.store
				if sharded {
					store = g.replayInShard(t, placement.Shards[0].First, log)
				}
				if got := historyIn(t, store, ada); !slices.Equal(got, tc.want) {
					t.Errorf("the deleted user has %q, want %q", got, tc.want)
				}
				if got := historyIn(t, store, bob); len(got) != 1 {
					t.Errorf("the other user has %q, want one item", got)
				}
			})
		}
	}
}

func TestDatedDeletion_RemovesOnlyEarlierHardNegatives(t *testing.T) {
	t.Parallel()
	const user = "zoe@mail.example"
	own := command.HardNeg{Collection: "posts", Item: "a", User: user, Hide: true}
	copied := func(at int64) command.Record {
		h := own
		h.At = at
		h.KeepsTime = true
		return h
	}
	olderUnhide := command.HardNeg{Collection: "posts", Item: "a", User: user, At: now - 10, KeepsTime: true}
	deletion := command.DeleteUser{Collection: "posts", User: user, At: now, KeepsLater: true}

	// Every record arrives after the time of the deletion.
	for name, tc := range map[string]struct {
		hides []command.Record
		kept  bool
	}{
		"copied from before the deletion":          {[]command.Record{copied(now - 10)}, false},
		"copied from after the deletion":           {[]command.Record{copied(now + 1)}, true},
		"written here":                             {[]command.Record{own}, true},
		"written here, and an older one copied":    {[]command.Record{own, copied(now - 10)}, true},
		"written here, and an older unhide copied": {[]command.Record{own, olderUnhide}, true},
		"copied, and written here again":           {[]command.Record{copied(now - 10), own}, true},
	} {
		for _, sameEntry := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/same entry=%t", name, sameEntry), func(t *testing.T) {
				g := newCurrentGroup(t)
				defer g.close()
				g.writeAt(t, now+10, declaration("posts"))

				if sameEntry {
					g.writeAt(t, now+20, append(slices.Clone(tc.hides), deletion)...)
				} else {
					g.writeAt(t, now+20, tc.hides...)
					g.writeAt(t, now+30, deletion)
				}

				unrelated := g.next(payloadAt(ident.MakeStamp(now+40), command.Write{Records: []command.Record{declaration("pages")}}))
				if kept := slices.Contains(g.traces(user, unrelated), "state"); kept != tc.kept {
					t.Errorf("the hidden item is kept: %t, want %t", kept, tc.kept)
				}
			})
		}
	}
}

func TestDeletion_HoldsOnceTheCollectionIsRestored(t *testing.T) {
	t.Parallel()
	const user = "zoe@mail.example"
	salt := entity.Salt{7}

	for name, deletion := range map[string]command.Record{
		"now":     command.BuryUser{Collection: "posts", User: user},
		"dated":   command.DeleteUser{Collection: "posts", User: user, At: now + 5, KeepsLater: true},
		"by hash": command.PurgeHistory{Collection: "posts", Salt: salt, User: salt.User(user), Stamp: ident.MakeStamp(now + 5)},
	} {
		t.Run(name, func(t *testing.T) {
			g := newCurrentGroup(t)
			defer g.close()

			adoptSalt := command.Interaction{Collection: "pages", Item: "a", Salt: salt, User: salt.User("bob"), Observed: now}
			g.writeAt(t, now+1, declaration("pages"), adoptSalt)
			g.writeAt(t, now+10, deletion)
			g.writeAt(t, now+20, declaration("posts"))

			for _, tc := range []struct {
				collection string
				want       []string
			}{{"posts", nil}, {"pages", []string{"state", "feed"}}} {
				hide := command.HardNeg{Collection: tc.collection, Item: "a", User: user, Hide: true, At: now}
				restored := g.next(payloadAt(ident.MakeStamp(now+30), command.Write{Records: []command.Record{hide}}))
				if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{restored}}}); err != nil {
					t.Fatal(err)
				}
				if got := g.traces(user, restored); !slices.Equal(got, tc.want) {
					t.Errorf("after a restore of %s, the user is in %q, want %q", tc.collection, got, tc.want)
				}
			}
		})
	}
}
