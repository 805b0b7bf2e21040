package data

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
	"github.com/tidaldb/tidal/daemon/model/rules"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// setRules replaces the rules of both collections.
func (m *market) setRules(all map[string]api.Rule) {
	m.t.Helper()
	encoded, err := rules.Encode("rules", all)
	if err != nil {
		m.t.Fatal(err)
	}

	m.declare(encoded)
}

// everySearch returns rule with the condition that all searches meet.
func everySearch(rule api.Rule) api.Rule {
	rule.Query, rule.Match = new(""), api.RuleContains
	return rule
}

// campaign is the outcome that a scan expects of one rule.
type campaign struct {
	*market
	rule   api.Rule
	groups map[string]string // by id
}

// plain returns r as it is without rules, but with the rule's exclusions and boosts as parameters.
func (c campaign) plain(r listing) listing {
	r.NoRules = true
	r.Without = slices.Concat(r.Without, c.rule.Hide)
	for _, text := range c.rule.Boost {
		conditions, factor, _ := filter.ParseBoost(text)
		r.Boosts = append(slices.Clip(r.Boosts), query.Boost{Filter: conditions, Factor: factor})
	}
	return r
}

func (c campaign) groupOf(r listing, id string) string {
	if r.Distinct == "" {
		return id
	}
	return c.groups[id]
}

// pins returns the rule's pins that r may show, by position.
func (c campaign) pins(r listing) (shown []api.Pin) {
	if len(r.Sort) > 0 || r.like != nil || r.again {
		return nil
	}

	conditions := r.Filter
	if r.Read.Scope != nil {
		conditions = slices.Concat(conditions, r.Read.Scope.Items)
	}
	for _, pin := range slices.SortedFunc(slices.Values(c.rule.Pin), func(a, b api.Pin) int { return cmp.Compare(a.Position, b.Position) }) {
		attrs, exists := c.attrs[pin.ID]
		isAllowed := exists && conditions.Matches(pin.ID, attrs) && !slices.Contains(r.Without, pin.ID)
		isRepeated := slices.ContainsFunc(shown, func(other api.Pin) bool { return c.groupOf(r, other.ID) == c.groupOf(r, pin.ID) })
		if isAllowed && !isRepeated {
			shown = append(shown, pin)
		}
	}
	return shown
}

// list returns the full ranking with the pins inserted and the hidden items removed.
func (c campaign) list(r listing) []string {
	plain, _ := c.whole(c.plain(r))
	pins := c.pins(r)

	ids := slices.DeleteFunc(resultIDs(plain), func(id string) bool {
		return slices.ContainsFunc(pins, func(pin api.Pin) bool { return c.groupOf(r, pin.ID) == c.groupOf(r, id) })
	})
	for _, pin := range pins {
		ids = slices.Insert(ids, min(pin.Position-1, len(ids)), pin.ID)
	}
	return ids
}

// counted returns the items that the counts of r describe: its matches and its pins. partial is the number of other results.
func (c campaign) counted(r listing) (ids []string, partial int) {
	all := c.plain(r).SearchRequest
	all.SearchRequest = all.Plain()
	all.Selectable, all.Limit = false, len(c.attrs)
	found := c.search(all)

	isCounted := map[string]bool{}
	for _, x := range found.Results[:*found.Matches] {
		isCounted[x.ID] = true
	}
	for _, pin := range c.pins(r) {
		isCounted[pin.ID] = true
	}
	for _, x := range found.Results {
		if !isCounted[x.ID] && found.PartialMatches > 0 {
			partial++
		}
	}
	return slices.Sorted(maps.Keys(isCounted)), partial
}

