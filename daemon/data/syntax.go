package data

import (
	"errors"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// parseForShards reads the syntax of r.Text for a search of a sharded collection. Only the member that is asked parses a text, so a
// shard never reads it differently. While a shard may be on a member that knows no phrases, the text keeps the meaning that it has
// there, and literal says so: what users type into a search box must not fail during an upgrade. Parameters that such a member
// would ignore are refused. Errors: *membership.CapabilityMissingError, or those of the store.
func (d *Data) parseForShards(view *state.View, r *query.SearchRequest) (literal bool, err error) {
	text, phrases := query.Parse(r.Text)
	params := r.NoTypos || len(r.Highlight) > 0
	if len(phrases) == 0 && !params {
		return false, nil
	}
	err = d.checkFeatures(view, ident.CapFinding)
	if _, missing := errors.AsType[*membership.CapabilityMissingError](err); missing && !params && !r.Complete {
		return true, nil
	}
	r.Text, r.Phrases = text, phrases
	return false, err
}
