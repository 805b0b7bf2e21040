package httpd

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// searchParams say what a search is for.
var searchParams = []string{
	"q", "vector", "filter", "user", "collection", "limit", "facets", "diversity", "explain", "typos", "highlight", "require",
	"match", "depth", "facet_limit", "bounds", "selectable", "facet_query", "snippet", "distinct", "facet_count",
}

func (s *reads) getSearch(w http.ResponseWriter, r *request) error {
	return s.search(w, r, r.params, &api.SearchRequest{})
}

// postSearch takes the parameters as a body. Those of the read may be in the URL as well.
func (s *reads) postSearch(w http.ResponseWriter, r *request) error {
	body, err := r.searchBody()
	if err != nil {
		return err
	}
	// The strings of a body have the syntax of the parameters with the same names, so they take their places.
	p := params{
		"q": body.Q, "filter": body.Filter, "user": body.User, "collection": body.Collection, "diversity": body.Diversity,
		"require": body.Require, "consistency": body.Consistency, "sort": body.Sort, "order": body.Order, "next": body.Next,
		"max_lag": body.MaxLag, "match": body.Match, "facet_query": body.FacetQuery, "distinct": body.Distinct,
		"boost": joinBoosts(body.Boost), "near": body.Near, "within": body.Within, "place": body.Place, "facet_count": body.FacetCount, "rules": body.Rules,
	}
	for name, n := range map[string]uint64{"depth": body.Depth, "facet_limit": body.FacetLimit} {
		if n != 0 {
			p[name] = strconv.FormatUint(n, 10)
		}
	}
	if err := p.checkLengths(); err != nil {
		return err
	}
	maps.DeleteFunc(p, func(_, value string) bool { return value == "" })
	for name, value := range r.params {
		p[name] = cmp.Or(p[name], value)
	}
	if body.MinIndex != 0 {
		delete(p, "min_index")
	}
	return s.search(w, r, p, body)
}

// checkLengths limits the strings from a request body, which is large only for the sake of vectors.
func (p params) checkLengths() error {
	for _, name := range []string{"q", "filter", "near", "within", "place"} {
		if n := len(p[name]); n > api.MaxQueryBytes {
			return api.BadField(name, "has %d bytes, limit %d", n, api.MaxQueryBytes).Exceeds(float64(n), api.MaxQueryBytes, "bytes")
		}
	}
	return nil
}

// searchBody returns the body of POST /search, which it decodes only for the first caller. After an error the request must end.
func (r *request) searchBody() (*api.SearchRequest, error) {
	if r.search != nil {
		return r.search, nil
	}

	var body struct {
		api.SearchRequest
		Collection *string `json:"collection"` // An empty name is an error, unlike an omitted one.
	}
	if err := record.Object(r.body, &body); err != nil {
		return nil, err
	}
	if body.Collection != nil {
		if err := api.CheckID("collection", *body.Collection); err != nil {
			return nil, err
		}
		body.SearchRequest.Collection = *body.Collection
	}

	r.search = &body.SearchRequest
	return r.search, nil
}

func (s *reads) search(w http.ResponseWriter, r *request, p params, body *api.SearchRequest) error {
	req, err := searchRequest(r.withTokenUser(p), body)
	if err == nil {
		err = r.confine(&req.SearchRequest, &req.Read, &req.Page)
	}
	if err != nil {
		return err
	}
	found, ref, err := s.data.Search(r.Context(), req)
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeFound(w, found)
}

