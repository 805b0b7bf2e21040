package data

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
	"github.com/tidaldb/tidal/testenv"
)

// stepClock is a deadline that is measured in the steps of turns, on all members.
type stepClock struct {
	left      atomic.Int64
	expire    func()
	allocated atomic.Uint64 // by the process, when the deadline passed
}

// stepping is a context whose Err advances a stepClock.
type stepping struct {
	context.Context
	clock *stepClock
}

func (s stepping) Err() error {
	if s.clock.left.Add(-1) == 0 {
		s.clock.allocated.Store(allocated())
		s.clock.expire()
	}
	return s.Context.Err()
}

func allocated() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc
}

// pair is two members with the stores of twins. The first receives requests, and the second holds the shards.
type pair struct {
	noCopies
	x             *twins
	entry, holder *Data
	clock         *stepClock
}

type pairMember struct {
	Member
	name string
}

func (m pairMember) Status() member.Status      { return member.Status{Name: m.name} }
func (pairMember) Outbox() (*outbox.Box, error) { return nil, errors.New("no outbox") }
func (pairMember) Roster() membership.Roster {
	return membership.Roster{Members: []membership.Member{{ID: 1, Name: "holder"}}}
}

type pairReplica struct {
	Replica
	store *state.Store
}

func (r pairReplica) View() *state.View    { return r.store.NewView() }
func (pairReplica) Status() replica.Status { return replica.Status{} }

func (p *pair) Read(_ context.Context, number int, _, _ uint64, from func(*state.View) error) error {
	view := p.x.copies[number-1].NewView()
	return errors.Join(from(view), view.Close())
}

func (p *pair) Do(ctx context.Context, _ string, r *proxy.Request) (*proxy.Response, error) {
	var q ShardQuery
	if err := json.Unmarshal(r.Body, &q); err != nil {
		return nil, err
	}
	ctx, b := p.holder.Open(stepping{ctx, p.clock})
	defer b.Close()
	parts := p.holder.Shards.Read(ctx, q)
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	body, err := json.Marshal(parts)
	return &proxy.Response{Status: http.StatusOK, Body: body}, err
}

const pairItems = 300

func pairOf(x *twins) *pair {
	p := &pair{x: x, clock: &stepClock{}}
	open := func(name string) *Data {
		return New(Options{
			Member: pairMember{name: name}, Replica: func() (Replica, error) { return pairReplica{store: x.store}, nil },
			Shards: ShardOptions{Deadline: time.Hour, Copies: p, Remote: p}, Now: func() time.Time { return time.UnixMilli(noon) },
		})
	}
	p.entry, p.holder = open("entry"), open("holder")
	return p
}

func newPair(t *testing.T) *pair {
	p := pairOf(newTwins(t, 3))
	x := p.x
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(ident.CapSearch | ident.CapFinding | ident.CapCatalog))
	x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: entity.DefaultCollection().Schema, Sharded: c == "parts"}
	})
	for i := range pairItems {
		id := fmt.Sprint("i", i)
		attrs := fmt.Appendf(nil, `{"body":%q,"brand":"b%d","price":%d,"title":"oak chair word%dx"}`, strings.Repeat("oak table ", 400), i%7, i, i)
		x.write(func(c string) command.Record { return command.Item{Collection: c, ID: id, Attrs: attrs} })
		x.write(func(c string) command.Record {
			return command.Embedding{Collection: c, Item: id, Vector: floats(float32(i), 9, 1)}
		})
		x.write(func(c string) command.Record {
			return command.Signal{Collection: c, Item: id, User: fmt.Sprint("u", i%9), Type: "view", Milli: 1000}
		})
	}
	x.index()
	return p
}

