package apply

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/querytest"
)

// finding makes the log use the capability, and declares a signal type for each meaning.
func (g *group) finding(t fataler) {
	g.activate(t, ident.CapSearch)
	g.activate(t, ident.CapFinding)
	s := entity.DefaultCollection().Schema
	s.Types = append(s.Types, entity.SignalType{Name: "shown"}, entity.SignalType{Name: "no"})
	s.Meanings = map[string]entity.Meaning{"no": entity.Dislike}
	g.write(command.Collection{Name: "default", Schema: s})
}

// tastes returns the ids of the items in the panel of a user.
func (g *group) tastes(t fataler, user string) (interests, dislikes, all []string) {
	v := g.store.NewView()
	defer func() { _ = v.Close() }()
	p, err := panel.Read(v, 1, user)
	if err != nil {
		t.Fatalf("read the panel: %v", err)
	}
	ids := func(numbers []uint32) (ids []string) {
		for _, n := range numbers {
			if id, ok, err := v.Get(entity.AppendNumberKey(nil, 1, n)); err != nil {
				t.Fatalf("read an id: %v", err)
			} else if ok {
				ids = append(ids, string(id))
			}
		}
		return ids
	}
	given := func(items []panel.Given) (numbers []uint32) {
		for _, x := range items {
			numbers = append(numbers, x.Number)
		}
		return numbers
	}
	return ids(given(p.Interests)), ids(given(p.Dislikes)), slices.Sorted(slices.Values(ids(p.Items)))
}

// A user's items follow from the times of the signals alone, not from when signals and items arrive or how they are batched.
func TestInteractions_DoNotDependOnArrival(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g, twin := newGroup(t), newGroup(t)
		defer func() { g.close(); twin.close() }()
		g.finding(rt)
		twin.finding(rt)
		items := []string{"a", "b", "c", "d"}
		exists, signals := map[string]bool{}, map[string][]command.Signal{}
		var log []*pb.Entry
		first := g.store.Position().Applied.Index + 1
		for i := range rapid.IntRange(1, 25).Draw(rt, "entries") {
			id := rapid.SampledFrom(items).Draw(rt, "item")
			var r command.Record
			switch rapid.IntRange(0, 10).Draw(rt, "kind") {
			case 0, 1, 8:
				r, exists[id] = doc(id, `{}`), true
			case 2:
				r, exists[id], signals[id] = command.Delete{ID: id}, false, nil
			case 9:
				r, exists[id] = command.Delete{ID: id, KeepsActivity: true}, false
			case 10: // The scrub compares its code with the item's current number.
				r = command.Embedding{Item: id, Vector: []byte("\x00\x00\x80\x3f")}
			default:
				s := view(id)
				s.User, s.Type = "u", rapid.SampledFrom([]string{"view", "view", "shown", "no"}).Draw(rt, "type")
				s.At = now - 100*rapid.Int64Range(1, 9).Draw(rt, "age") + int64(i)
				r, signals[id] = s, append(signals[id], s)
			}
			log = append(log, entry(first+uint64(i), payloadAt(ident.MakeStamp(now+1000), command.Write{Records: []command.Record{r}})))
		}
		if err := twin.m.Apply([]*Run{{Entries: log}}); err != nil {
			rt.Fatalf("apply: %v", err)
		}
		for len(log) > 0 {
			n := rapid.IntRange(1, min(len(log), 4)).Draw(rt, "run")
			if err := g.m.Apply([]*Run{{Entries: log[:n]}}); err != nil {
				rt.Fatalf("apply: %v", err)
			}
			log = log[n:]
			if rapid.IntRange(0, 7).Draw(rt, "restart") == 0 {
				g.close()
				g.open()
			}
		}
		if err := g.scrub(); err != nil {
			rt.Fatal(err)
		}
		if a, b := g.store.Position().Digest.Sums, twin.store.Position().Digest.Sums; !slices.Equal(a, b) {
			rt.Fatalf("digest %v in several batches, %v in one", a, b)
		}
		var all []string
		var said []command.Signal
		for _, id := range items {
			if exists[id] && len(signals[id]) > 0 {
				all, said = append(all, id), append(said, signals[id]...)
			}
		}
		slices.SortFunc(said, func(a, b command.Signal) int { return int(b.At - a.At) })
		want, decided := map[string][]string{}, map[string]bool{}
		for _, s := range said {
			if s.Type != "shown" && !decided[s.Item] {
				want[s.Type], decided[s.Item] = append(want[s.Type], s.Item), true
			}
		}
		if got, want := fmt.Sprint(g.tastes(rt, "u")), fmt.Sprint(want["view"], want["no"], all); got != want {
			rt.Fatalf("interests, dislikes and all items: %s, want %s", got, want)
		}
	})
}

// Impressions fill at most half of a record at the cost of other items, and what an older binary has stored stays.
func TestInteractions_SurviveImpressions(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.numbered(t)
	liked := func(id string) command.Signal {
		return command.Signal{Item: id, User: "u", Type: "view", Milli: 1000}
	}
	g.write(doc("a", `{}`), doc("b", `{}`), liked("a"), liked("b"), liked("early"))
	g.finding(t)
	records := []command.Record{doc("early", `{}`), doc("c", `{}`), liked("c")}
	for i := range entity.MaxInteractions + 5 {
		id := fmt.Sprint("m", i)
		records = append(records, doc(id, `{}`), command.Signal{Item: id, User: "u", Type: "shown", Milli: 1000})
	}
	g.write(records...)
	interests, _, all := g.tastes(t, "u")
	if !slices.Equal(interests, []string{"c", "b", "a"}) || len(all) != entity.MaxInteractions || slices.Contains(all, "m7") || !slices.Contains(all, "m8") {
		t.Errorf("interests %v among %d items, want c, b and a beside the latest impressions", interests, len(all))
	}
}

func TestFeed_FollowsTheMeaningOfSignals(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.finding(t)
	var signals, items []command.Record
	send := func(user, typ, kind string, n int) {
		for i := range n {
			signals = append(signals, command.Signal{Item: fmt.Sprint(kind, i), User: user, Type: typ, Milli: 1000})
		}
	}
	for kind, fans := range map[string]int{"cat": 9, "dog": 5} {
		for i := range 8 {
			items = append(items, doc(fmt.Sprint(kind, i), `{}`))
		}
		for u := range fans {
			send(fmt.Sprint(kind, "-fan", u), "view", kind, 8)
		}
	}
	send("likes dogs", "view", "dog", 3)
	send("saw dogs", "shown", "dog", 3)
	send("dislikes a cat", "no", "cat", 1)
	g.write(signals...)
	g.write(items...)
	v := g.store.NewView()
	defer func() { _ = v.Close() }()
	for _, tc := range []struct {
		user, first string
		order       query.Order
		items       int
	}{{"likes dogs", "dog", query.ByUser, 13}, {"saw dogs", "cat", query.ByScore, 13}, {"dislikes a cat", "dog", query.ByUser, 15}} {
		feed, err := querytest.Feed(v, query.FeedRequest{Collection: "default", Limit: 20, User: tc.user, Personal: true, Unseen: true, Now: now})
		if err != nil || len(feed.Items) != tc.items || feed.Order != tc.order || !strings.HasPrefix(feed.Items[4].ID, tc.first) {
			t.Errorf("%s: %+v, %v; want %d items in the order %s, first %ss", tc.user, feed, err, tc.items, tc.order, tc.first)
		}
	}
}