// checkCounts compares the counts, facets and bounds of r with a scan.
func (c campaign) checkCounts(r listing) {
	c.t.Helper()
	got := c.search(r.SearchRequest)
	ids, partial := c.counted(r)

	groups := map[string]bool{}
	for _, id := range ids {
		groups[c.groups[id]] = true
	}
	hasOtherGroups := r.Distinct != "" && *got.Groups != len(groups)
	if *got.Matches != len(ids) || len(r.Sort) == 0 && got.PartialMatches != partial || hasOtherGroups {
		c.t.Fatalf("%+v with %+v counts %d matches and %d partial ones in %v groups, want %d and %d in %d",
			r, c.rule, *got.Matches, got.PartialMatches, got.Groups, len(ids), partial, len(groups))
	}

	for _, attribute := range r.Facets {
		scanned := r
		if r.Selectable {
			scanned.Filter, _ = r.Filter.WithoutChoices(attribute)
		}
		if want := c.facet(scanned, attribute); !maps.Equal(got.Facets[attribute], want) {
			c.t.Fatalf("%+v with %+v counts %s as\n%v, want\n%v", r, c.rule, attribute, got.Facets[attribute], want)
		}
	}

	var want query.SearchResult
	for _, id := range ids {
		for raw := range filter.Values(c.attrs[id], "lat") {
			n, _ := value.Number(raw)
			want.Widen("lat", api.Bounds{Min: n, Max: n})
		}
	}
	if !maps.Equal(got.Bounds, want.Bounds) {
		c.t.Fatalf("%+v with %+v has the bounds %v, want %v", r, c.rule, got.Bounds, want.Bounds)
	}
}

func (c campaign) facet(r listing, attribute string) map[string]int {
	ids, _ := c.counted(r)
	f, isCounted := query.Facet{}, map[[2]string]bool{}
	for _, id := range ids {
		unit := id
		if r.FacetsCountGroups {
			unit = c.groupOf(r, id)
		}
		for raw := range filter.Values(c.attrs[id], attribute) {
			v, _, _ := entity.Value(raw)
			if pair := [2]string{string(v), unit}; !isCounted[pair] {
				isCounted[pair] = true
				f.Values = append(f.Values, query.FacetValue{Value: string(v), Count: 1})
			}
		}
	}
	f.Sum()
	f.Cut(r.FacetLimit)

	counts := map[string]int{}
	for _, v := range f.Values {
		counts[v.Value] = v.Count
	}
	return counts
}

// drawRule returns a rule without conditions. Its items may be deleted, and its positions may be beyond the end of a list.
func drawRule(random *rand.Rand, items int) (rule api.Rule) {
	ids, positions := random.Perm(items), random.Perm(drawn(random, 12, 40, items))
	for i := range 1 + random.IntN(12) {
		rule.Pin = append(rule.Pin, api.Pin{ID: fmt.Sprint("p", ids[i]), Position: positions[i] + 1})
	}
	for _, n := range ids[20 : 20+random.IntN(30)] {
		rule.Hide = append(rule.Hide, fmt.Sprint("p", n))
	}
	rule.Boost = drawn(random, nil, nil, []string{"brand:1^3"})
	return rule
}

func TestRules_PagesAreTheRankingWithThePinsInsertedAndTheHiddenItemsRemoved(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 200
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(25, 26))
	c := campaign{market: m, groups: m.stockVariants(random, items)}

	for range 400 {
		r := m.drawListing(random)
		r.Collection = drawn(random, bothCollections...)
		r.Distinct = drawn[query.Distinct](random, "", "product")
		r.Boosts = r.Boosts[:min(len(r.Boosts), 2)]
		r.Without = drawn(random, nil, []string{"p1", "p2", "p4", "p5"})
		r.OnlyMatches = random.IntN(3) == 0
		if !r.isFeed {
			r.SetInput(drawn(random, r.Text, r.Text, "red tall desk oak", "zebra", "lamp -oak"))
		}

		c.rule = drawRule(random, items)
		if r.Vector != nil && r.HasWords() { // Boosts make the candidates of a hybrid search depend on the limit.
			r.Boosts, c.rule.Boost, r.Personal = nil, nil, false
		}
		if r.isFeed {
			c.rule.Filter = "price<90"
			r.Filter = slices.Concat(r.Filter, m.filter(c.rule.Filter))
			m.setRules(map[string]api.Rule{"sale": c.rule})
		} else {
			m.setRules(map[string]api.Rule{"sale": everySearch(c.rule)})
		}

		want := c.list(r)
		r.Limit = drawn(random, 1, 3, 7, 20)
		if random.IntN(2) == 0 && len(want) > 0 {
			r.Page.Offset = drawn(random, min(5, len(want)-1), random.IntN(len(want)), max(len(want)-2, 0))
			want = want[r.Page.Offset:]
		}
		pages := min((len(want)+r.Limit-1)/r.Limit+1, 15)
		got, lastCounts := m.pages(r, pages)
		if _, firstCounts := m.pages(r, 1); firstCounts != lastCounts {
			t.Fatalf("%+v with %+v counts %s on its first page, and %s on its last", r, c.rule, firstCounts, lastCounts)
		}
		want = want[:min(len(want), pages*r.Limit)]
		if !slices.Equal(resultIDs(got), want) {
			t.Fatalf("%+v with %+v lists\n%v, want\n%v", r, c.rule, resultIDs(got), want)
		}

		if !r.isFeed {
			r.Page = Page{}
			r.Limit = drawn(random, 0, 5)
			r.Facets, r.Bounds = []string{"brand", "stock"}, []string{"lat"}
			r.FacetLimit = drawn(random, 3, 100)
			r.FacetsCountGroups = random.IntN(2) == 0
			r.Selectable = random.IntN(2) == 0
			c.checkCounts(r)
		}
	}
}

