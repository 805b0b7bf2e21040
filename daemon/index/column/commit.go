package column

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/state"
)

// Rewriting compacts a block into a single segment without stale values. All blocks in a place are rewritten
// when it fills up, and after enough deletions. After updates, a single block is rewritten probabilistically,
// so that the decision needs no reads.
const (
	// rewriteUpdates is the average number of cell updates between rewrites of a block.
	rewriteUpdates = BlockItems / 2
	// segmentUpdates is the fixed cost of appending a segment, measured in cell updates. It accounts for
	// readers having to merge the segments.
	segmentUpdates = 3
	// A place is rewritten once its deleted items reach 1/rewriteShare of its live items, so an empty place
	// disappears.
	rewriteShare = 2
	// maxRewrittenBytes limits the block data that one batch reads for rewrites. Further rewrites are
	// deferred, because evenly spread deletions would otherwise rewrite a whole collection at once.
	maxRewrittenBytes = 16 << 20
)

// commit holds the state for one call to Writer.Commit.
type commit struct {
	store *state.Store
	view  *state.View
	batch *state.Batch
	index uint64
	*scratch

	groups    map[string]*changedGroup // by key
	rewritten int                      // bytes
}

// scratch holds buffers and caches that are reused across commits.
type scratch struct {
	encoder      encoder
	stored       Block
	key, segment []byte

	// enclosed caches bounds that each block's stored bounds are known to include. Most new values fall
	// within them and need no bounds entry, which would double the keys written for a single item.
	enclosed map[BlockKey]Bounds
}

// maxEnclosed is the size at which scratch.enclosed is cleared.
const maxEnclosed = 2 * (maxColumns + denseColumns)

// changedGroup buffers the changes to one bounds record.
type changedGroup struct {
	entries   []byte
	rewritten []uint32 // blocks whose previous entries are obsolete
}

func (c *commit) writePlace(p *changedPlace) error {
	var err error
	switch {
	case p.replaces:
		err = c.rewritePlace(p, Bits{})
	case p.full || p.deletions > 0:
		err = c.maybeRewritePlace(p)
	}
	if err != nil {
		return err
	}

	for _, column := range slices.SortedFunc(maps.Keys(p.columns), ID.compare) {
		if err := c.writeBlock(p, column); err != nil {
			return err
		}
	}

	if p.directory != nil {
		p.directory.write(c.batch, p.place)
	}
	return nil
}

// writeBlock appends column's buffered changes to its block, or rewrites the block if it is due for
// compaction.
func (c *commit) writeBlock(p *changedPlace, column ID) error {
	k, changes := p.key(column), p.columns[column]
	c.key = k.append(c.key[:0])
	if !c.rewriteDue(k, changes.updates) {
		bounds := c.encode(column, changes.cells)
		c.batch.Append(c.key, c.segment)
		c.noteBounds(k, bounds, false)
		return nil
	}

	record, _, err := c.view.Get(c.key)
	if err := cmp.Or(err, c.decode(record)); err != nil {
		return err
	}
	c.rewriteBlock(p, column, Bits{})
	return nil
}

// rewriteDue decides pseudo-randomly whether to rewrite block k after the given number of updates.
func (c *commit) rewriteDue(k BlockKey, updates int) bool {
	if updates == 0 || c.rewritten >= maxRewrittenBytes {
		return false
	}
	if k.Column.hasSignatures() { // A signature block covers only one part, so it fills with stale cells sooner.
		updates *= BlockParts
	}

	// Fibonacci hashing spreads consecutive log indexes and block numbers evenly over [0, rewriteUpdates).
	draw := (c.index<<22 + uint64(k.Block)) * 0x9e3779b97f4a7c15 >> 32 * rewriteUpdates >> 32
	return draw < uint64(updates+segmentUpdates)
}

// maybeRewritePlace compacts the place's blocks and drops deleted items, if a rewrite is due. Any changes
// that it writes are removed from p.
func (c *commit) maybeRewritePlace(p *changedPlace) error {
	// Every item has a Created cell that changes only on deletion, so this block gives both the live and the
	// deleted count.
	created, err := Read(c.view, p.key(Created))
	if err != nil {
		return err
	}
	existing := created.Having()
	for _, cell := range p.columns[Created].cells {
		existing.Set(cell.offset, len(cell.values) > 0)
	}

	items, deleted := existing.Len(), created.removed+p.deletions
	due := p.full || deleted*rewriteShare >= items
	if !due || items > 0 && c.rewritten >= maxRewrittenBytes {
		return nil
	}
	if err := p.loadDirectory(c.store); err != nil {
		return err
	}
	return c.rewritePlace(p, existing.Not())
}

