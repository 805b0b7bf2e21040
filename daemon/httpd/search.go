package httpd

import (
	"maps"
	"net/http"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/data"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/record"
)

// searchParams say what a search is for.
var searchParams = []string{"q", "vector", "filter", "user", "collection", "limit", "facets", "diversity", "explain", "typos", "highlight", "require"}

func (s *reads) getSearch(w http.ResponseWriter, r *request) error {
	return s.search(w, r, r.params, nil, nil)
}

// postSearch takes the parameters as a body. Those of the read may be in the URL as well.
func (s *reads) postSearch(w http.ResponseWriter, r *request) error {
	var body api.SearchRequest
	if err := record.Object(r.body, &body); err != nil {
		return err
	}
	p := params{}
	for name, value := range r.params {
		p[name] = value
	}
	for name, value := range map[string]string{
		"q": body.Q, "filter": body.Filter, "user": body.User, "collection": body.Collection, "facets": strings.Join(body.Facets, ","),
		"diversity": body.Diversity, "require": body.Require, "consistency": body.Consistency,
	} {
		if value != "" {
			p[name] = value
		}
	}
	if body.Limit != nil {
		p["limit"] = strconv.FormatUint(*body.Limit, 10)
	}
	if body.MinIndex != 0 {
		p["min_index"] = strconv.FormatUint(body.MinIndex, 10)
	}
	p.setWording(&body)
	if body.Explain {
		p["explain"] = "true"
	}
	p.setPage(body)
	return s.search(w, r, p, body.Exclude, body.Vector)
}

// search answers the search with the parameters p. A body may add ids to leave out, and the vector.
func (s *reads) search(w http.ResponseWriter, r *request, p params, exclude []string, vector []float32) error {
	req, err := searchRequest(p)
	if err == nil && len(vector) > 0 {
		req.Vector, err = packVector("vector", vector)
	}
	if err != nil {
		return err
	}
	if len(req.Vector) > 0 { // a cursor depends on the numbers, not on how they were written
		p = maps.Clone(p)
		p["vector"] = string(req.Vector)
	}
	if _, err := p.choice("order", api.OrderNew, api.OrderTrending); err != nil {
		return err
	}
	l, err := p.listing("search", exclude)
	if err != nil {
		return err
	}
	req.Page, req.Sort, req.Without = l.page, l.sort, l.without
	found, ref, err := s.data.Search(r.Context(), req)
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeFound(w, found)
}

func searchRequest(p params) (req data.SearchRequest, err error) {
	req.Text = strings.ToValidUTF8(p["q"], " ")
	if req.Filter, err = filter.Parse(p["filter"]); err != nil {
		return req, err
	}
	if req.Vector, err = p.vector("vector"); err != nil {
		return req, err
	}
	if req.User, err = p.id("user", ""); err != nil {
		return req, err
	}
	if req.Collection, err = p.id("collection", api.DefaultCollection); err != nil {
		return req, err
	}
	limit, err := p.uint("limit", api.DefaultFeedLimit, 0, api.MaxFeedLimit)
	if err != nil {
		return req, err
	}
	req.Limit = int(limit)
	if facets := p["facets"]; facets != "" {
		req.Facets = splitNames(facets)
	}
	if n := len(req.Facets); n > api.MaxFacets {
		return req, api.BadField("facets", "%d attributes, limit %d", n, api.MaxFacets).Exceeds(float64(n), api.MaxFacets, "attributes")
	}
	for _, f := range req.Facets {
		if f == "*" || f == filter.ID {
			return req, api.BadField("facets", "%q is no attribute; name those whose values are to be counted", f)
		}
		if err := api.CheckID("facets", f); err != nil {
			return req, err
		}
	}
	if req.Diversity, err = p.diversity(); err != nil {
		return req, err
	}
	if err := p.wording(&req); err != nil {
		return req, err
	}
	if req.Explain, err = p.flag("explain"); err != nil {
		return req, err
	}
	complete, err := p.choice("require", api.RequireComplete)
	if err != nil {
		return req, err
	}
	req.Complete = complete != ""
	req.Read, err = p.read()
	return req, err
}