// newShelf returns a market with the lamps l0 to l9, in that order, and a chair.
func newShelf(t *testing.T) *market {
	m := newMarket(t, ident.Eager)
	for i := range 10 {
		id := fmt.Sprint("l", i)
		views := viewOf("", id, 0)
		views.Milli *= uint64(100 - 10*i)
		m.write(itemOf(id, map[string]any{"title": "lamp", "kind": "light", "shade": i % 2}), views)
	}
	m.write(itemOf("chair", map[string]any{"title": "chair", "kind": "light", "shade": 0}))
	return m
}

func TestRules_ChangeBetweenPagesWithoutRepeatingOrLosingAnItem(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		first, then []api.Pin
		want        string
	}{
		"a rule ends":                 {[]api.Pin{{ID: "l8", Position: 1}, {ID: "l9", Position: 5}}, nil, "[l8 l0 l1 l2 l3 l4 l5 l6 l7 l9]"},
		"a rule begins":               {nil, []api.Pin{{ID: "l8", Position: 1}, {ID: "l1", Position: 6}}, "[l0 l1 l2 l8 l3 l4 l5 l6 l7 l9]"},
		"a pin moves to a later page": {[]api.Pin{{ID: "l8", Position: 2}}, []api.Pin{{ID: "l8", Position: 7}}, "[l0 l8 l1 l2 l3 l4 l5 l6 l7 l9]"},
	} {
		m := newShelf(t)
		pin := func(pins []api.Pin) {
			m.setRules(map[string]api.Rule{"sale": {Query: new("lamp"), Pin: pins, Hide: []string{"chair"}}})
		}
		for _, c := range bothCollections {
			r := listing{}
			r.Collection, r.Text, r.Limit = c, "lamp", 3

			pin(tc.first)
			first, next, _, err := m.read(r)
			if err != nil {
				t.Fatal(err)
			}
			pin(tc.then)
			r.Page.Next = next
			rest, _ := m.pages(r, 9)
			if got := fmt.Sprint(resultIDs(append(first, rest...))); got != tc.want {
				t.Errorf("%s in %s: %s, want %s", name, c, got, tc.want)
			}
		}
	}
}

func TestRules_PinnedResultsAreMarkedAndPresentedLikeOthers(t *testing.T) {
	t.Parallel()
	m := newShelf(t)
	m.setRules(map[string]api.Rule{"sale": {Query: new("Lamps"), Pin: []api.Pin{{ID: "chair", Position: 1}, {ID: "l9", Position: 2}}}})

	for _, c := range bothCollections {
		r := SearchRequest{Page: Page{Fields: []string{"title"}}}
		r.Collection, r.Text, r.Limit, r.Explain, r.AllWords = c, "lamp", 3, true, true
		r.Highlight = []string{"title"}
		r.Snippets = []query.SnippetRequest{{Attribute: "title", Words: 3}}

		page := m.search(r)
		var got []string
		for _, x := range page.Results {
			got = append(got, fmt.Sprint(string(x.Attrs), x.Explanation.PinExplanation, len(x.Highlights), x.Snippets["title"].Text, x.Partial, x.Score > 0))
		}
		want := []string{
			`{"title":"chair"}{true sale} 0chairfalse false`, `{"title":"lamp"}{true sale} 1lampfalse true`, `{"title":"lamp"}{false } 1lampfalse true`,
		}
		if !slices.Equal(got, want) || !slices.Equal(page.Rules, []string{"sale"}) || page.Relaxed || *page.Matches != 11 {
			t.Errorf("%s: %q of %d with the rules %v and relaxed %t, want %q", c, got, *page.Matches, page.Rules, page.Relaxed, want)
		}
	}
}

