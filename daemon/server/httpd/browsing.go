package httpd

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

// facetQuery parses a facet_query such as brand:ac. Both parts may contain colons, so an unquoted attribute is the longest of
// facets that the value begins with, or else ends at the first colon.
func (p params) facetQuery(facets []string) (query.FacetQuery, error) {
	const param = "facet_query"
	value := p[param]
	if value == "" {
		return query.FacetQuery{}, nil
	}

	e, err := parseEntry(param, value, func(text string) int {
		colon := strings.IndexByte(text, ':')
		for _, facet := range facets {
			if strings.HasPrefix(text, facet+":") {
				colon = max(colon, len(facet))
			}
		}
		return colon
	})
	if err != nil {
		return query.FacetQuery{}, err
	}
	if !e.hasOption || e.attribute == "" {
		return query.FacetQuery{}, api.BadField(param, "%s is not of the form attribute:words, such as brand:ac", quoted(api.Shortened(value)))
	}

	q := query.FacetQuery{Attribute: e.attribute, Typed: strings.ToValidUTF8(e.option, " ")}
	if n := len(q.Typed); n > api.MaxFacetQueryBytes {
		return q, api.BadField(param, "the words have %d bytes, limit %d", n, api.MaxFacetQueryBytes).Exceeds(float64(n), api.MaxFacetQueryBytes, "bytes")
	}
	return q, checkAttributes(param, []string{q.Attribute}, 1, "whose values you want to search", "*", filter.ID)
}

// parseSnippets parses the items of the snippet parameter, such as overview:20.
func parseSnippets(items []string) (all []query.SnippetRequest, _ error) {
	const param = "snippet"

	var attributes []string
	for _, item := range items {
		e, err := parseEntry(param, item, lastColon)
		if err != nil {
			return nil, err
		}

		r := query.SnippetRequest{Attribute: e.attribute, Words: api.DefaultSnippetWords}
		if e.hasOption {
			words, err := params{param: e.option}.uint(param, 0, 1, api.MaxSnippetWords)
			if err != nil {
				return nil, err
			}
			r.Words = int(words)
		}

		if len(attributes) <= api.MaxHighlighted && slices.Contains(attributes, r.Attribute) {
			return nil, api.BadField(param, "the attribute %s is listed twice", quoted(api.Shortened(r.Attribute)))
		}
		attributes = append(attributes, r.Attribute)
		all = append(all, r)
	}
	return all, checkAttributes(param, attributes, api.MaxHighlighted, "that you want excerpts of", "*")
}

// distinct parses the distinct parameter.
func (p params) distinct() (query.Distinct, error) {
	const param = "distinct"
	attributes, err := p.attributes(param, nil)
	if err != nil {
		return "", err
	}
	if err := checkAttributes(param, attributes, 1, "that the variants of a product share", "*", filter.ID); err != nil || len(attributes) == 0 {
		return "", err
	}
	return query.Distinct(attributes[0]), nil
}
