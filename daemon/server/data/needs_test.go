package data

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
	"github.com/tidaldb/tidal/testenv"
)

// newTenantMarket has jobs of two tenants. Only the last job of each tenant has an attribute of its own, so most shards and pages lack it.
func newTenantMarket(t *testing.T) *market {
	m := newMarket(t, ident.Eager)
	var records []command.Record
	for i := range 30 {
		attrs := map[string]any{
			"title": "data engineer", "tenant": []string{"a", "b"}[i%2], "salary": 40_000 + 1000*i, "remote": i%3 == 0, "fee": "$19",
			"posted": fmt.Sprintf("2026-01-%02dT09:00:00Z", i+1), "seen": 1_767_000_000 + i, "offices": []any{map[string]any{"floor": i}},
		}
		switch i {
		case 28:
			attrs["urgent"] = true
		case 29:
			attrs["secret"] = 1
			attrs["salary"] = "on request"
		}
		records = append(records, itemOf(fmt.Sprintf("j%02d", i), attrs))
	}
	m.write(records...)
	return m
}

// ignoredBy returns the field ignored of a search or a feed, joined by spaces.
func (m *market) ignoredBy(r listing) string {
	m.t.Helper()
	ctx, budget := m.entry.Open(context.Background())
	defer budget.Close()

	if r.isFeed {
		feed, _, err := m.entry.Feed(ctx, FeedRequest{
			Collection: r.Collection, Limit: r.Limit, Like: r.like, Filter: r.Filter, Read: r.Read, Sort: r.Sort, Boosts: r.Boosts,
		})
		if err != nil {
			m.t.Fatal(err)
		}
		return strings.Join(feed.Ignored, " ")
	}

	found, _, err := m.entry.Search(ctx, r.SearchRequest)
	if err != nil {
		m.t.Fatal(err)
	}
	return strings.Join(found.Ignored, " ")
}

// checkUnmet checks the attributes that are named for some conditions, as a filter and as a boost, in each kind of list.
func (m *market) checkUnmet(scope *Scope, conditions string, attributes ...string) {
	m.t.Helper()
	namesIn := func(parameter string) string {
		var names []string
		for _, attribute := range attributes {
			names = append(names, parameter+"."+attribute)
		}
		return strings.Join(names, " ")
	}
	search := func(r query.SearchRequest) SearchRequest { return SearchRequest{SearchRequest: r} }

	f := m.filter(conditions)
	boosts := []query.Boost{{Filter: f, Factor: 0.5}}
	for name, r := range map[string]listing{
		"search":         {SearchRequest: search(query.SearchRequest{Limit: 2, Filter: f})},
		"count":          {SearchRequest: search(query.SearchRequest{Filter: f})},
		"feed":           {SearchRequest: search(query.SearchRequest{Limit: 2, Filter: f}), isFeed: true},
		"sorted feed":    {SearchRequest: search(query.SearchRequest{Limit: 2, Filter: f, Sort: query.Sort{query.Newest}}), isFeed: true},
		"boosted search": {SearchRequest: search(query.SearchRequest{Limit: 2, Boosts: boosts, Text: "engineer"})},
		"boosted feed":   {SearchRequest: search(query.SearchRequest{Limit: 2, Boosts: boosts}), isFeed: true},
	} {
		want := namesIn("filter")
		if r.Boosts != nil {
			want = namesIn("boost")
		}
		r.Read.Scope = scope
		for _, r.Collection = range bothCollections {
			if got := m.ignoredBy(r); got != want {
				m.t.Errorf("a %s of %s with %s ignores %q, want %q", name, r.Collection, conditions, got, want)
			}
		}
	}
}

func TestIgnored_NamesConditionsOfTheWrongNameOrKind(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newTenantMarket(t)
	for conditions, want := range map[string]string{
		"salry>50000":                       "salry",
		"-salry:1, salry:*, remote:true":    "salry",
		"offices:*":                         "offices",
		"offices{flor:1, floor:high}":       "offices.floor offices.flor",
		"remote:true OR remot:true":         "remot",
		"seen>50k":                          "seen",
		"seen>2026-01-01":                   "seen",
		"posted>1767000000":                 "posted", // Every item satisfies it.
		"posted<1767000000":                 "posted",
		"remote:yes, fee<20":                "fee remote",
		"salary>900000, tenant:c":           "",
		"salary>50k":                        "", // One salary is a text.
		"posted:2020..2022, id:none":        "",
		"-urgent:true, posted>=2026-01-05":  "",
		"urgent:false, offices{floor:1..2}": "",
	} {
		m.checkUnmet(nil, conditions, strings.Fields(want)...)
	}
}

