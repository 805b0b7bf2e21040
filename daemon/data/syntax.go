package data

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/query"
)

// parseText reads the syntax of r.Text. Only the member that is asked parses a text, so a shard never reads it differently.
//
// older is partSet.older. While a shard may be on a member that has no phrases, the text keeps the meaning that it has there, and
// literal reports that: what users type into a search box must not fail during an upgrade. A request with anything else that such
// a member would misread gets the error older.
func parseText(r *query.SearchRequest, older error) (literal bool, err error) {
	if older == nil {
		r.SetInput(r.Text)
		return false, nil
	}

	_, phrases := query.Parse(r.Text)
	// Such a member counts no facet of a path, and none beside a range.
	facets := slices.ContainsFunc(r.Facets, func(path string) bool { return r.Filter.Ranged() || strings.Contains(path, ".") })
	literal = len(phrases) > 0
	if facets || r.Filter.Extended() || r.NoTypos || len(r.Highlight) > 0 || len(r.Sort) > 0 || literal && r.Complete {
		return false, older
	}
	return literal, nil
}
