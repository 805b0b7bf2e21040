package apply

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// MismatchError reports that a store's content does not match its digest, or the digest in one of its rows.
type MismatchError struct {
	At   ident.EntryID
	What string // description of the table
	// Want is the digest that was updated with each write, Have is computed from the store's content. Both
	// are zero if a single pair shows the mismatch.
	Want, Have state.Sum
	Detail     string
}

func (e *MismatchError) Error() string {
	if e.Detail != "" {
		return fmt.Sprintf("state at %s: %s: %s", e.At, e.What, e.Detail)
	}
	return fmt.Sprintf("state at %s: the pairs of %s add up to %s, expected %s", e.At, e.What, e.Have, e.Want)
}

// Digest computes the digest of view from its pairs alone, on the given number of goroutines.
func Digest(view *state.View, readers int) (state.Digest, error) {
	keys, err := view.Split(readers)
	if err != nil {
		return state.Digest{}, err
	}
	lower, upper := entity.AllBounds()
	bounds := slices.Concat([][]byte{lower}, within(keys, lower, upper), [][]byte{upper})
	parts, errs := make([]scanned, len(bounds)-1), make([]error, len(bounds)-1)
	var others sync.WaitGroup
	for i := range parts[1:] {
		others.Go(func() { beat.Nice(func() { parts[i+1], errs[i+1] = scan(view, bounds[i+1], bounds[i+2], false, nil) }) })
	}
	parts[0], errs[0] = scan(view, bounds[0], bounds[1], false, nil)
	others.Wait()
	whole := parts[0].digest
	for _, p := range parts[1:] {
		for i, sum := range p.digest.Sums {
			whole.Sums[i] = whole.Sums[i].Plus(sum)
		}
	}
	return whole, errors.Join(errs...)
}

// within returns the keys between lower and upper, exclusive; nil means no bound.
func within(keys [][]byte, lower, upper []byte) (inside [][]byte) {
	for _, k := range keys {
		if bytes.Compare(k, lower) > 0 && (upper == nil || bytes.Compare(k, upper) < 0) {
			inside = append(inside, k)
		}
	}
	return inside
}

// Scrub reads everything in view. It compares the content with the digest that was updated with each write,
// and the rank keys with the rows from which they are derived. pace is called with the number of bytes read;
// it may wait, or return an error to end the scrub. nil: no limit. Scrub returns a *MismatchError if they
// differ, and another error if something cannot be read.
func Scrub(view *state.View, pace func(bytes int) error) error {
	lower, upper := entity.AllBounds()
	s, err := scan(view, lower, upper, true, pace)
	if err != nil {
		return err
	}
	at, kept := view.Position().Applied, view.Position().Digest
	if kept.Version == s.digest.Version {
		for i, want := range kept.Sums {
			if have := s.digest.Sums[i]; have != want {
				return &MismatchError{At: at, What: entity.SumName(i), Want: want, Have: have}
			}
		}
	}
	if s.ranks != s.ranked {
		return &MismatchError{At: at, What: "ranks", Want: s.ranked, Have: s.ranks}
	}
	if s.numbers != s.numbered {
		return &MismatchError{At: at, What: "numbers", Want: s.numbered, Have: s.numbers}
	}
	if err := s.index.Check(); err != nil {
		return &MismatchError{At: at, What: "search index", Detail: err.Error()}
	}
	if err := s.columns.Check(); err != nil {
		return &MismatchError{At: at, What: "columns", Detail: err.Error()}
	}
	return scrubCodes(view, pace)
}

// scanned holds the sums over the pairs of a state, or of a part of it.
type scanned struct {
	digest state.Digest
	ranks  state.Sum // of the rank keys in the store
	ranked state.Sum // of the rank keys derived from the rows

	numbers, numbered state.Sum // likewise, of the keys of numbers

	index   postings.Sums
	columns *column.Sums
}

