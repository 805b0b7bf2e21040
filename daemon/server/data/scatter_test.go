package data

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// twins are a replicated collection called whole, and a sharded one called parts, with the same writes.
type twins struct {
	t      rapid.TB
	budget int64 // of the columns of each store, in bytes; 0: the default
	store  *state.Store
	m      *apply.Machine
	copies []*state.Store // of each shard
	parts  []*apply.Copy
	p      shard.Placement
	next   uint64
}

const noon = 1_765_000_000_000

func newTwins(t rapid.TB, shards int) *twins { return newTwinsWithin(t, shards, 0) }

func newTwinsWithin(t rapid.TB, shards int, budget int64) *twins {
	x := &twins{t: t, budget: budget, next: 2}
	genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	at := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	x.store = x.open(at, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) })
	var err error
	if x.m, err = apply.New(x.store); err != nil {
		t.Fatal(err)
	}
	x.entry(command.EncodeFeature(ident.CapSearch))
	x.entry(command.EncodePlacement(shard.New(shards, []ident.MemberID{1}, 1).Encode()))
	view := x.store.NewView()
	defer view.Close()
	if x.p, err = apply.Placement(view); err != nil {
		t.Fatal(err)
	}
	for range shards {
		store := x.open(state.Position{Applied: x.p.Shards[0].First, Conf: at.Conf}, func(*state.Batch) error { return nil })
		part, err := apply.NewCopy(store)
		if err != nil {
			t.Fatal(err)
		}
		x.copies, x.parts = append(x.copies, store), append(x.parts, part)
	}
	return x
}

func (x *twins) open(at state.Position, fill func(*state.Batch) error) *state.Store {
	o := state.Options{FS: vfs.NewMem(), Dir: "/state", CacheBytes: 1 << 20, DerivedBytes: x.budget}
	err := state.Create(o, at, fill)
	if err != nil {
		x.t.Fatal(err)
	}
	s, err := state.Open(o)
	if err != nil {
		x.t.Fatal(err)
	}
	return s
}

func (x *twins) close() {
	for _, s := range append(x.copies, x.store) {
		s.Close()
	}
}

// entry applies an entry to the replicated state, and then to the copies.
func (x *twins) entry(data []byte) {
	e := &pb.Entry{Term: proto.Uint64(1), Index: &x.next, Type: pb.EntryNormal.Enum(), Data: data}
	e = proto.Clone(e).(*pb.Entry)
	x.next++
	if err := x.m.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}); err != nil {
		x.t.Fatal(err)
	}
	view := x.store.NewView()
	defer view.Close()
	schemas := x.schemas(view)
	voids, err := apply.Voids(view, e.GetIndex(), e.GetIndex()+1)
	if err != nil {
		x.t.Fatal(err)
	}
	for n, part := range x.parts {
		var effects []apply.Effect
		err := apply.Effects(e, voids[e.GetIndex()], schemas, func(slot int, f apply.Effect) {
			if slot == apply.AllSlots || x.p.Of(byte(slot)) == n+1 {
				effects = append(effects, f)
			}
		})
		if err == nil {
			err = part.Apply(effects, schemas, ident.EntryID{Term: 1, Index: e.GetIndex()})
		}
		if err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *twins) schemas(view *state.View) apply.Schemas {
	all, err := apply.LoadShardSchemas(view)
	if err != nil {
		x.t.Fatal(err)
	}
	return all
}

// write writes the same to both collections, in one entry.
func (x *twins) write(record func(collection string) command.Record) {
	w := command.Write{Records: []command.Record{record("whole"), record("parts")}}
	x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
}

// index indexes everything, also with settings that have changed.
func (x *twins) index() {
	for {
		view := x.store.NewView()
		defer view.Close() // also after a failure: closing the store waits for it
		left, err := apply.Unindexed(view)
		schemas := x.schemas(view)
		if view.Close(); err != nil {
			x.t.Fatal(err)
		}
		some := left > 0
		for _, part := range x.parts {
			more, err := part.Index(schemas)
			if err != nil {
				x.t.Fatal(err)
			}
			some = some || more
		}
		if !some {
			return
		}
		x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(command.Write{Records: []command.Record{command.Index{Most: 100}}})}))
	}
}

