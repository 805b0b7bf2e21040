package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// This file checks whether any items have the attributes that a request refers to. Members exchange these
// types as JSON, so their field names must not change.

// Need is a request parameter's precondition: some item must have a value of one of Kinds at Path.
type Need struct {
	Path  string       `json:"Path"`
	Kinds filter.Kinds `json:"Kinds"`
}

// Survey lists the needs that no item in a scope meets.
type Survey struct {
	Unmet    []int `json:"Unmet,omitempty"` // indexes into the list of needs, ascending
	HasItems bool  `json:"HasItems,omitempty"`
}

// sampledResults is how many results are examined before the columns are. More would cost more than the columns do.
const sampledResults = 4

// Sample returns the attributes of the first results that have any, for SurveyOf.
func Sample[T any](results []T, attrsOf func(*T) []byte) (sample [][]byte) {
	for i := 0; i < len(results) && len(sample) < sampledResults; i++ {
		if attrs := attrsOf(&results[i]); len(attrs) > 0 {
			sample = append(sample, attrs)
		}
	}
	return sample
}

// SurveyOf checks needs against c's items in scope. Items outside the scope do not affect the result. It
// returns nil while the columns are incomplete. sample holds the attributes of a few in-scope items, which
// usually meet all needs, so that nothing has to be read.
func SurveyOf(view *state.View, c *entity.Collection, scope Scope, needs []Need, sample [][]byte) (_ *Survey, err error) {
	out := &Survey{HasItems: len(sample) > 0}
	for i, need := range needs {
		if !slices.ContainsFunc(sample, need.isMetBy) {
			out.Unmet = append(out.Unmet, i)
		}
	}
	if len(out.Unmet) == 0 {
		return out, nil
	}

	items := corpus.Open(view, c)
	defer items.Close(&err)
	if !items.Columns.Numbered() || !items.Columns.Converted() {
		// A shard that has never had an item has no columns either.
		if hasItems, err := storesItems(view, c.ID); hasItems || err != nil {
			return nil, err
		}
		return out, nil
	}

	inScope := scopedItems{corpus: items, filter: scope.Filter}
	out.Unmet = slices.DeleteFunc(out.Unmet, func(i int) bool {
		return items.Columns.Attribute(needs[i].Path).HasKinds(needs[i].Kinds, inScope.in)
	})
	out.HasItems = out.HasItems || len(out.Unmet) < len(needs) || inScope.hasAny()
	return out, inScope.err
}

func (n Need) isMetBy(attrs []byte) bool {
	for raw := range filter.Values(attrs, n.Path) {
		if n.Kinds == filter.AllKinds || n.Kinds.Has(value.Abbreviate(raw)) {
			return true
		}
	}
	return false
}

// storesItems reports whether view contains any item of collection c, numbered or not.
func storesItems(view *state.View, c entity.CollectionID) (_ bool, err error) {
	it := view.Iter(entity.AppendItemKey(nil, c, ""), entity.AppendItemKey(nil, c, "\xff")) // An id is UTF-8.
	defer closing.Into(&err, it)
	return it.First(), nil
}

// scopedItems are the items that the filter of a scope selects. The filter is not applied until they are needed.
type scopedItems struct {
	corpus *corpus.Corpus
	filter filter.Filter

	set text.Set // nil until needed
	err error
}

// in returns the items in a block. After an error there are none.
func (s *scopedItems) in(block uint32) column.Bits {
	if len(s.filter) == 0 {
		return s.corpus.Columns.ExistingIn(block)
	}

	if s.set == nil {
		s.set, s.err = s.selectAll()
	}
	return *columns.BitsOf(s.set, block)
}

func (s *scopedItems) selectAll() (text.Set, error) {
	selected, err := selection.Of(s.corpus, selection.Conditions{Filter: s.filter})
	if err != nil {
		return s.corpus.NewSet(), err
	}
	return selected.Set(), nil
}

func (s *scopedItems) hasAny() bool {
	for block := range s.corpus.Columns.Blocks() {
		if s.in(block) != (column.Bits{}) {
			return true
		}
	}
	return false
}
