package column

import (
	"errors"
	"fmt"
	"hash/maphash"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Sums compares the columns of a view with its items and their numbers: the sums over all their values must be equal.
type Sums struct {
	view   *state.View
	status Status
	seed   maphash.Seed

	differences map[entity.CollectionID]uint64 // the hashes of the items minus those of the columns
	numbered    map[entity.CollectionID]bool   // every item has a number
	wrong       error                          // about the first pair that is malformed or contradicts another one

	splitter splitter
	ids      *Block // of the place that is being added
	place    place
}

// NewSums returns empty Sums. Errors: those of the store.
func NewSums(view *state.View) (*Sums, error) {
	status, err := loadStatus(view, view.Position().Digest)
	return &Sums{
		view: view, status: status, seed: maphash.MakeSeed(),
		differences: map[entity.CollectionID]uint64{}, numbered: map[entity.CollectionID]bool{},
	}, err
}

// Add adds the pair under key, if columns depend on it. Pairs come in the order of their keys. Errors: those of the store.
func (s *Sums) Add(key, record []byte) error {
	var wrong error
	if k, ok := ParseBlockKey(key); ok && !s.status.void {
		bounds, _, err := s.view.Get(k.appendGroupKey(nil))
		if err != nil {
			return err
		}
		wrong = s.addBlock(k, record, bounds)
	} else {
		wrong = s.addSource(key, record)
	}
	if wrong != nil && s.wrong == nil {
		s.wrong = fmt.Errorf("key %x: %w", key, wrong)
	}
	return nil
}

// addSource adds a pair from which the columns are derived.
func (s *Sums) addSource(key, record []byte) error {
	switch {
	case entity.IsIndex(key):
		index, err := entity.DecodeIndex(record)
		s.numbered[entity.CollectionOf(key)] = index.Next != 0 && index.Left == 0
		return err
	case entity.IsNumber(key):
		s.differences[entity.CollectionOf(key)] += s.hash(entity.AppendString(nil, record), value{}) * uint64(entity.NumberIn(key))
	case entity.DataKind(key[0]) == entity.DataItem:
		return s.addItem(key, record)
	}
	return nil
}

func (s *Sums) hash(id []byte, v value) uint64 {
	return maphash.Comparable(s.seed, [3]uint64{maphash.Bytes(s.seed, id), maphash.Comparable(s.seed, v.column), maphash.Bytes(s.seed, v.raw)})
}

func (s *Sums) addItem(key, record []byte) error {
	_, c, id, _ := entity.ParseDataKey(key)
	if s.status.Stored(c) != AllBlocks {
		return nil
	}
	item, err := entity.DecodeItem(record)
	if err != nil {
		return err
	}

	rest := s.splitter.split(id, &item)
	quoted := rest[0].raw
	var sum uint64
	for len(rest) > 0 {
		var values []value
		values, rest = cut(rest, rest[0].column)
		if tooLarge(values) {
			values = []value{{column: values[0].column}}
		}
		for _, v := range values {
			sum += s.hash(quoted, v)
		}
	}
	s.differences[c] += sum
	return nil
}

func (s *Sums) addBlock(k BlockKey, record, bounds []byte) error {
	var g Group
	b := &Block{}
	if err := errors.Join(g.Widen(bounds), b.extend(record)); err != nil {
		return err
	}
	if at := (place{k.Collection, k.Block}); k.Column == IDs {
		s.ids, s.place = b, at
	} else if at != s.place {
		s.ids, s.place = &Block{}, at
	}

	var sum uint64
	having := b.Having()
	for offset := range having.All {
		if len(s.ids.Codes(offset)) != 1 {
			return fmt.Errorf("item number %d has values and no id", k.Block*BlockItems+offset)
		}
		id := s.ids.Value(s.ids.Codes(offset)[0])
		if k.Column == IDs {
			sum += s.hash(id, value{}) * uint64(k.Block*BlockItems+offset)
		}

		for _, code := range b.Codes(offset) {
			sum += s.hash(id, value{k.Column, b.Value(code)})
			if stored := g[k.Block%GroupBlocks]; stored.union(Bounds{b.short[code], b.short[code]}) != stored {
				return fmt.Errorf("a value of item %s is outside the bounds of its block", id)
			}
		}
	}
	s.differences[k.Collection] -= sum
	return nil
}

// Check returns an error if the columns of a collection differ from its items. It cannot tell while some of them are not converted, or
// may have no number.
func (s *Sums) Check() error {
	for c, difference := range s.differences {
		if difference != 0 && s.numbered[c] && s.status.Stored(c) == AllBlocks {
			return fmt.Errorf("those of collection %d do not have the values of its items", c)
		}
	}
	return s.wrong
}