func TestRules_NeverPinWhatTheUserHides(t *testing.T) {
	t.Parallel()
	m := newShelf(t)
	m.x.write(func(c string) command.Record {
		return command.HardNeg{Collection: c, User: "ann", Item: "chair", Hide: true}
	})
	m.setRules(map[string]api.Rule{"sale": {Filter: "kind:light", Pin: []api.Pin{{ID: "chair", Position: 1}, {ID: "l9", Position: 2}}}})

	for _, c := range bothCollections {
		for user, want := range map[string]string{"ann": "[l0 l9]", "bob": "[chair l9]"} {
			for _, isFeed := range []bool{false, true} {
				r := listing{isFeed: isFeed}
				r.Collection, r.User, r.Filter, r.Limit = c, user, m.filter("kind:light"), 2
				if got, _ := m.pages(r, 1); fmt.Sprint(resultIDs(got)) != want {
					t.Errorf("%+v lists %v, want %s", r, resultIDs(got), want)
				}
			}
		}
	}
}

func TestRules_PinsDoNotCountTowardsDiversity(t *testing.T) {
	t.Parallel()
	m := newShelf(t)
	m.setRules(map[string]api.Rule{"sale": {Query: new("lamp"), Pin: []api.Pin{{ID: "chair", Position: 1}, {ID: "l2", Position: 5}}}})

	for _, c := range bothCollections {
		r := listing{}
		r.Collection, r.Text, r.Limit = c, "lamp", 4
		r.Diversity = query.Diversity{Attribute: "shade", Most: 1}
		got, _ := m.pages(r, 20)
		if want := "[chair l0 l1 l3 l2 l4 l5 l6 l7 l8 l9]"; fmt.Sprint(resultIDs(got)) != want {
			t.Errorf("%s lists %v, want %s", c, resultIDs(got), want)
		}
	}
}

func TestRules_PreviewChangesOneSearch(t *testing.T) {
	t.Parallel()
	m := newShelf(t)
	tomorrow := time.UnixMilli(noon).Add(24 * time.Hour)
	saved := api.Rule{Query: new("lamp"), Hide: []string{"l0"}}
	scheduled := api.Rule{Query: new("lamp"), From: tomorrow, Pin: []api.Pin{{ID: "chair", Position: 1}}}
	m.setRules(map[string]api.Rule{"saved": saved})

	for _, tc := range []struct {
		preview *api.RulePreview
		want    string
	}{
		{&api.RulePreview{Rules: map[string]*api.Rule{"scheduled": &scheduled}}, "[l1 l2]"},
		{&api.RulePreview{Rules: map[string]*api.Rule{"scheduled": &scheduled}, At: tomorrow}, "[chair l1]"},
		{&api.RulePreview{Rules: map[string]*api.Rule{"saved": nil}}, "[l0 l1]"},
		{nil, "[l1 l2]"},
	} {
		r := listing{}
		r.Collection, r.Text, r.Limit, r.Preview = "parts", "lamp", 2, tc.preview
		if got, _ := m.pages(r, 1); fmt.Sprint(resultIDs(got)) != tc.want {
			t.Errorf("with %+v: %v, want %s", tc.preview, resultIDs(got), tc.want)
		}
	}
}

func TestRules_ReportTheBoostsThatDoNotFit(t *testing.T) {
	t.Parallel()
	m := newShelf(t)
	m.setRules(map[string]api.Rule{"sale": {Query: new("lamp"), Boost: []string{"id:l9^100", "id:l8^100"}}})

	r := SearchRequest{}
	r.Collection, r.Text, r.Limit = "whole", "lamp", 2
	r.Boosts = slices.Repeat([]query.Boost{{Filter: m.filter("kind:light"), Factor: 1}}, api.MaxBoosts-1)
	page := m.search(r)
	if page.Results[0].ID != "l9" || page.Results[1].ID != "l0" || !slices.Equal(page.Truncated, []string{api.TruncatedRules}) {
		t.Errorf("the results are %+v, truncated %v", page.Results, page.Truncated)
	}
}
