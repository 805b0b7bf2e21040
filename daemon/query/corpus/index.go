package corpus

import (
	"fmt"
	"iter"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/postings"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// Scope is the part of a collection that exists for a request. A query with a Scope takes its dictionary and its statistics from
// that part alone, so that no correction, completion or score tells of the rest. The caller must also add Filter to the filter of
// the query, which selects the items. The zero Scope is the whole collection.
type Scope struct {
	Filter filter.Filter `json:"Filter,omitempty"`
	// SomeAttributes says that attributes are hidden. The settings in force search none of them, but former settings may have.
	SomeAttributes bool `json:"SomeAttributes,omitempty"`
	NoSKU          bool `json:"NoSKU,omitempty"` // items are not found by entity.SKUAttribute
}

// IsZero reports whether s is the whole collection.
func (s Scope) IsZero() bool { return len(s.Filter) == 0 && !s.SomeAttributes && !s.NoSKU }

// Confines reports whether s hides words that the index of c has.
func (s Scope) Confines(c *Corpus) bool {
	return len(s.Filter) > 0 || s.SomeAttributes && c.Unindexed() > 0
}

// Index is the search index of a Corpus as a scope shows it.
type Index struct {
	*Corpus
	Scope    Scope
	Postings *postings.Cached // of the Visible items
	// Visible has the items whose words the scope shows; nil: all. Do not change it.
	Visible text.Set
	// Stats are those by which items are scored.
	Stats text.Stats
	// Shards is nil if the view has all items of the collection.
	Shards *Shards

	dropped text.Set // the items of the scope that are not Visible
}

// Shards is what all shards of a collection have together.
type Shards struct {
	Stats       text.Stats
	MostPopular entity.Mass // the rank of that item
}

// Index returns the index for a scope. If that Confines it, inScope is a set of the items that its filter selects, which Index keeps.
// shards may be nil. Errors: those of the store.
func (c *Corpus) Index(scope Scope, inScope text.Set, shards *Shards) (*Index, error) {
	all, err := c.AllPostings()
	if err != nil {
		return nil, err
	}

	stored := c.Columns.Index()
	x := &Index{Corpus: c, Scope: scope, Postings: all, Stats: text.Stats{Items: uint64(stored.Items), Length: stored.Length}, Shards: shards}
	if inScope != nil {
		x.dropped = c.dropOutdated(scope, inScope)
		x.Visible = inScope
		x.Postings = all.Confined(inScope)
	}
	if err := c.Columns.Err(); err != nil {
		return nil, err
	}

	switch {
	case shards != nil:
		x.Stats = shards.Stats
	case inScope != nil:
		x.Stats, err = c.statsOf(all, scope, inScope)
	}
	return x, err
}

// Shows reports whether the scope shows the words of an item.
func (x *Index) Shows(number uint32) bool { return x.Visible == nil || x.Visible.Has(number) }

// Withheld returns how many items of the scope are in the index with words that the scope does not show. No text finds these items until
// they are indexed again. Errors: those of the store.
func (x *Index) Withheld() (uint64, error) {
	if x.dropped.IsEmpty() {
		return 0, nil
	}
	all, err := x.AllPostings()
	if err != nil {
		return 0, err
	}
	indexed, err := all.ListOf(text.ItemTerm()) // A new item has no words to withhold.
	if err != nil {
		return 0, err
	}

	withheld := x.NewSet()
	indexed.AddTo(withheld)
	withheld.Keep(x.dropped)
	return uint64(withheld.Len()), nil
}

// dropOutdated removes the items from visible whose words in the index the scope may hide, and returns them; nil: there are none.
func (c *Corpus) dropOutdated(scope Scope, visible text.Set) (dropped text.Set) {
	if c.Unindexed() == 0 {
		return nil
	}
	dropped = c.CopySet(visible)
	c.keepCurrent(scope, visible)
	dropped.Remove(visible)
	return dropped
}

// keepCurrent leaves the items in visible whose words in the index the scope surely shows.
func (c *Corpus) keepCurrent(scope Scope, visible text.Set) {
	if stored := c.Columns.Index(); stored.Left > 0 && scope.SomeAttributes { // The walk has not replaced the words of former settings yet.
		for n := range visible.All() {
			if c.Columns.ID(n) > stored.After {
				visible.Delete(n)
			}
		}
	}

	// The former words of a pending item are no secret if it still has them, or if it was in the scope when it had them. That is
	// sure if nothing has changed that the scope tests. All columns of a new or unknown item count as changed, even its id.
	reworded := c.Columns.Outdated(column.Words)
	if reworded == nil {
		return
	}
	tested := []*columns.Attribute{c.Columns.IDs()}
	for _, condition := range scope.Filter.Simple() {
		tested = append(tested, c.Columns.Tested(condition))
	}
	if slices.ContainsFunc(scope.Filter, filter.Condition.HasElement) { // Values can move between elements and remain the same set.
		visible.Remove(reworded)
	}
	for _, attribute := range tested {
		if moved := attribute.Outdated(); moved != nil {
			moved.Keep(reworded)
			visible.Remove(moved)
		}
	}
}

// lengthSample is the number of items from which the mean length of the texts in a scope is taken. The index has only the sum for
// the whole collection, and each length is a read from the store.
const lengthSample = 1000

// statsOf returns the statistics of the visible items of a scope.
func (c *Corpus) statsOf(all *postings.Cached, scope Scope, visible text.Set) (text.Stats, error) {
	items := uint64(visible.Len())
	kind := fmt.Sprintf("lengths %d %#v", items, scope.Filter)
	return postings.Remember(all, kind, nil, func() (_ text.Stats, size int, err error) {
		records := c.View.Iter(entity.TermsBounds()) // It is cheaper than a separate read for each of these ascending keys.
		defer closing.Into(&err, records)

		var read, length uint64
		for number := range sampleOf(visible, int(1+items/(lengthSample+1))) {
			terms, ok, err := records.Get(entity.AppendTermsKey(nil, c.Schema.ID, number))
			if err != nil {
				return text.Stats{}, 0, err
			}
			if ok {
				read++
				length += text.LengthOf(terms)
			}
		}
		return text.Stats{Items: items, Length: length * items / max(read, 1)}, len(kind), nil
	})
}

// sampleOf iterates over the first item of a set, and over every step-th one from there.
func sampleOf(set text.Set, step int) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		skip := 0
		for i, word := range set {
			for ; skip < bits.OnesCount64(word); skip += step {
				rest := word
				for range skip {
					rest &= rest - 1
				}
				if !yield(uint32(i*64 + bits.TrailingZeros64(rest))) {
					return
				}
			}
			skip -= bits.OnesCount64(word)
		}
	}
}