func (c *commit) rewritePlace(p *changedPlace, absent Bits) error {
	lower, upper := p.keys()
	err := c.view.Scan(lower, upper, func(key, record []byte) error {
		k, _ := ParseBlockKey(key)
		if k.Column == directoryID {
			return nil
		}
		if p.replaces || absent.Len() == BlockItems { // None of the stored cells survive, so skip decoding them.
			record = nil
		}
		if err := c.decode(record); err != nil {
			return err
		}

		having := c.stored.Having()
		tidy := c.stored.segments == 1 && c.stored.removed == 0 && having.And(&absent) == Bits{}
		if !tidy || p.columns[k.Column] != nil {
			c.rewriteBlock(p, k.Column, absent)
		}
		return nil
	})
	if err != nil {
		return err
	}

	c.stored.reset()
	for _, column := range slices.SortedFunc(maps.Keys(p.columns), ID.compare) {
		c.rewriteBlock(p, column, absent)
	}
	return nil
}

// decode decodes record into c.stored.
func (c *commit) decode(record []byte) error {
	c.rewritten += len(record)
	c.stored.reset()
	return c.stored.extend(record)
}

// rewriteBlock merges c.stored with column's buffered changes into a single segment, keeping the latest cell
// of each item not in dropped. It removes the changes from p. REQUIRES: p.directory is loaded.
func (c *commit) rewriteBlock(p *changedPlace, column ID, dropped Bits) {
	var cells []changedCell
	if changes := p.columns[column]; changes != nil {
		cells = changes.cells
		delete(p.columns, column)
	}

	// Walk backwards and mark each offset as dropped, so that an item's latest cell hides both its earlier
	// changes and its stored cell.
	for i, cell := range slices.Backward(cells) {
		if dropped.Has(cell.offset) {
			cells[i].values = nil
		}
		dropped.Add(cell.offset)
	}

	c.encoder.addBlock(&c.stored, &dropped)
	bounds := c.encode(column, slices.DeleteFunc(cells, func(cell changedCell) bool { return len(cell.values) == 0 }))

	k := p.key(column)
	c.key = k.append(c.key[:0])
	if bounds.Empty() {
		c.batch.Delete(c.key)
		p.directory.remove(column)
	} else {
		c.batch.Set(c.key, c.segment)
	}
	c.noteBounds(k, bounds, true)
}

// encode adds cells to the encoder, flushes it into c.segment, and returns the segment's bounds.
func (c *commit) encode(column ID, cells []changedCell) (bounds Bounds) {
	for _, cell := range cells {
		c.encoder.add(column, cell.offset, cell.values)
	}
	c.segment, bounds = c.encoder.finish(c.segment[:0])
	return bounds
}

// noteBounds widens the bounds of a block, or replaces them if it was rewritten.
func (c *commit) noteBounds(k BlockKey, bounds Bounds, rewritten bool) {
	known := c.enclosed[k]
	if rewritten {
		known = Bounds{}
	} else if known.union(bounds) == known {
		return
	}
	if c.enclosed == nil || len(c.enclosed) >= maxEnclosed {
		c.enclosed = map[BlockKey]Bounds{}
	}
	c.enclosed[k] = known.union(bounds)

	c.key = k.appendGroupKey(c.key[:0])
	g := c.groups[string(c.key)]
	if g == nil {
		g = &changedGroup{}
		c.groups[string(c.key)] = g
	}

	g.entries = appendEntry(g.entries, k.Block, bounds)
	if rewritten {
		g.rewritten = append(g.rewritten, k.Block%GroupBlocks)
	}
}

func (c *commit) writeBounds() error {
	for _, key := range slices.Sorted(maps.Keys(c.groups)) {
		changes := c.groups[key]
		c.key = append(c.key[:0], key...)
		if len(changes.rewritten) == 0 {
			c.batch.Append(c.key, changes.entries)
			continue
		}

		var g Group
		record, _, err := c.view.Get(c.key)
		err = cmp.Or(err, g.Widen(record))
		for _, block := range changes.rewritten {
			g[block] = Bounds{}
		}
		if err := cmp.Or(err, g.Widen(changes.entries)); err != nil {
			return fmt.Errorf("write the bounds %x: %w", c.key, err)
		}

		c.segment = c.segment[:0]
		for block, bounds := range g {
			c.segment = appendEntry(c.segment, uint32(block), bounds)
		}
		if len(c.segment) == 0 {
			c.batch.Delete(c.key)
		} else {
			c.batch.Set(c.key, c.segment)
		}
	}
	return nil
}
