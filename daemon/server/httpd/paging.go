package httpd

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// pageParams lists the sorting and pagination parameters shared by searches and feeds.
var pageParams = []string{"sort", "offset", "next", "fields", "exclude"}

// presentationParams may change between the pages of a list. All other parameters select or order its items.
var presentationParams = []string{
	"limit", "offset", "next", "fields", "facets", "facet_limit", "facet_count", "bounds", "selectable", "explain", "highlight", "facet_query", "snippet",
	"require", "consistency", "min_index", "max_lag", "region",
}

// listing holds a request's sorting and pagination options.
type listing struct {
	page    data.Page
	sort    query.Sort
	without []string
}

// listing parses the sorting and pagination parameters. kind distinguishes search cursors from feed cursors.
// body is the POST /search body, and is empty for other requests.
func (p params) listing(kind string, body *api.SearchRequest) (listing, error) {
	sort, badSort := p.sort()
	without := append(splitIDs(p["exclude"]), body.Exclude...) // the ids in a body may contain commas
	offset, badOffset := p.uint("offset", 0, 0, api.MaxOffset)
	if body.Offset != 0 {
		offset, badOffset = inRange("offset", body.Offset, 0, api.MaxOffset)
	}
	page := data.Page{Offset: int(offset), Next: p["next"], List: p.list(kind, without)}
	if offset > 0 && page.Next != "" {
		badOffset = api.BadField("offset", "cannot be combined with next, which already determines where the page starts")
	}
	var badFields error
	fields, given := p["fields"]
	if (given || body.Fields != nil) && fields != "*" && !slices.Equal(body.Fields, []string{"*"}) {
		page.Fields, badFields = p.attributes("fields", body.Fields)
		if page.Fields == nil {
			page.Fields = []string{}
		}
	}
	badExclude := checkNames("exclude", without, api.MaxExclude, "ids")
	badFields = cmp.Or(badFields, checkNames("fields", page.Fields, api.MaxFields, "attributes"))
	return listing{page, sort, without}, cmp.Or(badSort, badExclude, badOffset, badFields)
}

// splitIDs splits list at commas, and trims spaces around each id. The result is nil if list is empty.
func splitIDs(list string) (ids []string) {
	if list == "" {
		return nil
	}

	for id := range strings.SplitSeq(list, ",") {
		ids = append(ids, strings.TrimSpace(id))
	}
	return ids
}

// checkNames returns an error if there are more than limit names, or if a name is not a valid id. unit is the
// noun used in the error message, and defaults to "ids".
func checkNames(param string, names []string, limit int, unit string) error {
	if n := len(names); n > limit {
		return api.BadField(param, "has %d %s, limit %d", n, cmp.Or(unit, "ids"), limit).Exceeds(float64(n), float64(limit), unit)
	}
	for _, name := range names {
		if err := api.CheckID(param, name); err != nil {
			return err
		}
	}
	return nil
}

// list returns a hash of the parameters that select and order the items. It is the same for GET and POST.
func (p params) list(kind string, without []string) uint64 {
	b := make([]byte, 0, 128)
	add := func(name, value string) {
		b = strconv.AppendInt(append(append(b, name...), '='), int64(len(value)), 10)
		b = append(append(b, ':'), value...)
	}
	add("kind", kind)
	for _, name := range slices.Sorted(maps.Keys(p)) {
		switch value := p[name]; {
		case value == "", name == "exclude", name == "collection" && value == api.DefaultCollection, slices.Contains(presentationParams, name):
		default:
			add(name, value)
		}
	}
	for _, id := range without {
		add("exclude", id)
	}
	h := fnv.New64a()
	_, _ = h.Write(b) // a hash does not fail
	return h.Sum64()
}

// sort returns the sort keys requested by the sort parameter or by order=new, order=trending or order=near.
// It returns nil if none of these is set. With order=near, the sort parameter breaks ties.
func (p params) sort() (keys query.Sort, err error) {
	field, what := "sort", "sort"
	switch {
	case p["sort"] != "" && p["order"] != "" && p["order"] != api.OrderNear:
		return nil, api.BadField("sort", "cannot be combined with order, except to break ties in order=near; use one or the other")
	case p["order"] == api.OrderNew:
		keys, field, what = query.Sort{query.Newest}, "order", "order=new"
	case p["order"] == api.OrderTrending:
		keys, field, what = query.Sort{query.Trending}, "order", "order=trending"
	case p["order"] == api.OrderNear:
		keys, field, what = query.Sort{query.Closest}, "order", "order=near"
	case p["sort"] == "":
		return nil, nil
	}

	if p["sort"] != "" {
		attributes, err := parseSort(p["sort"])
		meansDistance := p["near"] != "" && strings.Trim(p["sort"], "+-_ ") == "distance"
		if err != nil && meansDistance {
			return nil, api.BadField("sort", "%s has no direction; for the distance from near, use order=near", quoted(api.Shortened(p["sort"])))
		}
		if err != nil {
			return nil, err
		}
		keys = append(keys, attributes...)
	}

	for _, other := range []string{"vector", "like", "like_ids", "diversity"} {
		if p[other] != "" {
			return nil, api.BadField(field, "%s cannot be combined with %s, which requires ordering by score; leave out one of them", what, other)
		}
	}
	return keys, nil
}

// parseSort parses a list such as price:asc,year:desc. In double quotes, "_score" is an attribute and not the score.
func parseSort(list string) (keys query.Sort, _ error) {
	entries := filter.SplitEntries(list)
	if n := len(entries); n > api.MaxSortKeys {
		return nil, api.BadField("sort", "has %d attributes, limit %d", n, api.MaxSortKeys).Exceeds(float64(n), api.MaxSortKeys, "attributes")
	}

	for _, key := range entries {
		e, err := parseEntry("sort", key, lastColon)
		if err != nil {
			return nil, err
		}
		if e.option != "asc" && e.option != "desc" {
			return nil, api.BadField("sort", "%s has no direction; expected attribute:asc or attribute:desc", quoted(api.Shortened(key)))
		}
		if err := api.CheckID("sort", e.attribute); err != nil {
			return nil, err
		}

		isLiteral := e.isQuoted && e.attribute == api.SortByScore
		keys = append(keys, query.SortKey{Attribute: e.attribute, Descending: e.option == "desc", Literal: isLiteral})
	}
	return keys, nil
}
