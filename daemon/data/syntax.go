package data

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/query"
)

// parseText parses the query syntax in r.Text. Only the coordinating member does this, so shards cannot
// interpret it differently.
//
// older is partSet.older. While a shard may be on a member without phrase support, the text is treated
// literally, as that member would treat it, and literal is true: search box input must not fail during an
// upgrade. Any other feature that such a member would misinterpret fails with older.
func parseText(r *query.SearchRequest, older error) (literal bool, err error) {
	if older == nil {
		r.SetInput(r.Text)
		return false, nil
	}

	_, phrases := query.Parse(r.Text)
	// Such a member supports neither facets on nested paths nor facets with a range filter.
	facets := slices.ContainsFunc(r.Facets, func(path string) bool { return r.Filter.Ranged() || strings.Contains(path, ".") })
	literal = len(phrases) > 0
	if facets || r.Filter.Extended() || r.NoTypos || len(r.Highlight) > 0 || len(r.Sort) > 0 || literal && r.Complete {
		return false, older
	}
	return literal, nil
}
