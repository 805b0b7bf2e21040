package column

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// changedPlace buffers the new cells for a place.
type changedPlace struct {
	place
	columns   map[ID]*changedColumn
	directory *directory // includes new columns; loaded on first use

	// Once complete, spilled is a superset of the spilled items. Until then it omits items from earlier
	// batches.
	spilled  Bits
	complete bool

	deletions int
	full      bool // this batch created the item at the last offset
	replaces  bool // the changes cover all items and replace the stored data
}

// changedColumn buffers a block's new cells, in order.
type changedColumn struct {
	cells   []changedCell
	updates int // number of cells that may replace stored ones
}

type changedCell struct {
	offset uint32
	values [][]byte
}

func newChangedPlace(at place) *changedPlace {
	return &changedPlace{place: at, columns: map[ID]*changedColumn{}}
}

// has reports whether column exists in the place. REQUIRES: p.directory is loaded.
func (p *changedPlace) has(column ID) bool {
	return p.columns[column] != nil || p.directory.has(column) // The map is faster.
}

// builder converts item changes into cells. The zero value is ready to use.
type builder struct {
	paths    paths
	frequent frequentPaths
	arena    arena

	// The current item.
	to      *changedPlace
	offset  uint32
	updated bool   // this is an update, so it may replace stored cells
	version uint64 // entity.Item.Version
	layouts [versions]layout
	// rearranged is set if the Layouts cell must be rewritten. Moving values between array elements can
	// change the result of an element condition without changing any path's set of values.
	rearranged bool

	// Scratch.
	maker   cellMaker
	text    []byte
	changed []int32
	// reordered lists the paths whose value sets are unchanged, but whose cells must be rewritten in the new
	// layout's order.
	reordered []int32
}

// begin selects the item that the following calls apply to.
func (b *builder) begin(to *changedPlace, number uint32, updated bool) {
	b.to = to
	b.offset = number % BlockItems
	b.updated = updated
}

// set buffers a copy of cell as the current item's cell in column. An empty cell clears the item's values.
func (b *builder) set(column ID, cell ...[]byte) {
	changes := b.to.columns[column]
	if changes == nil {
		changes = &changedColumn{}
		b.to.columns[column] = changes
	}

	copied := changedCell{b.offset, b.arena.copyCell(cell)}
	if last := len(changes.cells) - 1; last >= 0 && changes.cells[last].offset == b.offset {
		changes.cells[last] = copied
		return
	}
	changes.cells = append(changes.cells, copied)
	if b.updated {
		changes.updates++
	}
}

// create builds the cells for a new item. REQUIRES: to.directory is loaded.
func (b *builder) create(to *changedPlace, number uint32, id string, item *entity.Item) {
	b.begin(to, number, false)
	b.version = item.Version
	to.full = to.full || b.offset == BlockItems-1

	b.text = entity.AppendString(b.text[:0], id)
	b.set(IDs, b.text)
	b.text = strconv.AppendInt(b.text[:0], item.Created, 10)
	b.set(Created, b.text)

	b.paths.split(nil, item.Attrs)
	b.setAll()
	if cell := b.layouts[present].of(&b.paths, present); len(cell) > 0 {
		b.set(Layouts, cell...)
	}
	b.paths.release()
}

// delete removes an item from the columns that record existence. Its other cells are removed when the place
// is rewritten, so the cost does not depend on the item's shape.
func (b *builder) delete(to *changedPlace, number uint32) {
	b.begin(to, number, false)
	to.deletions++
	b.set(IDs)
	b.set(Created)
}

// setAll builds all attribute cells for the item's new version, assuming that it has none yet.
func (b *builder) setAll() {
	nodes := b.paths.inOrderOfAdmission()
	var needs itemNeeds
	for _, at := range nodes {
		b.setAdmitted(at, &needs)
	}
	b.sign(nodes, needs)
}

// itemNeeds tracks how much of its size budget an item has used, and whether it needs a signature.
type itemNeeds struct {
	bytes  int  // counted towards maxItemBytes
	spills bool // a changed path has no cell
	refers bool // a changed path has a reference

	dense, densityKnown bool // see isDense
}

// setAdmitted creates the cell for node at if its path is admitted, and otherwise marks the item as spilled.
func (b *builder) setAdmitted(at int32, needs *itemNeeds) {
	if needs.bytes < maxItemBytes {
		if column, ok := b.admit(at, needs); ok {
			b.setValues(column, at, needs)
			return
		}
	}
	needs.spills = true
}