func TestIgnored_NamesFacetsAndBoundsWithoutValues(t *testing.T) {
	t.Parallel()
	m := newTenantMarket(t)
	var r listing
	r.Filter, r.Selectable = m.filter("tenant:none"), true
	r.Facets = []string{"tenant", "urgent", "tennant"}
	r.Bounds = []string{"salary", "secret", "title"}
	for _, r.Collection = range bothCollections {
		if got, want := m.ignoredBy(r), "bounds.title facets.tennant"; got != want {
			t.Errorf("%s ignores %q, want %q", r.Collection, got, want)
		}
	}
}

func TestIgnored_DependsOnlyOnWhatATokenSees(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m := newTenantMarket(t)
	tenant := m.scope("tenant:a, -withdrawn:true")
	m.checkUnmet(tenant, "urgent:false")
	m.checkUnmet(tenant, "secret:1, absent:1", "absent", "secret")
	m.checkUnmet(tenant, "-secret:1", "secret")
	m.checkUnmet(tenant, "salary>50k", "salary")
	m.checkUnmet(m.scope("tenant:none"), "secret:1, absent:1")

	r := listing{isFeed: true, like: []string{"j00"}}
	r.Limit, r.Read.Scope, r.Filter = 2, tenant, m.filter("secret:1")
	for _, r.Collection = range bothCollections {
		if got := m.ignoredBy(r); got != "filter.secret" {
			t.Errorf("similar items of %s ignore %q", r.Collection, got)
		}
	}
}

func TestIgnored_FollowsTheItems(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	m.checkUnmet(nil, "size:2")

	// Two of the shards have never had an item.
	m.write(itemOf("a", map[string]any{"title": "lamp"}))
	m.checkUnmet(nil, "size:2", "size")

	// No index has this item yet.
	var w command.Write
	for _, c := range bothCollections {
		w.Records = append(w.Records, command.Item{Collection: c, ID: "b", Attrs: []byte(`{"size":1}`)})
	}
	m.x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(m.x.next), [][]byte{command.EncodeWrite(w)}))
	m.checkUnmet(nil, "size:2")

	m.write(command.Delete{ID: "b"})
	m.checkUnmet(nil, "size:2", "size")

	m.write(command.Delete{ID: "a"})
	m.checkUnmet(nil, "size:2")
}

// editedHolder passes the queries of shards to a pair, counts them, and edits the parts that it returns.
type editedHolder struct {
	*pair
	queries atomic.Int32
	edit    func(*ShardPart)
}

func (h *editedHolder) Do(ctx context.Context, address string, r *proxy.Request) (*proxy.Response, error) {
	h.queries.Add(1)
	response, err := h.pair.Do(ctx, address, r)
	if err != nil {
		return nil, err
	}

	var parts []ShardPart
	if err := json.Unmarshal(response.Body, &parts); err != nil {
		return nil, err
	}
	for i := range parts {
		h.edit(&parts[i])
	}
	response.Body, err = json.Marshal(parts)
	return response, err
}

func TestIgnored_NeedsEveryShardAndNoFurtherRound(t *testing.T) {
	t.Parallel()
	m := newTenantMarket(t)
	r := listing{isFeed: true}
	r.Collection, r.Limit, r.Filter = "parts", 2, m.filter("-absent:1")

	holder := &editedHolder{pair: m.pair, edit: func(*ShardPart) {}}
	m.entry.Shards.Remote = holder
	if got := m.ignoredBy(r); got != "filter.absent" || holder.queries.Load() != 1 {
		t.Errorf("the feed ignores %q after %d queries", got, holder.queries.Load())
	}

	for name, edit := range map[string]func(*ShardPart){
		"that has no survey": func(p *ShardPart) { p.Survey = nil },
		"that fails":         func(p *ShardPart) { *p = ShardPart{Shard: p.Shard, Failed: "down"} },
		"that is behind":     func(p *ShardPart) { p.Applied = 1 },
	} {
		m.entry.Shards.Remote = &editedHolder{pair: m.pair, edit: func(p *ShardPart) {
			if p.Shard == 2 {
				edit(p)
			}
		}}
		if got := m.ignoredBy(r); got != "" {
			t.Errorf("with a shard %s, the feed ignores %q", name, got)
		}
	}
}