// views returns a view of the replicated state and one of each copy.
func (x *twins) views() (whole *state.View, parts []*state.View, done func()) {
	whole = x.store.NewView()
	for _, s := range x.copies {
		parts = append(parts, s.NewView())
	}
	return whole, parts, func() {
		for _, v := range append(parts, whole) {
			v.Close()
		}
	}
}

func floats(all ...float32) (b []byte) {
	for _, f := range all {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(f))
	}
	return b
}

// Whatever was written, a sharded collection answers a search as a replicated one does: the same items in the same order with
// the same scores, explanations, matches, corrections and facets, for any number of shards.
func TestSearchShards_FindsWhatAReplicatedCollectionFinds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	vocabulary := []string{"alien", "aliens", "godfather", "godmother", "the", "night", "nights", "dark", "running", "run", "runaway", "x", "heatwave", "heat", "wave", "god-father", "résumé", "c#", "猫",
		"for", "night's", "<b>resume</b>", "-dark"}
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, rapid.IntRange(1, 4).Draw(t, "shards"))
		defer x.close()
		schema := entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "view", Milli: 1000}}}
		declare := func(c string) command.Record {
			return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
		}
		x.write(declare)
		words := func(name string, most int) string {
			return strings.Join(rapid.SliceOfN(rapid.SampledFrom(vocabulary), 0, most).Draw(t, name), " ")
		}
		vector := func() []byte {
			f := func(name string) float32 { return float32(rapid.IntRange(-3, 3).Draw(t, name)) }
			return floats(f("x"), f("y"), 1)
		}
		upgrade := rapid.IntRange(0, 40).Draw(t, "upgrade") // of the analysis, before this write
		features := ident.CapFinding | rapid.SampledFrom([]ident.Capabilities{ident.CapTitles, 0}).Draw(t, "titles")
		for n := range rapid.IntRange(1, 60).Draw(t, "writes") {
			if n == upgrade {
				x.entry(command.EncodeFeature(features))
			}
			id := fmt.Sprint("m", rapid.IntRange(0, 25).Draw(t, "id"))
			switch rapid.IntRange(0, 11).Draw(t, "write") {
			case 0:
				x.write(func(c string) command.Record { return command.Delete{Collection: c, ID: id} })
			case 1, 2:
				n := rapid.Uint64Range(1, 5).Draw(t, "views")
				x.write(func(c string) command.Record {
					return command.Signal{Collection: c, Item: id, Type: "view", Milli: 1000 * n}
				})
			case 3:
				x.write(func(c string) command.Record {
					return command.HardNeg{Collection: c, Item: id, User: "u", Hide: true}
				})
			case 4:
				schema.Search = &entity.Search{
					Language:   rapid.SampledFrom([]string{"english", "none"}).Draw(t, "language"),
					Fields:     rapid.SampledFrom([][]entity.SearchField{nil, {{Name: "title", Weight: 2}}}).Draw(t, "fields"),
					Popularity: rapid.SampledFrom([]int{0, 1000, 10_000}).Draw(t, "popularity"),
				}
				x.write(declare)
			case 5, 6:
				v := vector()
				x.write(func(c string) command.Record { return command.Embedding{Collection: c, Item: id, Vector: v} })
			default:
				attrs := fmt.Appendf(nil, `{"genre":["Drama",%q],"plot":%q,"title":%q,"year":%d}`,
					rapid.SampledFrom([]string{"Crime", "Drama", "War"}).Draw(t, "genre"), words("plot", 6), words("title", 4), rapid.IntRange(1950, 1960).Draw(t, "year"))
				x.write(func(c string) command.Record { return command.Item{Collection: c, ID: id, Attrs: attrs} })
			}
		}
		x.index()
		whole, parts, done := x.views()
		defer done()
		c := *x.schemas(whole)["parts"]
		read := func(q ShardQuery) map[int]ShardPart { return readAll(t, parts, c, q) }
		for range 5 {
			r := query.SearchRequest{
				Collection: "whole", Now: noon, Text: words("text", 3), Explain: rapid.Bool().Draw(t, "explain"),
				Limit: rapid.SampledFrom([]int{0, 1, 3, 100}).Draw(t, "limit"), User: rapid.SampledFrom([]string{"", "u"}).Draw(t, "user"),
			}
			if typo := rapid.SampledFrom([]string{"", "", "godfahter", "alein", "hea", "zzz", "runni", "darknight", "?", "heat wa", "god m", "darkni"}).Draw(t, "typo"); typo != "" {
				r.Text = strings.TrimSpace(r.Text + " " + typo)
			}
			r.SetInput(r.Text)
			if rapid.IntRange(0, 3).Draw(t, "vector") == 0 {
				r.Vector = vector()
			}
			var err error
			if r.Filter, err = filter.Parse(rapid.SampledFrom([]string{"", "", "genre:Crime|War", "-genre:War", "year:1953.."}).Draw(t, "filter")); err != nil {
				t.Fatal(err)
			}
			if rapid.Bool().Draw(t, "facets") {
				r.Facets = []string{"genre", "year"}
			}
			if rapid.IntRange(0, 3).Draw(t, "diverse") == 0 {
				r.Diversity = query.Diversity{Attribute: "year", Most: 1}
			}
			want, err := querytest.Search(whole, r)
			if err != nil {
				t.Fatal(err)
			}
			got := searchShards(newScatter(x.p, c, read), r)
			if got, want := shown(t, got), shown(t, want); got != want {
				t.Fatalf("search for %q of %+v over %d shards finds\n%s\nwant\n%s", r.Text, r, len(parts), got, want)
			}
			like := FeedRequest{Like: []string{"m1", "m2"}[:rapid.IntRange(1, 2).Draw(t, "like")], Limit: max(r.Limit, 1), User: r.User, Filter: r.Filter, Diversity: r.Diversity}
			like.Without = []string{"m3", "m2", "m0"}[:rapid.IntRange(0, 3).Draw(t, "exclude")]
			feed, err := querytest.Feed(whole, query.FeedRequest{
				Collection: "whole", Now: noon, Like: like.Like, Limit: like.Limit, User: r.User, Filter: r.Filter, Diversity: r.Diversity, Without: like.Without,
			})
			similar, failed := feedShards(newScatter(x.p, c, read), c, like)
			hits := similar.Items
			if (failed == nil) != (err == nil) || len(hits) != len(feed.Items) {
				t.Fatalf("%d items are like %v, %v; want %d, %v", len(hits), like.Like, failed, len(feed.Items), err)
			}
			for i, h := range hits {
				if want := feed.Items[i]; h.ID != want.ID || h.Score != want.Score {
					t.Fatalf("item %d like %v is %s with score %v, want %s with %v", i, like.Like, h.ID, h.Score, want.ID, want.Score)
				}
			}
		}
	})
}

