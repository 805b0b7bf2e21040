package httpd

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
)

// adoptFeedBody decodes r.body as an api.RankRequest, and adds its values to r.params as a GET /feed would have them, so that a
// cursor works with both. It returns the lists whose elements a query string could not hold.
func (r *request) adoptFeedBody() (lists *api.SearchRequest, _ error) {
	var body struct {
		api.RankRequest
		// Unlike omitted ones, empty names are errors.
		Collection *string `json:"collection"`
		User       *string `json:"user"`
	}
	if err := record.Object(r.body, &body); err != nil {
		return nil, err
	}

	given := params{
		"seen": body.Seen, "filter": body.Filter, "order": body.Order, "sort": body.Sort, "boost": joinBoosts(body.Boost),
		"diversity": body.Diversity, "distinct": body.Distinct, "near": body.Near, "within": body.Within, "place": body.Place,
		"next": body.Next, "require": body.Require, "consistency": body.Consistency, "max_lag": body.MaxLag, "rules": body.Rules,
	}
	if err := given.checkLengths(); err != nil {
		return nil, err
	}
	maps.DeleteFunc(given, func(_, value string) bool { return value == "" })

	if body.Collection != nil {
		given["collection"] = *body.Collection
	}
	if body.User != nil {
		given["user"] = *body.User
	}
	if body.Limit != nil {
		given["limit"] = strconv.FormatUint(*body.Limit, 10)
	}
	if body.MinIndex != 0 {
		given["min_index"] = strconv.FormatUint(body.MinIndex, 10)
	}
	if body.Explain {
		given["explain"] = "true"
	}

	hasComma := func(id string) bool { return strings.Contains(id, ",") }
	if slices.ContainsFunc(body.Like, hasComma) {
		given["like_ids"] = strings.TrimSpace(string(encodeJSON(body.Like)))
	} else if body.Like != nil {
		given["like"] = strings.Join(body.Like, ",")
	}

	all := params{}
	maps.Copy(all, r.params)
	maps.Copy(all, given)
	r.params = all
	return &api.SearchRequest{Exclude: body.Exclude, Fields: body.Fields, Offset: body.Offset}, nil
}
