package data

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// A sharded collection has the personal feeds of a replicated one, and the same items like others: order, scores and explanations.
// If a shard does not respond, they are those of a collection that never had its items. docs/reference/shards.md lists where the two may
// differ: the test has few items and users, each with several interests at different times, and creates each item in its own entry.
func TestFeedShards_IsPersonalAsAReplicatedCollection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, rapid.IntRange(1, 4).Draw(t, "shards"))
		defer x.close()
		var down []int
		if len(x.parts) > 1 && rapid.IntRange(0, 3).Draw(t, "down") == 3 {
			down = []int{2}
		}
		lost := func(id string) bool { return slices.Contains(down, x.p.Of(shard.SlotOf("parts", id))) }
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)) // evenly, so that users have items in common
		x.interact(rng, rapid.IntRange(5, 30).Draw(t, "writes"), lost)
		whole, parts, done := x.views()
		defer done()
		c := *x.schemas(whole)["parts"]
		for range 6 {
			req := FeedRequest{
				Collection: "whole", User: someUser(rng), Limit: []int{1, 3, 100}[rng.IntN(3)],
				Seen: rng.IntN(3) == 0, ByScore: rng.IntN(6) == 0, Explain: rng.IntN(4) > 0,
			}
			if rng.IntN(3) == 0 {
				req.Like = slices.DeleteFunc([]string{someItem(rng), someItem(rng)}[rng.IntN(2):], lost)
			}
			if rng.IntN(3) == 0 {
				req.Without = []string{someItem(rng), someItem(rng), "nothing"}
			}
			if rng.IntN(4) == 0 {
				req.Diversity = query.Diversity{Attribute: "year", Most: 1}
			}
			var err error
			if req.Filter, err = filter.Parse([]string{"", "", "-title:dark", "year:2.."}[rng.IntN(4)]); err != nil {
				t.Fatal(err)
			}
			s := newScatter(x.p, c, func(q ShardQuery) map[int]ShardPart {
				q.Tops = slices.DeleteFunc(slices.Clone(q.Tops), func(top ShardTop) bool { return slices.Contains(down, top.Shard) })
				return readAll(t, parts, c, q)
			})
			var got, want api.FeedAnswer
			failed := readFeed(&got, partSet{c: c, shards: s, mayMixShards: true}, req)
			if err := readFeed(&want, partSet{c: *x.schemas(whole)["whole"], now: noon, view: whole}, req); err != nil || failed != nil {
				if err == nil || failed == nil || api.ProblemOf(failed).Code != api.CodeNotFound {
					t.Fatalf("feed %+v: %v, want %v", req, failed, err)
				}
				continue
			}
			got.Degraded = false // The copies of shards index their items on their own, and may be behind.
			if got.Next != "" {  // A cursor has a position for each shard, so only its presence is the same.
				got.Next = cmp.Or(want.Next, got.Next)
			}
			if got, want := compared(t, got), compared(t, want); got != want || !slices.Equal(s.unavailable(), down) {
				t.Fatalf("feed %+v without shards %v is\n%s\nwant, without %v\n%s", req, s.unavailable(), got, down, want)
			}
		}
	})
}

const someItems = 14

func someItem(rng *rand.Rand) string { return fmt.Sprint("m", rng.IntN(someItems)) }
func someUser(rng *rand.Rand) string { return fmt.Sprint("u", rng.IntN(8)) }