// shown returns what users see of a result.
func shown(t *rapid.T, r query.SearchResult) string {
	for i := range r.Hits {
		r.Hits[i].Created, r.Hits[i].Full, r.Hits[i].Leads = 0, false, false
	}
	for i := range r.Corrections {
		r.Corrections[i].Since = nil
	}
	r.Full = false
	b, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// stored is a replica of which only the state is read.
type stored struct {
	Replica
	store  *state.Store
	status replica.Status
}

func (s stored) Status() replica.Status { return s.status }

func (s stored) View() *state.View { return s.store.NewView() }

// paced are copies that are too far behind, or lost.
type paced struct {
	Copies
	refused map[int]shard.Pace
}

func (p paced) Refused() map[int]shard.Pace { return p.refused }

func (paced) Holders(shard.Placement, int) []copies.Holder { return nil }

// A shard that takes no writes refuses its own alone: not those of other shards, or of replicated collections.
func TestAdmit_RefusesWritesToASlowShard(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, 2)
		defer x.close()
		x.write(func(c string) command.Record {
			return command.Collection{Name: c, Schema: entity.DefaultCollection().Schema, Sharded: c == "parts"}
		})
		id := fmt.Sprint("i", rapid.IntRange(0, 99).Draw(t, "id"))
		own := x.p.Of(shard.SlotOf("parts", id))
		admit := func(collection string, refused map[int]shard.Pace) string {
			s := &Shards{ShardOptions: ShardOptions{Copies: paced{refused: refused}}}
			s.data = &Data{Shards: s, metrics: newMetrics(nil, nil), opts: Options{Member: viewer{}, Replica: func() (Replica, error) { return stored{store: x.store}, nil }}}
			err := s.admit(stored{store: x.store}, command.EncodeWrite(command.Write{Records: []command.Record{
				command.Signal{Collection: "whole", Item: id, Type: "view", Milli: 1000}, command.Item{Collection: collection, ID: id, Attrs: []byte("{}")},
			}}))
			if err == nil {
				return ""
			}
			return string(api.ProblemOf(err).Code)
		}
		for _, tc := range []struct {
			collection string
			refused    map[int]shard.Pace
			want       api.Code
		}{
			{"parts", nil, ""},
			{"parts", map[int]shard.Pace{own: shard.Behind}, api.CodeShardBehind},
			{"parts", map[int]shard.Pace{own: shard.Lost}, api.CodeShardUnavailable},
			{"parts", map[int]shard.Pace{3 - own: shard.Behind}, ""},
			{"whole", map[int]shard.Pace{1: shard.Behind, 2: shard.Behind}, ""},
		} {
			if got := admit(tc.collection, tc.refused); got != string(tc.want) {
				t.Fatalf("a write to %s with %v: %q, want %q", tc.collection, tc.refused, got, tc.want)
			}
		}
	})
}

