package apply

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
)

// touches is what apply should store about interactions, as lists: the numbers of a user's items by generation.
type touches struct {
	numbers map[string]uint32 // by item
	next    uint32
	current uint32
	users   map[string]map[uint32][]uint32
	off     bool
	begun   bool // there was an interaction
}

func (m *touches) write(r command.Record, at int64) {
	switch r := r.(type) {
	case command.Item:
		if m.numbers[r.ID] == 0 {
			m.next++
			m.numbers[r.ID] = m.next
		}
	case command.Delete:
		delete(m.numbers, r.ID)
	case command.DeleteUser:
		delete(m.users, r.User)
	case command.Collection:
		if r.Schema.NoInteractions && !m.off && m.begun {
			clear(m.users)
			m.current += 2
		}
		m.off = r.Schema.NoInteractions
	case command.Signal:
		n := m.numbers[r.Item]
		if r.User == "" || n == 0 || m.off {
			return
		}
		m.begun = true
		m.current = max(m.current, uint32(at/(8*7*24*time.Hour).Milliseconds()))
		if m.users[r.User] == nil {
			m.users[r.User] = map[uint32][]uint32{}
		}
		items := slices.DeleteFunc(m.users[r.User][m.current], func(x uint32) bool { return x == n })
		m.users[r.User][m.current] = append([]uint32{n}, items...)
		for _, generations := range m.users {
			maps.DeleteFunc(generations, func(g uint32, _ []uint32) bool { return g+1 < m.current })
		}
	}
}

// dump has a line for each record of interactions.
func (m *touches) dump(salt entity.Salt) []string {
	var all []string
	for user, generations := range m.users {
		for g, items := range generations {
			all = append(all, fmt.Sprintf("%x %d %v", salt.User(user), g, items))
		}
	}
	slices.Sort(all)
	return all
}

func (g *group) interactions(t fataler) (all []string, salt entity.Salt) {
	view := g.store.NewView()
	defer view.Close()
	salt, _, err := Salt(view)
	if err != nil {
		t.Fatalf("read the salt: %v", err)
	}
	for generation := range uint32(400) {
		it := view.Iter(entity.InteractionsBounds(1, generation, generation+1))
		for ok := it.First(); ok; ok = it.Next() {
			r, err := entity.ReadInteractions(it.Value())
			if err != nil {
				t.Fatalf("interactions: %v", err)
			}
			var items []uint32
			for ; !r.Empty(); r = r.Rest() {
				items = append(items, r.First().Item)
			}
			all = append(all, fmt.Sprintf("%x %d %v", entity.InteractionsUser(it.Key()), generation, items))
		}
		if err := it.Close(); err != nil {
			t.Fatalf("iterate: %v", err)
		}
	}
	slices.Sort(all)
	return all, salt
}

// numbered makes the log use numbers of items.
func (g *group) numbered(t fataler) { g.activate(t, ident.CapSearch) }

// Whatever the log has and however it is divided into batches, the state has each user's last items of two generations.
func TestInteractions_MatchModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g, m := newGroup(t), touches{numbers: map[string]uint32{}, users: map[string]map[uint32][]uint32{}}
		defer func() { g.close() }()
		g.numbered(rt)
		item := rapid.SampledFrom([]string{"a", "b", "c", "d"})
		user := rapid.SampledFrom([]string{"u", "v", ""})
		at, first := int64(now), g.store.Position().Applied.Index+1
		var log []*pb.Entry
		for i := range rapid.IntRange(1, 30).Draw(rt, "entries") {
			at += rapid.SampledFrom([]int64{0, 0, 0, 20, 60, 130}).Draw(rt, "days") * (24 * time.Hour).Milliseconds()
			var w command.Write
			for range rapid.IntRange(1, 6).Draw(rt, "records") {
				var r command.Record
				switch rapid.IntRange(0, 12).Draw(rt, "kind") {
				case 0, 1, 2:
					r = doc(item.Draw(rt, "item"), `{}`)
				case 3:
					r = command.Delete{ID: item.Draw(rt, "item")}
				case 5:
					v := rapid.SampledFrom([]string{"\x00\x00\x80\x3f\x00\x00\x00\x00", "\x00\x00\x80\xbf\x00\x00\x80\x3f", "\x00\x00\x00\x00\x00\x00\x00\x00"}).Draw(rt, "vector")
					r = command.Embedding{Item: item.Draw(rt, "item"), Vector: []byte(v)} // scrub compares its code
				case 6:
					off := entity.DefaultCollection().Schema
					off.NoInteractions = rapid.Bool().Draw(rt, "off")
					r = command.Collection{Name: "default", Schema: off}
				case 4:
					r = command.DeleteUser{User: rapid.SampledFrom([]string{"u", "v"}).Draw(rt, "user")}
				default:
					s := view(item.Draw(rt, "item"))
					s.User = user.Draw(rt, "user")
					r = s
				}
				m.write(r, at)
				w.Records = append(w.Records, r)
			}
			log = append(log, entry(first+uint64(i), payloadAt(ident.MakeStamp(at), w)))
		}
		for len(log) > 0 {
			n := rapid.IntRange(1, len(log)).Draw(rt, "run")
			if err := g.m.Apply([]*Run{{Entries: log[:n]}}); err != nil {
				rt.Fatalf("apply: %v", err)
			}
			if log = log[n:]; rapid.IntRange(0, 3).Draw(rt, "restart") == 0 {
				g.close()
				g.open()
			}
			if err := g.scrub(); err != nil {
				rt.Fatal(err)
			}
		}
		got, salt := g.interactions(rt)
		if want := m.dump(salt); !slices.Equal(got, want) {
			rt.Fatalf("interactions %q, want %q", got, want)
		}
	})
}

