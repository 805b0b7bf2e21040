package corpus

import (
	"fmt"
	"iter"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
)

// Scope is the part of a collection that a request may see. A scoped query takes its dictionary and
// statistics from that part alone, so that corrections, completions and scores leak nothing about the rest.
// The caller must also add Filter to the query's own filter, which selects the items. The zero Scope is the
// whole collection.
type Scope struct {
	Filter filter.Filter `json:"Filter,omitempty"`
	// SomeAttributes is set if some attributes are hidden. The current settings search none of them, but
	// previous settings may have.
	SomeAttributes bool `json:"SomeAttributes,omitempty"`
	NoSKU          bool `json:"NoSKU,omitempty"` // items are not found by entity.SKUAttribute
	// Shows lists the visible attributes, if SomeAttributes is set. A shard query has its own field for them.
	Shows []string `json:"-"`
}

// IsZero reports whether s is the whole collection.
func (s Scope) IsZero() bool { return len(s.Filter) == 0 && !s.SomeAttributes && !s.NoSKU }

// Confines reports whether s hides any words in c's index.
func (s Scope) Confines(c *Corpus) bool {
	return len(s.Filter) > 0 || s.SomeAttributes && c.Unindexed() > 0
}

// hidesAnyOf reports whether s may hide one of fields.
func (s Scope) hidesAnyOf(fields entity.FieldSet) bool {
	shows := func(path string) bool { return s.Shows != nil && api.Scope{Attributes: s.Shows}.Shows(path) }
	return s.SomeAttributes && !fields.IsLimitedTo(shows)
}

// Index is the search index of a Corpus, restricted to a scope.
type Index struct {
	*Corpus
	Scope    Scope
	Postings *postings.Cached // restricted to Visible
	// Visible holds the items whose words the scope may see, or nil for all items. Do not modify it.
	Visible text.Set
	// Stats are the collection statistics used for scoring.
	Stats text.Stats
	// Shards is nil if the view contains the whole collection.
	Shards *Shards

	dropped text.Set // the items of the scope that are not Visible
}

// Shards holds statistics aggregated over all shards of a collection.
type Shards struct {
	Stats       text.Stats
	MostPopular entity.Mass // rank of the most popular item
}

// Index returns the index restricted to scope. If scope.Confines(c), inScope must hold the items that match
// the scope's filter, and Index takes ownership of it. shards may be nil.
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

// Withheld returns the number of in-scope items whose indexed words the scope may not see. Full-text search
// cannot find these items until they are reindexed.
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

// dropOutdated removes from visible the items whose indexed words may be out of scope, and returns them. It
// returns nil if the index is up to date.
func (c *Corpus) dropOutdated(scope Scope, visible text.Set) (dropped text.Set) {
	if c.Unindexed() == 0 {
		return nil
	}
	dropped = c.CopySet(visible)
	c.keepCurrent(scope, visible)
	dropped.Remove(visible)
	return dropped
}

// keepCurrent restricts visible to the items whose indexed words are known to be in scope.
func (c *Corpus) keepCurrent(scope Scope, visible text.Set) {
	// Until reindexing reaches an item, it has the words of the attributes that previous settings searched.
	if stored := c.Columns.Index(); stored.Left > 0 && scope.hidesAnyOf(stored.FormerFields) {
		for n := range visible.All() {
			if c.Columns.ID(n) > stored.After {
				visible.Delete(n)
			}
		}
	}

	// A pending item's indexed words are safe to reveal if they are unchanged, or if the item was in scope
	// when it had them. The latter is certain if no attribute that the scope tests has changed. All columns
	// of a new or unknown item count as changed, even its id.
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

// lengthSample is the number of items sampled to estimate the average document length in a scope. The index
// stores only the total for the whole collection, and each length costs a store read.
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