// interact writes items and what users do with them. The replicated collection does not get the lost items, nor their signals.
func (x *twins) interact(rng *rand.Rand, writes int, lost func(id string) bool) {
	x.entry(command.EncodeFeature(ident.CapInteractions))
	types := []string{"view"}
	declare := func(off bool) {
		schema := entity.DefaultCollection().Schema
		if len(types) > 1 {
			schema.Types = append(schema.Types, entity.SignalType{Name: "shown"}, entity.SignalType{Name: "no"})
			schema.Meanings = map[string]entity.Meaning{"no": entity.Dislike}
		}
		schema.NoInteractions = off
		x.write(func(c string) command.Record {
			return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
		})
	}
	create := func(id string) {
		attrs := fmt.Appendf(nil, `{"title":%q,"year":%d}`, []string{"dark", "night", "heat"}[rng.IntN(3)], rng.IntN(6))
		x.write(func(c string) command.Record {
			if c == "whole" && lost(id) {
				return command.Delete{Collection: c, ID: id}
			}
			return command.Item{Collection: c, ID: id, Attrs: attrs}
		})
	}
	declare(false)
	for i := range someItems {
		create(fmt.Sprint("m", i))
	}
	x.entry(command.EncodeFeature(ident.CapFinding))
	index := command.EncodeWrite(command.Write{Records: []command.Record{command.Index{Most: 1024}}}) // by the new analysis
	x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{index}))
	types = []string{"view", "view", "view", "view", "shown", "no"}
	declare(false)
	hours := rng.Perm(256)
	signal := func(w *command.Write, id, user, typ string) {
		at := noon - int64(hours[0])*3_600_000
		hours = hours[1:]
		for _, c := range []string{"whole", "parts"} {
			if c == "parts" || !lost(id) {
				w.Records = append(w.Records, command.Signal{Collection: c, Item: id, User: user, Type: typ, Milli: 1000, At: at})
			}
		}
	}
	send := func(w command.Write) {
		x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
	}
	for range writes {
		id, user := someItem(rng), someUser(rng)
		switch rng.IntN(24) {
		case 0:
			x.write(func(c string) command.Record { return command.Delete{Collection: c, ID: id} })
		case 1:
			create(id)
		case 2, 3:
			x.write(func(c string) command.Record { return command.HardNeg{Collection: c, Item: id, User: user, Hide: true} })
		case 4, 5:
			x.write(func(c string) command.Record { return command.DeleteUser{Collection: c, User: user} })
		case 6:
			declare(true)
			declare(rng.IntN(4) == 0)
		case 7, 8, 9, 10:
			v := floats(float32(rng.IntN(5)), 1)
			x.write(func(c string) command.Record { return command.Embedding{Collection: c, Item: id, Vector: v} })
		default:
			var w command.Write
			for range 6 {
				signal(&w, someItem(rng), someUser(rng), types[rng.IntN(len(types))])
			}
			send(w)
		}
	}
	// Only a shard keeps users with one interest.
	var w command.Write
	for u := range 8 {
		for n, added := rng.IntN(4), 0; added < 2; n++ {
			if id := fmt.Sprint("absent", n); !lost(id) {
				signal(&w, id, fmt.Sprint("u", u), "view")
				added++
			}
		}
	}
	send(w)
}

// compared returns a feed without what may differ in its explanations.
func compared(t *rapid.T, f api.FeedAnswer) string {
	for _, r := range f.Results {
		if e := r.Explanation; e != nil && e.Rank != nil && e.Rank.Users == 0 { // users add nothing to the score
			e.Because, e.Neighbours = nil, 0
		}
	}
	b, err := json.Marshal(f)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// While a shard has no panel, a feed has the order by signals and says so, unless it must be exact and waiting helps.
func TestFeedShards_WithoutAPanel(t *testing.T) {
	t.Parallel()
	x := newTwins(t, 2)
	defer x.close()
	x.interact(rand.New(rand.NewPCG(1, 2)), 0, func(string) bool { return false })
	whole, parts, done := x.views()
	defer done()
	c := *x.schemas(whole)["parts"]
	for name, tc := range map[string]struct {
		overlap query.Overlap
		request FeedRequest
		waits   bool
	}{
		"it is built":                     {overlap: query.Overlap{Building: true}},
		"it is built, and the read waits": {overlap: query.Overlap{Building: true}, request: FeedRequest{Read: Read{MinIndex: 1}}, waits: true},
	} {
		s := newScatter(x.p, c, func(q ShardQuery) map[int]ShardPart {
			got := readAll(t, parts, c, q)
			if q.Overlap != nil {
				got[2] = ShardPart{Shard: 2, Applied: 1, Overlap: &tc.overlap}
			}
			return got
		})
		tc.request.User, tc.request.Limit = "u1", 3
		var feed api.FeedAnswer
		err := readFeed(&feed, partSet{c: c, shards: s}, tc.request)
		switch {
		case errors.Is(err, errBuilding) != tc.waits:
			t.Errorf("%s: error %v", name, err)
		case !tc.waits && (err != nil || !feed.Degraded || feed.Order != api.OrderScore || len(feed.Results) != 3):
			t.Errorf("%s: %+v, %v", name, feed, err)
		}
	}
}