// searchRequest returns the search that a request asks for. The numbers, flags and arrays of a POST are in body, and everything
// else is in p.
func searchRequest(p params, body *api.SearchRequest) (data.SearchRequest, error) {
	conditions, badFilter := filter.Parse(p["filter"])
	vector, badVector := p.vector("vector")
	user, badUser := p.id("user", "")
	collection, badCollection := p.id("collection", api.DefaultCollection)
	limit, badLimit := p.uint("limit", api.DefaultFeedLimit, 0, api.MaxFeedLimit)
	facets, badFacets := p.attributes("facets", body.Facets)
	facetQuery, badFacetQuery := p.facetQuery(facets)
	if facetQuery.Attribute != "" && !slices.Contains(facets, facetQuery.Attribute) {
		facets = append(facets, facetQuery.Attribute)
	}
	badFacets = cmp.Or(badFacets, checkAttributes("facets", facets, api.MaxFacets, "whose values you want to count", "*", filter.ID))
	facetLimit, badFacetLimit := p.uint("facet_limit", api.DefaultFacetLimit, 1, api.MaxFacetLimit)
	facetCount, badFacetCount := p.choice("facet_count", api.CountItems, api.CountGroups)
	bounds, badBounds := p.attributes("bounds", body.Bounds)
	badBounds = cmp.Or(badBounds, checkAttributes("bounds", bounds, api.MaxFacets, "whose minimum and maximum you want", "*", filter.ID))
	selectable, badSelectable := p.flag("selectable")
	match, badMatch := p.choice("match", api.MatchAny, api.MatchBest, api.MatchAll)
	depth, badDepth := p.uint("depth", 0, 1, api.MaxDepth)
	diversity, badDiversity := p.diversity()
	typos, badTypos := p.flag("typos") // true also for an empty value
	highlight, badHighlight := p.attributes("highlight", body.Highlight)
	badHighlight = cmp.Or(badHighlight, checkAttributes("highlight", highlight, api.MaxHighlighted, "to highlight"))
	snippets, badSnippet := parseSnippets(p.entries("snippet", body.Snippet))
	distinct, badDistinct := p.distinct()
	explain, badExplain := p.flag("explain")
	require, badRequire := p.choice("require", api.RequireComplete)
	read, badRead := p.read()
	order, badOrder := p.choice("order", api.OrderNew, api.OrderTrending, api.OrderPersonal, api.OrderNear)
	boosts, badBoosts := p.boosts()
	near, badNear := p.near()
	merchandising, badRules := p.merchandising(body.Preview)

	noTypos := p["typos"] != "" && !typos
	if body.Typos != nil {
		noTypos = !*body.Typos
		p = p.with("typos", strconv.FormatBool(*body.Typos)) // for the cursor, which a GET can continue
	}
	if body.Limit != nil {
		limit, badLimit = inRange("limit", *body.Limit, 0, api.MaxFeedLimit)
	}
	read.MinIndex = cmp.Or(body.MinIndex, read.MinIndex)
	var badDimension error
	if len(body.Vector) > 0 {
		vector, badDimension = packVector("vector", body.Vector)
	}
	if len(vector) > 0 {
		p = p.with("vector", string(vector)) // a cursor depends on the numbers, not on how they were written
	}
	l, badListing := p.listing("search", body)

	err := cmp.Or(badFilter, badVector, badUser, badCollection, badLimit, badFacetQuery, badFacets, badDiversity, badTypos, badHighlight, badExplain,
		badRequire, badRead, badDimension, badOrder, badListing, badFacetLimit, badBounds, badSelectable, badMatch, badDepth, badBoosts, badNear,
		badSnippet, badDistinct, badFacetCount, badRules)
	asked := query.SearchRequest{
		Collection: collection, Text: strings.ToValidUTF8(p["q"], " "), Vector: vector, Filter: conditions, User: user, Limit: int(limit),
		Facets: facets, Diversity: diversity, NoTypos: noTypos, Highlight: highlight, Explain: explain || body.Explain,
		Complete: require != "", Sort: l.sort, Without: l.without, AllWords: match == api.MatchAll, Depth: int(depth),
		Bounds: bounds, FacetLimit: int(facetLimit), AllPlaces: limit == 1, Boosts: boosts, Personal: order == api.OrderPersonal,
		FacetQuery: facetQuery, Snippets: snippets, Distinct: distinct, OnlyMatches: match == api.MatchBest,
	}
	return data.SearchRequest{
		SearchRequest: asked, Read: read, Page: l.page, Near: near, Merchandising: merchandising,
		Selectable: selectable || body.Selectable, FacetsCountGroups: facetCount == api.CountGroups,
	}, err
}