// setValues sets the item's cell in column to the new values of node at.
func (b *builder) setValues(column ID, at int32, needs *itemNeeds) {
	cell, size := b.maker.cellAt(&b.paths, at)
	b.set(column, cell...)
	needs.bytes += max(size-smallCellBytes, 0)
	needs.refers = needs.refers || isReference(cell)
}

// sign rewrites the item's signature if a changed path was spilled or stored as a reference. nodes lists all
// paths at which the item has values.
func (b *builder) sign(nodes []int32, needs itemNeeds) {
	if needs.spills {
		b.set(Spilled, []byte("true"))
		b.to.spilled.Add(b.offset)
	}
	if needs.spills || needs.refers {
		b.text = appendSignature(b.text[:0], b.version, &b.paths, nodes)
		b.set(Signatures(b.offset/PartItems), b.text)
	}
}

// compare collects the paths at which before and after differ in b.changed. It reports whether any path has
// lost all its values.
func (b *builder) compare(before, after *entity.Item) (lost bool) {
	b.version = after.Version
	b.paths.split(before.Attrs, after.Attrs)
	b.changed = b.changed[:0]
	for at := range int32(len(b.paths.nodes)) {
		if b.paths.differs(at, &b.maker.distinct) {
			b.changed = append(b.changed, at)
			lost = lost || !b.paths.has(at, present)
		}
	}

	b.compareLayouts()
	b.rearranged = b.rearranged || b.paths.reordersCoordinates()
	b.rearranged = b.rearranged && !bytes.Equal(before.Attrs, after.Attrs)
	return lost
}

// changedColumns returns the sorted columns of the changed paths. If there are more than Changes can list, it
// returns just enough to overflow it, including the entity.SKUAttribute column if that changed.
func (b *builder) changedColumns() (columns []ID) {
	for i, at := range b.changed {
		n := &b.paths.nodes[at]
		isSKU := n.parent == 0 && string(n.segment) == entity.SKUAttribute
		if i < 2*maxTags || isSKU {
			columns = append(columns, b.paths.column(at))
		}
	}
	slices.SortFunc(columns, ID.compare)
	return columns
}

// update applies the differences found by compare to the item's cells. REQUIRES: to.directory is loaded, and
// so is to.spilled if compare reported a lost path.
func (b *builder) update(to *changedPlace, number uint32) {
	b.begin(to, number, true)
	wasSpilled := to.spilled.Has(b.offset)
	if b.rearranged {
		b.set(Layouts, b.layouts[present].cell...)
	}

	// If more paths have changed than the place has columns, it is cheaper to clear every column and rebuild
	// the item's cells.
	if len(b.changed) > max(to.directory.len(), crowdedMembers) {
		for _, column := range to.directory.columns {
			b.set(column)
		}
		if wasSpilled {
			b.set(Spilled)
			b.set(Signatures(b.offset / PartItems))
		}
		b.setAll()
		return
	}

	nodes := b.paths.inOrderOfAdmission()
	var needs itemNeeds
	for _, at := range b.changed {
		column := b.paths.column(at)
		exists := to.has(column)
		switch {
		case !b.paths.has(at, present):
			needs.spills = needs.spills || wasSpilled // A cache may hold values derived from the previous version.
			if exists {
				b.set(column)
			}
		case !exists:
			b.setAdmitted(at, &needs)
		case needs.bytes < maxItemBytes:
			b.setValues(column, at, &needs)
		default:
			needs.spills = true
			b.set(column)
		}
	}

	for _, at := range b.reordered {
		if column := b.paths.column(at); to.has(column) {
			b.setValues(column, at, &needs)
		}
	}
	b.sign(nodes, needs)
}

// compareLayouts compares the item's old and new layouts, and sets b.rearranged and b.reordered. REQUIRES:
// b.changed is complete.
func (b *builder) compareLayouts() {
	was, is := &b.layouts[former], &b.layouts[present]
	b.rearranged = !slices.EqualFunc(was.of(&b.paths, former), is.of(&b.paths, present), bytes.Equal)

	// Readers cache results for an item with a partial layout until the layout is rewritten.
	b.rearranged = b.rearranged || is.partial

	b.reordered = b.reordered[:0]
	for _, at := range is.described {
		_, changed := slices.BinarySearch(b.changed, at)
		_, wasDescribed := slices.BinarySearch(was.described, at)
		isSame := b.paths.hasSameSequence(at)
		if !changed && (!wasDescribed || !isSame) {
			b.reordered = append(b.reordered, at)
		}

		// Readers also cache results for a path that is spilled or stored as a reference, so any reordering
		// must rewrite the layout.
		b.rearranged = b.rearranged || !changed && !isSame
	}
}
