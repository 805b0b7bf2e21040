package shapes

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
)

const (
	pageSize = 10
	// largePage is a page size that forces a full sort of a run's items.
	largePage  = 1000
	facetLimit = 20
	// longestBound is the length at which a range filter's bound is truncated, to stay within the URL size
	// limit.
	longestBound = 1000
)

// read is a query with its expected results, computed by a brute-force scan.
type read struct {
	kind  string // the operation that its work is charged to
	route string
	query url.Values

	rows   []row          // all matching rows, in the expected order
	facet  map[string]int // nil if no facet is requested
	bounds span
	limit  int // 0 means pageSize
}

// readsOf returns queries of every kind on the attribute at path, with the results that b should return for
// t.
func readsOf(b Build, t table, path string) []read {
	bound := t.middle()
	bound.text = bound.text[:min(len(bound.text), longestBound)]
	inRange := fmt.Sprintf("%s<=%q", path, bound.text)
	low := t.where(func(r row) bool { return r.atMost(bound) })

	equal := t.where(func(r row) bool { return slices.Contains(r.values, bound) })
	lacking := t.where(func(r row) bool { return len(r.values) == 0 })

	ascending := t.where(anyRow)
	sortByValue(ascending, value.compare)

	descending := t.where(anyRow)
	sortByValue(descending, b.descending)

	byBatch := slices.Clone(descending)
	slices.SortStableFunc(byBatch, func(a, b row) int { return cmp.Compare(a.batch, b.batch) })

	cheap := t.where(func(r row) bool { return r.price < 500 })
	counted := read{kind: "facet", route: "/search", rows: cheap, facet: facet(cheap, facetLimit, b.longestFacetValue), bounds: spanOf(cheap)}
	counted.query = url.Values{
		"filter": {"price<500"}, "sort": {"id:asc"}, "facets": {path}, "facet_limit": {strconv.Itoa(facetLimit)}, "bounds": {path},
	}

	byPrice := slices.Clone(cheap)
	slices.SortStableFunc(byPrice, func(a, b row) int { return cmp.Compare(a.price, b.price) })

	return []read{
		{kind: "filter", route: "/search", query: url.Values{"filter": {inRange}, "sort": {"id:asc"}}, rows: low},
		{kind: "filter", route: "/search", query: url.Values{"filter": {fmt.Sprintf("%s:%q", path, bound.text)}, "sort": {"id:asc"}}, rows: equal},
		{kind: "filter", route: "/search", query: url.Values{"filter": {"-" + path + ":*"}, "sort": {"id:asc"}}, rows: lacking},
		{kind: "sort", route: "/search", query: url.Values{"sort": {path + ":asc"}}, rows: ascending},
		{kind: "sort", route: "/search", query: url.Values{"sort": {"batch:asc," + path + ":desc"}}, rows: byBatch},
		{kind: "sort", route: "/search", query: url.Values{"sort": {path + ":desc"}}, rows: descending, limit: largePage},
		counted,
		// No item has signals, so a feed is ordered by id.
		{kind: "feed", route: "/feed", query: url.Values{"filter": {inRange}}, rows: low},
		{kind: "list", route: "/items", query: url.Values{"filter": {inRange}}, rows: low},
		// The unusual attribute must not slow down queries on the item's ordinary attributes.
		{kind: "search", route: "/search", query: url.Values{"q": {"oak chair"}, "filter": {"price<500"}, "sort": {"price:asc"}}, rows: byPrice},
	}
}

// response holds the fields that we check in /search, /feed and /items responses.
type response struct {
	Results, Items []struct{ ID string }
	Matches        int
	Facets         map[string]map[string]int
	Bounds         map[string]span
}

// check sends the read, and returns an error if the response differs from the scan.
func (r read) check(m *member, path string) error {
	query := maps.Clone(r.query)
	limit := cmp.Or(r.limit, pageSize)
	query.Set("limit", strconv.Itoa(limit))
	query.Set("fields", "title")
	var got response
	if err := m.send(http.MethodGet, r.route+"?"+query.Encode(), nil, &got); err != nil {
		return err
	}

	var gotIDs, wantIDs []string
	for _, result := range slices.Concat(got.Results, got.Items) {
		gotIDs = append(gotIDs, result.ID)
	}
	for _, want := range r.rows[:min(len(r.rows), limit)] {
		wantIDs = append(wantIDs, want.id)
	}

	request := fmt.Sprintf("%s %.200v", r.route, r.query)
	switch {
	case !slices.Equal(gotIDs, wantIDs):
		return fmt.Errorf("%s returns %v, want %v", request, gotIDs, wantIDs)
	case r.route == "/search" && got.Matches != len(r.rows):
		return fmt.Errorf("%s has %d matches, want %d", request, got.Matches, len(r.rows))
	case !maps.Equal(got.Facets[path], r.facet):
		return fmt.Errorf("%s has the facet %v, want %v", request, got.Facets[path], r.facet)
	case got.Bounds[path] != r.bounds:
		return fmt.Errorf("%s has the bounds %v, want %v", request, got.Bounds[path], r.bounds)
	}
	return nil
}
