package query

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// Spellings describes the location formats that the items in a scope use. Members exchange it as JSON, so its
// field names must not change.
type Spellings struct {
	// Used lists the candidate formats that at least one item uses.
	Used     filter.Place `json:"Used,omitempty"`
	HasItems bool         `json:"HasItems,omitempty"`
}

// SpellingsOf reports which of candidates c's items use. Items outside scope do not affect the result.
func SpellingsOf(view *state.View, c entity.Collection, scope Scope, candidates filter.Place) (out Spellings, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	selected, err := selection.Of(items, selection.Conditions{Filter: scope.Filter})
	if err != nil {
		return out, err
	}

	inScope := selected.Set()
	out.HasItems = !inScope.IsEmpty()
	for _, spelling := range candidates {
		if items.Columns.HasPlace(spelling, inScope) {
			out.Used = append(out.Used, spelling)
		}
	}
	return out, nil
}
