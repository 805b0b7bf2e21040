package query

import (
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// Spellings says how the items in a scope write their places. Members exchange it as JSON, so the names of its fields never change.
type Spellings struct {
	// Used has those of the candidates in which any item has a place.
	Used     filter.Place `json:"Used,omitempty"`
	HasItems bool         `json:"HasItems,omitempty"`
}

// SpellingsOf returns the Spellings of the items of c in a view. They depend on no item outside of the scope. Errors: those of the store.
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