// drawRead returns a search, a feed or a list, each part of which is absent, small or at its limit. The function returns the bytes
// of the attributes in the response.
func drawRead(t *rapid.T, d *Data) func(context.Context) (int, error) {
	count := func(name string, limit int) int { return rapid.SampledFrom([]int{0, 0, 1, limit}).Draw(t, name) }
	flag := func(name string) bool { return rapid.Bool().Draw(t, name) }
	invented := rapid.IntRange(0, 1<<20).Draw(t, "invented")
	names := func(name string, limit int, known ...string) []string {
		all := make([]string, count(name, limit))
		for i := range all {
			all[i] = fmt.Sprintf("%s%0*d", name, api.MaxIDBytes-len(name), invented+i)
		}
		copy(all, known)
		return all
	}
	conditions := names("filter", filter.MaxConditions)
	for i, name := range conditions {
		conditions[i] = rapid.SampledFrom([]string{
			"-" + strings.Repeat(name, 4) + ":1..", "price:" + strings.Repeat("0.5..0.6|", 255) + "1..", "brand:" + strings.Repeat("x|", 1000) + "b1|b2",
			"id:i..", "-" + name + ":*",
		}).Draw(t, "condition")
	}
	selection, err := filter.Parse(strings.Join(conditions, ","))
	if err != nil {
		t.Fatal(err)
	}
	collection := rapid.SampledFrom([]string{"whole", "parts"}).Draw(t, "collection")
	limit, user := rapid.SampledFrom([]int{20, api.MaxFeedLimit}).Draw(t, "limit"), rapid.SampledFrom([]string{"", "u1"}).Draw(t, "user")
	page, without := Page{Offset: count("offset", api.MaxOffset)}, names("exclude", api.MaxExclude)
	if fields := names("fields", api.MaxFields, "body"); len(fields) > 0 {
		page.Fields = fields
	}
	var sort query.Sort
	var diversity query.Diversity
	var vector []byte
	var like []string
	switch rapid.SampledFrom([]string{"score", "score", "sort", "new", "trending", "diverse", "similar"}).Draw(t, "order") {
	case "sort":
		for _, name := range names("sort", api.MaxSortKeys, "price") {
			sort = append(sort, query.SortKey{Attribute: name})
		}
	case "new":
		sort = query.Sort{query.Newest}
	case "trending":
		sort = query.Sort{query.Trending}
	case "diverse":
		diversity, page.Offset = query.Diversity{Attribute: "brand", Most: 30}, 0
	case "similar":
		vector, page.Offset = floats(1, 2, 3), 0
		for i := range count("like", api.MaxLike) {
			like = append(like, fmt.Sprint("i", i))
		}
	}
	switch rapid.SampledFrom([]string{"search", "search", "search", "feed", "list"}).Draw(t, "route") {
	case "feed":
		r := FeedRequest{Collection: collection, Limit: limit, User: user, Diversity: diversity, Like: like, Filter: selection, Explain: flag("explain"), Sort: sort, Without: without, Page: page}
		return func(ctx context.Context) (n int, _ error) {
			out, _, err := d.Feed(ctx, r)
			for _, item := range out.Results {
				n += len(item.Attrs)
			}
			return n, err
		}
	case "list":
		return func(ctx context.Context) (int, error) { // The encoding of a list is charged, not its items.
			_, _, err := d.Items(ctx, ListRequest{Collection: collection, Selection: Selection{Filter: selection}, Limit: limit, Page: Page{Fields: page.Fields}})
			return 0, err
		}
	}
	texts := []string{"", "oak", `"oak table" -lamp`, "oak " + strings.Repeat("wodr1x ", query.MaxWords-1), "oak " + strings.Repeat("x", api.MaxQueryBytes-4)}
	r := SearchRequest{Page: page, Selectable: flag("selectable"), SearchRequest: query.SearchRequest{
		Collection: collection, Text: texts[rapid.IntRange(0, len(texts)-1).Draw(t, "q")], Vector: vector, Filter: selection, User: user, Limit: limit,
		Diversity: diversity, Sort: sort, Without: without, Explain: flag("explain"), AllWords: flag("all"), NoTypos: flag("exact"),
		Facets: names("facets", api.MaxFacets, "price"), Bounds: names("bounds", api.MaxFacets, "price"), FacetLimit: count("facet_limit", api.MaxFacetLimit),
		Highlight: names("highlight", api.MaxHighlighted, "body"), Depth: count("depth", api.MaxDepth),
	}}
	return func(ctx context.Context) (n int, _ error) {
		out, _, err := d.Search(ctx, r)
		for _, item := range out.Results {
			n += len(item.Attrs)
		}
		return n, err
	}
}

// The test is not parallel, because it counts the allocations of the process.
func TestReads_StayWithinTheirBudget(t *testing.T) {
	testenv.Slow(t)
	const lateSteps, lateBytes, allBytes = 32, 8 << 20, 256 << 20
	p, errLate := newPair(t), errors.New("late")
	rapid.Check(t, func(t *rapid.T) {
		read := drawRead(t, p.entry)
		// run returns how many steps the read has taken.
		run := func(deadline int64) int64 {
			ctx, cancel := context.WithCancelCause(context.Background())
			defer cancel(nil)
			p.clock = &stepClock{expire: func() { cancel(errLate) }}
			p.clock.left.Store(deadline)
			ctx, b := p.entry.Open(stepping{ctx, p.clock})
			before := allocated()
			size, err := read(ctx)
			after, charged, left := allocated(), p.entry.pool.Usage().Bytes, p.clock.left.Load()
			b.Close()
			switch {
			case err != nil && (left > 0 || !errors.Is(err, errLate)):
				t.Fatalf("with %d steps left: %v", left, err)
			case left < -lateSteps:
				t.Fatalf("%d steps after the deadline", -left)
			case left <= 0 && after-p.clock.allocated.Load() > lateBytes:
				t.Fatalf("%d bytes were allocated after the deadline", after-p.clock.allocated.Load())
			case after-before > allBytes:
				t.Fatalf("%d bytes were allocated", after-before)
			case err == nil && charged < size:
				t.Fatalf("the response has %d bytes of attributes, and %d are charged", size, charged)
			case p.entry.pool.Usage() != budget.Usage{} || p.holder.pool.Usage() != budget.Usage{}:
				t.Fatalf("the request has left %+v and %+v", p.entry.pool.Usage(), p.holder.pool.Usage())
			}
			return deadline - left
		}
		run(rapid.Int64Range(1, 4*pairItems).Draw(t, "deadline while the columns are built"))
		steps := run(1 << 40)
		run(1 + steps*rapid.Int64Range(0, 99).Draw(t, "deadline in percent")/100)
	})
}