// A shard whose holders are full refuses its own writes alone, and none that only deletes.
func TestAdmit_RefusesWritesToAShardOnFullDisks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, 2)
		defer x.close()
		x.write(func(c string) command.Record {
			return command.Collection{Name: c, Schema: entity.DefaultCollection().Schema, Sharded: c == "parts"}
		})
		id := fmt.Sprint("i", rapid.IntRange(0, 99).Draw(t, "id"))
		r := stored{store: x.store, status: replica.Status{Rooms: map[ident.MemberID]space.Room{}}}
		for _, holder := range x.p.Members(x.p.Of(shard.SlotOf("parts", id))) {
			r.status.Progress = append(r.status.Progress, consensus.Progress{ID: holder, Active: true, Full: true})
			r.status.Rooms[holder] = space.Room{Full: &space.FullError{FreeBytes: 1, NeedBytes: 2}}
		}
		s := &Shards{ShardOptions: ShardOptions{Copies: paced{}}, data: &Data{opts: Options{Member: viewer{}}}}
		admit := func(record command.Record) error {
			return s.admit(r, command.EncodeWrite(command.Write{Records: []command.Record{record}}))
		}
		if err := admit(command.Item{Collection: "parts", ID: id, Attrs: []byte("{}")}); err == nil || api.ProblemOf(err).Code != api.CodeDiskFull {
			t.Fatalf("an item of the shard: %v, want %s", err, api.CodeDiskFull)
		}
		for _, record := range []command.Record{command.Item{Collection: "whole", ID: id, Attrs: []byte("{}")}, command.Delete{Collection: "parts", ID: id}} {
			if err := admit(record); err != nil {
				t.Fatalf("%+v: %v", record, err)
			}
		}
	})
}