// scan sums the pairs in [lower, upper); index: also what the tables of the search index contain.
func scan(view *state.View, lower, upper []byte, index bool, pace func(bytes int) error) (s scanned, err error) {
	s.digest = state.Digest{Version: entity.DigestVersion, Sums: make([]state.Sum, entity.Sums)}
	var summer state.Summer
	var row entity.Row
	var derived, number []byte
	swept, err := loadSweeps(view)
	if err == nil && index {
		s.columns, err = column.NewSums(view, pace)
	}
	if err != nil {
		return s, err
	}
	err = view.Scan(lower, upper, func(key, value []byte) error {
		if pace != nil {
			if err := pace(len(key) + len(value)); err != nil {
				return err
			}
		}
		sum := sumOf(&summer, key, value)
		if i, primary := entity.SumOf(key); primary {
			s.digest.Sums[i] = s.digest.Sums[i].Plus(sum)
		} else if entity.IsRank(key) {
			s.ranks = s.ranks.Plus(sum)
		} else if entity.IsNumber(key) {
			s.numbers = s.numbers.Plus(sum)
		}
		if index {
			if err := s.index.Add(key, value); err != nil {
				return &MismatchError{At: view.Position().Applied, What: "search index", Detail: fmt.Sprintf("key %x: %v", key, err)}
			}
			if err := s.columns.Add(key, value); err != nil {
				return err
			}
		}
		c, id, isRow := entity.IsRow(key)
		if !isRow || swept[c] { // a sweep removes the derived keys first
			return nil
		}
		if err := row.Decode(value); err != nil {
			return &MismatchError{At: view.Position().Applied, What: "rows", Detail: fmt.Sprintf("item %q: %v", id, err)}
		}
		if row.Exists {
			derived = entity.AppendRankKey(derived[:0], c, row.Rank(), id)
			number = entity.AppendRankValue(number[:0], row.Number)
			s.ranked = s.ranked.Plus(summer.Pair(derived, number))
		}
		if row.Number != 0 {
			derived = entity.AppendNumberKey(derived[:0], c, row.Number)
			s.numbered = s.numbered.Plus(summer.Pair(derived, id))
		}
		return nil
	})
	return s, err
}

// digested is the digest of the state with the writes of an unfinished batch.
type digested struct {
	sums   []state.Sum
	summer state.Summer
}

// begin starts from the digest d.
func (g *digested) begin(d state.Digest) { g.sums = slices.Clone(d.Sums) }

// replace replaces the sum of the pair under key: was by is. The zero Sum stands for a missing pair.
func (g *digested) replace(key []byte, was, is state.Sum) {
	i, _ := entity.SumOf(key)
	g.sums[i] = g.sums[i].Minus(was).Plus(is)
}

// turn removes the sums of the receipts that are deleted, a whole period at a time, when period follows was.
func (g *digested) turn(was, period uint32) {
	g.sums[entity.SumOfReceipts(period)] = state.Sum{}
	if period-was > 1 {
		g.sums[entity.SumOfReceipts(period-1)] = state.Sum{}
	}
}

// drop removes the sum of pairs that are deleted as a whole.
func (g *digested) drop(i int, pairs state.Sum) { g.sums[i] = g.sums[i].Minus(pairs) }

// end returns the digest after the batch.
func (g *digested) end() state.Digest {
	return state.Digest{Version: entity.DigestVersion, Sums: g.sums}
}

// pair returns the sum of a pair.
func (t *txn) pair(key, value []byte) state.Sum {
	return sumOf(&t.digest.summer, key, value)
}

// sumOf returns what a pair adds to the digest. Each arrival in a record of interactions counts as a pair of its own, so that one
// can be appended without reading the record.
func sumOf(summer *state.Summer, key, value []byte) (sum state.Sum) {
	if _, _, ok := entity.ParseInteractionsKey(key); !ok {
		return summer.Pair(key, value)
	}
	ordered, arrivals := entity.SplitArrivals(value)
	if len(ordered) > 0 || len(arrivals) == 0 {
		sum = summer.Pair(key, ordered)
	}
	for arrival := range slices.Chunk(arrivals, entity.ArrivalBytes) {
		sum = sum.Plus(summer.Pair(key, arrival))
	}
	return sum
}

// stored returns the sum of the pair under key in the store; zero if it does not exist.
func (t *txn) stored(key []byte) (state.Sum, error) {
	value, ok, err := t.m.store.Get(key)
	if err != nil || !ok {
		return state.Sum{}, err
	}
	return t.pair(key, value), nil
}

// put sets a pair of a primary table other than the ranks, and returns its sum; was is the sum of the pair
// that it replaces. All writes to these tables go through put or delete, at most one for each key in a batch.
// The exceptions are ranges that are deleted as a whole, and the arrivals that commitInteractions appends.
func (t *txn) put(key, value []byte, was state.Sum) state.Sum {
	t.batch.Set(key, value)
	is := t.pair(key, value)
	t.digest.replace(key, was, is)
	return is
}

// putOver is put for callers that do not know the sum of the pair that is replaced.
func (t *txn) putOver(key, value []byte) error {
	was, err := t.stored(key)
	if err == nil {
		t.put(key, value, was)
	}
	return err
}

// delete removes a pair of a primary table, if it exists; was is its sum.
func (t *txn) delete(key []byte, was state.Sum) {
	t.batch.Delete(key)
	t.digest.replace(key, was, state.Sum{})
}
