package columns

import (
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// maxOrdinals bounds the ordinals of a column. It is a power of two above the number of values that a facet may have.
	maxOrdinals = 1 << 14
	// ordinalBytes is the approximate memory overhead of an ordinal.
	ordinalBytes = 64
)

// Reserved ordinals.
const (
	noOrdinal = iota // The item has no value.
	firstOrdinal
)

// ordinals numbers a column's values across the whole collection, like Lucene's global ordinals. Dictionary
// codes are local to a block, so a facet would otherwise have to look up the text of nearly every match.
type ordinals struct {
	// These fields are guarded by the cache's account.
	entry  memory.Entry
	blocks []*ordinalBlock // nil where not built yet
	size   int             // total size of blocks in bytes

	mu        sync.Mutex // guards the rest
	byValue   map[string]uint16
	values    []string // by ordinal; elements never change
	textBytes int
	full      bool // ordinals have run out, so no more blocks are built
}

// ordinalBlock holds the ordinals of a block's items at a revision. Like a result, it is immutable and cannot
// be used by an older view.
type ordinalBlock struct {
	revision uint64
	first    [column.BlockItems]uint16
	// An item's additional ordinals are rest[ends[offset]:ends[offset+1]]. ends is nil if no item has more
	// than one.
	ends []uint32
	rest []uint16
}

func (b *ordinalBlock) bytes() int { return 64 + 2*len(b.first) + 4*cap(b.ends) + 2*cap(b.rest) }

// ordinalsOf returns a column's ordinals and the blocks that are valid at revision, or nil if they cannot be
// cached.
func (c *cache) ordinalsOf(in inputs, blocks uint32, revision uint64) (_ *ordinals, current []*ordinalBlock) {
	c.account.Lock()
	defer c.account.Unlock()
	x := in.own
	if x.since == never {
		return nil, nil
	}
	if x.ordinals == nil {
		x.ordinals = &ordinals{byValue: map[string]uint16{}, values: make([]string, firstOrdinal)}
		x.ordinals.entry = c.account.NewEntry(func() { x.ordinals = nil })
		x.ordinals.entry.Resize(entryBytes)
	}
	o := x.ordinals
	if o == nil {
		return nil, nil
	}

	o.entry.Touch()
	current = make([]*ordinalBlock, blocks)
	for block, b := range o.blocks[:min(len(o.blocks), len(current))] {
		if b != nil && b.revision <= revision && in.current(uint32(block), b.revision) {
			current[block] = b
		}
	}
	return o, current
}

// keepOrdinals caches b and reports whether there is space for more blocks.
func (c *cache) keepOrdinals(in inputs, o *ordinals, block uint32, b *ordinalBlock) bool {
	valueBytes := o.valueBytes()
	c.account.Lock()
	defer c.account.Unlock()
	if in.own.ordinals != o {
		return false
	}
	if !in.current(block, b.revision) {
		return true
	}

	o.blocks = append(o.blocks, make([]*ordinalBlock, max(len(in.own.blocks)-len(o.blocks), 0))...)
	size := o.size + b.bytes()
	if former := o.blocks[block]; former != nil {
		size -= former.bytes()
	}

	// An entry that is too large would be evicted, and made again by every facet.
	total := int64(entryBytes + 8*cap(o.blocks) + size + valueBytes)
	if total > c.account.Largest() {
		return false
	}
	o.blocks[block], o.size = b, size
	o.entry.Resize(total)
	return true
}

func (o *ordinals) valueBytes() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.textBytes + ordinalBytes*len(o.values)
}

// translate returns the ordinals of all items in block, or nil if the column has too many distinct values.
func (o *ordinals) translate(a *Attribute, block uint32) *ordinalBlock {
	if o.isFull() {
		return nil
	}

	translated := &ordinalBlock{revision: a.c.view.Revision()}
	var further [column.BlockItems][]uint16
	all := new(column.Bits).Not()
	for b, items := range a.Blocks(block, &all) {
		byCode, ok := o.assign(b, items)
		if !ok {
			return nil
		}
		for offset := range items.All {
			translated.first[offset], further[offset] = distinctOrdinals(b.Codes(offset), byCode)
		}
	}

	if slices.ContainsFunc(further[:], func(rest []uint16) bool { return len(rest) > 0 }) {
		translated.ends = make([]uint32, 1, column.BlockItems+1)
		for _, rest := range further {
			translated.rest = append(translated.rest, rest...)
			translated.ends = append(translated.ends, uint32(len(translated.rest)))
		}
	}
	return translated
}

// distinctOrdinals returns the ordinals of an item's codes, each once. It may have several spellings of one value.
func distinctOrdinals(codes []uint32, byCode []uint16) (first uint16, rest []uint16) {
	switch len(codes) {
	case 0:
		return noOrdinal, nil
	case 1:
		return byCode[codes[0]], nil
	}

	all := make([]uint16, len(codes))
	for i, code := range codes {
		all[i] = byCode[code]
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return all[0], all[1:]
}

func (o *ordinals) isFull() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.full
}

// assign returns an ordinal for each code that items use in b, or false if ordinals have run out.
func (o *ordinals) assign(b *column.Block, items *column.Bits) (byCode []uint16, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	byCode = make([]uint16, b.Len())
	for offset := range items.All {
		for _, code := range b.Codes(offset) {
			if byCode[code] == noOrdinal {
				byCode[code] = o.ordinalOf(b.Value(code))
			}
		}
	}
	return byCode, !o.full
}

// ordinalOf returns the ordinal of the scalar raw. Spellings that filters treat as equal, such as 1 and "1",
// share an ordinal. REQUIRES: mu held.
func (o *ordinals) ordinalOf(raw []byte) uint16 {
	value, _, _ := entity.Value(raw)
	if ordinal, known := o.byValue[string(value)]; known {
		return ordinal
	}
	if len(o.values) == maxOrdinals {
		o.full = true
		return noOrdinal
	}

	ordinal, kept := uint16(len(o.values)), string(value)
	o.byValue[kept] = ordinal
	o.values = append(o.values, kept)
	o.textBytes += len(kept)
	return ordinal
}