// Deleting a user deletes what was stored about them in this collection, once.
func TestDeleteUser(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer func() { g.close() }()
	g.numbered(t)
	hide := func(user, item string) command.HardNeg { return command.HardNeg{User: user, Item: item, Hide: true} }
	seen := view("a")
	seen.User = "u"
	g.write(doc("a", `{}`), seen, hide("u", "a"), hide("ux", "a"), hide("u", "b"))
	remove := command.DeleteUser{User: "u"}
	g.write(hide("u", "c"), remove, hide("u", "d"))
	if all, _ := g.interactions(t); len(all) != 0 {
		t.Errorf("interactions %q, want none", all)
	}
	hides := func() (keys []string) {
		for _, user := range []string{"u", "ux"} {
			view := g.store.NewView()
			defer view.Close() // also after a failure: closing the store waits for it
			prefix := entity.AppendHardNegPrefix(nil, 1, user)
			it := view.Iter(prefix, append(slices.Clone(prefix), 0xff))
			for ok := it.First(); ok; ok = it.Next() {
				keys = append(keys, user+" "+string(it.Key()[len(prefix):]))
			}
			if err := it.Close(); err != nil {
				t.Fatal(err)
			}
			view.Close()
		}
		return keys
	}
	if got, want := hides(), []string{"u d", "ux a"}; !slices.Equal(got, want) {
		t.Errorf("hidden: %q, want %q", got, want)
	}
	g.write(remove)
	at := g.store.Position().Applied.Index
	g.write(remove) // has no effect
	view := g.store.NewView()
	defer view.Close()
	for index, want := range map[uint64]bool{at: false, at + 1: true} {
		if _, void, err := view.Get(entity.AppendVoidKey(nil, index)); err != nil || void != want {
			t.Errorf("entry %d has no effect: %t, %v, want %t", index, void, err, want)
		}
	}
	if err := g.scrub(); err != nil {
		t.Error(err)
	}
	if out := g.write(command.DeleteUser{User: ""}); len(out.Refused) != 1 || out.Refused[0].Code != command.CodeBadRequest {
		t.Errorf("without a user: %+v", out)
	}
}

// A log that does not use numbers yet stores no interactions, so that members with older binaries agree.
func TestInteractions_NeedTheFeature(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	seen := view("a")
	seen.User = "u"
	g.write(doc("a", `{}`), seen)
	if all, salt := g.interactions(t); len(all) != 0 || salt != (entity.Salt{}) {
		t.Errorf("interactions %q, salt %x, want none", all, salt)
	}
	if sum := g.store.Position().Digest.Sums[entity.SumInteractions]; sum != (state.Sum{}) {
		t.Errorf("digest %s, want zero", sum)
	}
}

// activate makes the log use features.
func (g *group) activate(t fataler, c ident.Capabilities) {
	if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{g.next(command.EncodeFeature(c))}}}); err != nil {
		t.Fatalf("feature: %v", err)
	}
}

// A feed leaves out the last 512 items of a user as long as older binaries apply the log, and 2,048 afterwards.
func TestInteractions_GrowWithTheFeature(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	const items = 2050
	var docs, views []command.Record
	for i := range items {
		seen := view(fmt.Sprint(i))
		seen.User = "u"
		docs, views = append(docs, doc(seen.Item, `{}`)), append(views, seen)
	}
	for _, tc := range []struct {
		feature ident.Capabilities
		want    int
	}{{ident.CapSearch, 512}, {ident.CapInteractions, 2048}} {
		g.activate(t, tc.feature)
		g.write(docs...)
		g.write(views...)
		v := g.store.NewView()
		feed, err := querytest.Feed(v, query.FeedRequest{Collection: command.DefaultCollection, Limit: items, User: "u", Unseen: true})
		if v.Close(); err != nil || items-len(feed.Items) != tc.want {
			t.Errorf("with %s the feed leaves out %d items, %v; want %d", tc.feature, items-len(feed.Items), err, tc.want)
		}
	}
}
