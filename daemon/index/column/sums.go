package column

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Sums verifies a view's columns against its items by summing the hashes of all values on both sides.
//
// An item's record does not show which of its paths have cells, so all are counted, or none if there are more
// than countedPaths. Those items and spilled items are reread after their place, to correct the sum and check
// their signatures.
type Sums struct {
	view   *state.View
	pace   func(bytes int) error
	status Status
	seed   maphash.Seed

	differences map[entity.CollectionID]uint64 // item hashes minus column hashes
	numbered    map[entity.CollectionID]bool   // every item has a number
	wrong       error                          // first malformed or inconsistent record

	current *summedPlace // nil if the last record was not a block

	// Scratch.
	paths  paths
	maker  cellMaker
	layout layout
}

// countedPaths is the maximum number of paths that the first pass counts for an item. Without it, a large
// map's spilled keys would be hashed twice, only to cancel out.
const countedPaths = 64

// summedPlace accumulates the contents of a place's blocks.
type summedPlace struct {
	place
	directory  *directory         // nil if there is none
	ids        [BlockItems]uint64 // hash of each id; 0 if the item does not exist
	having     map[ID]*Bits       // the items with a cell, by attribute
	cells      [BlockItems]int    // number of such cells per item
	spilled    Bits
	signatures [BlockItems][]byte
}

// NewSums returns an empty Sums. If pace is not nil, it is called with the size of each item that Sums
// rereads.
func NewSums(view *state.View, pace func(bytes int) error) (*Sums, error) {
	status, err := loadStatus(view, view.Position().Digest)
	return &Sums{
		view: view, pace: pace, status: status, seed: maphash.MakeSeed(),
		differences: map[entity.CollectionID]uint64{}, numbered: map[entity.CollectionID]bool{},
	}, err
}

// Add adds a record if it is relevant to columns. Records must be added in key order.
func (s *Sums) Add(key, record []byte) error {
	k, isBlock := ParseBlockKey(key)
	at := place{k.Collection, k.Block}
	if s.current != nil && (!isBlock || at != s.current.place) { // The status key sorts after all blocks, so this also ends the last place.
		if err := s.endPlace(); err != nil {
			return err
		}
	}
	if !isBlock {
		s.note(key, s.addSource(key, record))
		return nil
	}
	if k.Block >= s.status.Stored(k.Collection) {
		return nil
	}

	if s.current == nil {
		s.current = &summedPlace{place: at, having: map[ID]*Bits{}}
	}
	if k.Column == directoryID {
		var wrong error
		s.current.directory, wrong = decodeDirectory(record)
		s.note(key, wrong)
		return nil
	}
	bounds, _, err := s.view.Get(k.appendGroupKey(nil))
	if err == nil {
		s.note(key, s.addBlock(k, record, bounds))
	}
	return err
}

// note records wrong as the error for key, unless it is nil or an error has already been recorded.
func (s *Sums) note(key []byte, wrong error) {
	if wrong != nil && s.wrong == nil {
		s.wrong = fmt.Errorf("key %x: %w", key, wrong)
	}
}

// addSource adds the record if it is one that columns are derived from.
func (s *Sums) addSource(key, record []byte) error {
	switch {
	case entity.IsIndex(key):
		index, err := entity.DecodeIndex(record)
		s.numbered[entity.CollectionOf(key)] = index.Next != 0 && index.Left == 0
		return err
	case entity.IsNumber(key):
		s.differences[entity.CollectionOf(key)] += s.hashID(entity.AppendString(nil, record)) * uint64(entity.NumberIn(key))
	case entity.DataKind(key[0]) == entity.DataItem:
		return s.addItem(key, record)
	}
	return nil
}

// hashID returns the hash of an id as a JSON string. It is never 0.
func (s *Sums) hashID(quoted []byte) uint64 { return maphash.Bytes(s.seed, quoted) | 1 }

// hashCell hashes one of an item's cells. id is the hash of the item's id.
//
// Release 0.4.0 stored a reference wherever this version truncates a value, so both hash the same. Their
// bounds are still checked.
func (s *Sums) hashCell(id uint64, column ID, cell [][]byte) uint64 {
	if column.IsAttribute() && slices.ContainsFunc(cell, MayBeCut) {
		cell = reference
	}
	var values uint64
	for _, raw := range cell {
		values += maphash.Bytes(s.seed, raw)
	}
	return maphash.Comparable(s.seed, [3]uint64{id, maphash.Comparable(s.seed, column), values})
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

	quoted := entity.AppendString(nil, id)
	idHash := s.hashID(quoted)
	sum := s.hashCell(idHash, IDs, [][]byte{quoted})
	sum += s.hashCell(idHash, Created, [][]byte{strconv.AppendInt(nil, item.Created, 10)})

	s.paths.split(nil, item.Attrs)
	if nodes := s.paths.inOrderOfAdmission(); len(nodes) <= countedPaths {
		for _, at := range nodes {
			sum += s.hashAt(idHash, s.paths.column(at), at)
		}
	}
	if cell := s.layout.of(&s.paths, present); len(cell) > 0 {
		sum += s.hashCell(idHash, Layouts, cell)
	}
	s.differences[c] += sum
	return nil
}

