package data

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

const trendHalfLife = time.Hour

// story is the model of an item for the test of trends. It keeps every signal.
type story struct {
	title   string // empty: the item does not exist
	year    int
	started int64 // when it got its start, Unix ms; 0: it has none
	signals []storySignal
}

type storySignal struct {
	at     int64
	weight float64
	recent bool // the log used the capability
}

func faded(from, to int64, halfLife time.Duration) float64 {
	return math.Exp2(float64(from-to) / float64(halfLife.Milliseconds()))
}

// at returns the trend and the score by signals of s.
func (s *story) at(now int64) (trend, score float64) {
	recent := 0.0
	for _, x := range s.signals {
		score += x.weight * faded(x.at, now, trendHalfLife)
		if x.recent {
			recent += x.weight * faded(x.at, now, trendHalfLife/8)
		}
	}
	trend = max(0, recent-score/4) / math.Sqrt(score/4+1)
	if s.started != 0 {
		score += 2.5 * faded(s.started, now, trendHalfLife)
	}
	return trend, score
}

// tell writes random items, signals and deletions in one entry at the time now.
func tell(x *twins, random *rand.Rand, all map[string]*story, items int, now int64, finding, start bool) {
	var w command.Write
	for range 3 * items {
		id := fmt.Sprint("s", random.IntN(items))
		if all[id] == nil {
			all[id] = &story{}
		}
		s := all[id]
		var record func(c string) command.Record
		switch kind := random.IntN(20); {
		case kind == 0:
			*s = story{}
			record = func(c string) command.Record { return command.Delete{Collection: c, ID: id} }
		case kind < 8:
			if s.title == "" && start {
				s.started = now
			}
			s.title, s.year = []string{"oak chair", "lamp"}[random.IntN(2)], 2000+random.IntN(4)
			record = func(c string) command.Record {
				return command.Item{Collection: c, ID: id, Attrs: fmt.Appendf(nil, `{"title":%q,"year":%d}`, s.title, s.year)}
			}
		default:
			signal := storySignal{now - random.Int64N(trendHalfLife.Milliseconds()/2), float64(int(1) << random.IntN(8)), finding}
			s.signals = append(s.signals, signal)
			record = func(c string) command.Record {
				return command.Signal{Collection: c, Item: id, Type: "view", Milli: 1000 * uint64(signal.weight), At: signal.at}
			}
		}
		w.Records = append(w.Records, record("whole"), record("parts"))
	}
	x.entry(command.EncodeWrites(ident.MakeStamp(now), [][]byte{command.EncodeWrite(w)}))
	x.index()
}

// The reads between the writes make the columns follow the changes.
func TestTrending_IsThatOfAllSignalsShardedAsReplicated(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		x := newTwinsWithin(t, rapid.IntRange(1, 3).Draw(t, "shards"), rapid.SampledFrom([]int64{0, 0, 1}).Draw(t, "budget"))
		defer x.close()
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		items := rapid.SampledFrom([]int{4, 12, 30, 12, 30, 200}).Draw(t, "items")
		schema := entity.Schema{HalfLife: trendHalfLife, Types: []entity.SignalType{{Name: "view", Milli: 1000}}}
		start := rapid.Bool().Draw(t, "start")
		if start {
			x.entry(command.EncodeFeature(ident.CapFinding))
			schema.NewItemMilli = 2500
		}
		x.write(func(c string) command.Record {
			return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
		})
		all, now := map[string]*story{}, int64(noon+1000)
		tell(x, random, all, items, now, start, start)
		x.entry(command.EncodeFeature(ident.CapFinding))
		for range 2 {
			checkTrends(t, x, all, now)
			now += 1000 + random.Int64N(trendHalfLife.Milliseconds())
			tell(x, random, all, items, now, true, start)
		}
		checkTrends(t, x, all, now)
	})
}

// checkTrends compares a search in the order by trends with the model, and its pages with the whole list.
func checkTrends(t *rapid.T, x *twins, all map[string]*story, now int64) {
	whole, parts, done := x.views()
	defer done()
	c := *x.schemas(whole)["parts"]
	minYear := rapid.SampledFrom([]int{0, 2002}).Draw(t, "year")
	r := query.SearchRequest{
		Collection: "whole", Now: now, Sort: query.Sort{query.Trending}, Explain: true,
		Text: rapid.SampledFrom([]string{"", "chair"}).Draw(t, "text"), Without: rapid.SampledFrom([][]string{nil, {"s1"}}).Draw(t, "exclude"),
	}
	var err error
	if minYear > 0 {
		r.Filter, err = filter.Parse(fmt.Sprintf("year:%d..", minYear))
		if err != nil {
			t.Fatal(err)
		}
	}
	latest, selected := int64(0), map[string]*story{}
	for id, s := range all {
		if s.title == "" {
			continue
		}
		for _, signal := range s.signals {
			if signal.recent {
				latest = max(latest, signal.at)
			}
		}
		if strings.Contains(s.title, r.Text) && s.year >= minYear && !slices.Contains(r.Without, id) {
			selected[id] = s
		}
	}
	latest = cmp.Or(latest, now)
	read := func(sharded bool, p Page, limit int) ([]query.Hit, string) {
		r := r
		var d *scatter
		search := func(r query.SearchRequest) (query.SearchResult, error) { return querytest.Search(whole, r) }
		r.Limit = limit
		if sharded {
			d = newScatter(x.p, c, func(q ShardQuery) map[int]ShardPart { return readAll(t, parts, c, q) })
			search = func(r query.SearchRequest) (query.SearchResult, error) {
				return searchShards(d, r), nil
			}
		}
		found, next, err := (&partSet{shards: d}).searchPage(p, r, search, nil)
		if err != nil {
			t.Fatal(err)
		}
		return found.Hits, next
	}
	hits, _ := read(false, Page{}, len(all))
	if len(hits) != len(selected) {
		t.Fatalf("%d hits, want %d", len(hits), len(selected))
	}
	near := func(got, want float64) bool { return math.Abs(got-want) <= 0.005*(1+want) }
	for i, h := range hits {
		if selected[h.ID] == nil {
			t.Fatalf("item %s is not selected", h.ID)
		}
		trend, score := selected[h.ID].at(latest)
		if !near(h.Score, trend) || h.Trend.Score() != h.Score || !near(c.Score(h.Mass, latest), score) {
			t.Fatalf("item %s has the trend %v from %+v and the score %v, want %v and %v", h.ID, h.Score, h.Trend, c.Score(h.Mass, latest), trend, score)
		}
		if i > 0 && byRating(hit{Hit: hits[i-1]}, hit{Hit: h}) >= 0 {
			t.Fatalf("%+v precedes %+v", hits[i-1], h)
		}
	}
	same := func(a, b query.Hit) bool { return a.ID == b.ID && a.Score == b.Score && *a.Trend == *b.Trend }
	for _, sharded := range []bool{false, true} {
		limit := rapid.IntRange(1, 3).Draw(t, "first")
		if got, _ := read(sharded, Page{}, limit); !slices.EqualFunc(got, hits[:min(limit, len(hits))], same) {
			t.Fatalf("sharded %v: the first %d are %+v, want %+v", sharded, limit, got, hits[:min(limit, len(hits))])
		}
		got := checkPages(t, len(all), func(p Page, limit int) ([]string, string) {
			page, next := read(sharded, p, limit)
			return idsOfPage(t, itemsOf(page), r.Without), next
		})
		if want := idsOfPage(t, itemsOf(hits), r.Without); !slices.Equal(got, want) {
			t.Fatalf("sharded %v: the list is\n%v\nwant\n%v", sharded, got, want)
		}
	}
}