// hashAt builds the cell for node at in s.paths and returns its hash.
func (s *Sums) hashAt(id uint64, column ID, at int32) uint64 {
	cell, _ := s.maker.cellAt(&s.paths, at)
	return s.hashCell(id, column, cell)
}

func (s *Sums) addBlock(k BlockKey, record, bounds []byte) error {
	var g Group
	b := &Block{}
	if err := errors.Join(g.Widen(bounds), b.extend(record)); err != nil {
		return err
	}
	p, having := s.current, b.Having()
	if k.Column.IsAttribute() && p.directory != nil && !p.directory.has(k.Column) {
		return errors.New("the directory of the place lacks the column")
	}

	var sum uint64
	var cell [][]byte
	for offset := range having.All {
		number := k.Block*BlockItems + offset
		cell = cell[:0]
		for _, code := range b.Codes(offset) {
			cell = append(cell, b.Value(code))
			if stored := g[k.Block%GroupBlocks]; stored.union(Bounds{b.short[code], b.short[code]}) != stored {
				return fmt.Errorf("a value of item number %d is outside the bounds of its block", number)
			}
		}
		if k.Column == IDs {
			p.ids[offset] = s.hashID(cell[0])
			sum += p.ids[offset] * uint64(number)
		}

		switch deleted := p.ids[offset] == 0; {
		case deleted && k.Column == Created:
			return fmt.Errorf("item number %d exists and has no id", number)
		case deleted:
		case k.Column == Spilled:
			p.spilled.Add(offset)
		case k.Column.hasSignatures():
			p.signatures[offset] = cell[0]
		case k.Column.IsAttribute():
			p.cells[offset]++
			fallthrough
		default:
			sum += s.hashCell(p.ids[offset], k.Column, cell)
		}
	}
	p.having[k.Column] = &having
	s.differences[k.Collection] -= sum
	return nil
}

// endPlace corrects the sum for the current place by rereading the items that are spilled or have more than
// countedPaths cells.
func (s *Sums) endPlace() error {
	p := s.current
	s.current = nil

	// The first pass may have counted too many paths for a spilled item, and counted none for an item with
	// many paths.
	inexact := p.spilled
	for offset, cells := range p.cells {
		if cells > countedPaths {
			inexact.Add(uint32(offset))
		}
	}
	if inexact == (Bits{}) {
		return nil
	}

	return eachItem(s.view, p.place, &inexact, func(number uint32, id string, item *entity.Item) error {
		s.note(entity.AppendItemKey(nil, p.collection, id), s.correct(p, number%BlockItems, item))
		if s.pace == nil {
			return nil
		}
		return s.pace(len(item.Attrs))
	})
}

// correct adjusts the sum to count only the paths at which item has cells, and checks that its signature
// covers the rest.
func (s *Sums) correct(p *summedPlace, offset uint32, item *entity.Item) error {
	s.paths.split(nil, item.Attrs)
	nodes := s.paths.inOrderOfAdmission()
	counted, unmatched := len(nodes) <= countedPaths, p.cells[offset]

	var sum uint64
	for _, at := range nodes {
		signed := p.spilled.Has(offset) && mayHave(p.signatures[offset], s.paths.nodes[at].hash)
		if signed && !counted && unmatched == 0 { // All cells are accounted for, so avoid hashing the remaining keys.
			continue
		}

		column := s.paths.column(at)
		hasCell := p.having[column] != nil && p.having[column].Has(offset)
		switch {
		case !hasCell && !signed:
			return errors.New("a path of the item is neither in a column nor in its signature")
		case !hasCell && counted:
			sum -= s.hashAt(p.ids[offset], column, at)
		case hasCell && !counted:
			sum += s.hashAt(p.ids[offset], column, at)
			unmatched--
		}
	}
	s.differences[p.collection] += sum
	return nil
}

// Check returns an error if any collection's columns do not match its items. Sums are compared only for
// collections whose blocks are all stored and whose items are all numbered.
func (s *Sums) Check() error {
	for c, difference := range s.differences {
		if difference != 0 && s.numbered[c] && s.status.Stored(c) == AllBlocks {
			return fmt.Errorf("the columns of collection %d do not match its items", c)
		}
	}
	return s.wrong
}
