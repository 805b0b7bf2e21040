package column

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/daemon/entity"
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
	full      bool // its last item has been created
	replaces  bool // the changes cover all items and replace the stored data
}

// changedColumn buffers a block's new cells, in order.
type changedColumn struct {
	cells   []changedCell
	updates int // how many of them may replace stored ones
}

type changedCell struct {
	offset uint32
	values [][]byte
}

func newChangedPlace(at place) *changedPlace {
	return &changedPlace{place: at, columns: map[ID]*changedColumn{}}
}

// has reports whether the place has a column. REQUIRES: it has its directory.
func (p *changedPlace) has(column ID) bool {
	return p.columns[column] != nil || p.directory.has(column) // The map is faster.
}

// builder turns the changes of items into cells. The zero builder is ready.
type builder struct {
	paths    paths
	frequent frequentPaths
	arena    arena

	// The item that is being changed.
	to      *changedPlace
	offset  uint32
	updated bool   // it has had cells before
	version uint64 // entity.Item.Version
	layouts [versions]layout
	// rearranged reports that a condition on one element may now hold where it did not, even if no set of values has changed.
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

// set gives the item a copy of a cell, which is empty if the item has no values in the column.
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

// create gives a new item its cells. REQUIRES: the place has its directory.
func (b *builder) create(to *changedPlace, number uint32, id string, item *entity.Item) {
	b.begin(to, number, false)
	b.version = item.Version
	to.full = to.full || b.offset == BlockItems-1

	b.text = entity.AppendString(b.text[:0], id)
	b.set(IDs, b.text)
	b.text = strconv.AppendUint(b.text[:0], item.Created, 10)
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

// setAll sets the cells for the present version of an item that has none.
func (b *builder) setAll() {
	nodes := b.paths.inOrderOfAdmission()
	var needs itemNeeds
	for _, at := range nodes {
		b.setAdmitted(at, &needs)
	}
	b.sign(nodes, needs)
}

// itemNeeds collects what the cells of an item have used, and what they have left out.
type itemNeeds struct {
	bytes  int  // counted towards maxItemBytes
	spills bool // a changed path has no cell
	refers bool // a changed path has a reference

	dense, densityKnown bool // see isDense
}

// setAdmitted sets the cell for a path at which the item has none, if it is admitted.
func (b *builder) setAdmitted(at int32, needs *itemNeeds) {
	if needs.bytes < maxItemBytes {
		if column, ok := b.admit(at, needs); ok {
			b.setValues(column, at, needs)
			return
		}
	}
	needs.spills = true
}

// setValues sets the cell in a column to the present values at a node.
func (b *builder) setValues(column ID, at int32, needs *itemNeeds) {
	cell, size := b.maker.cellAt(&b.paths, at)
	b.set(column, cell...)
	needs.bytes += max(size-smallCellBytes, 0)
	needs.refers = needs.refers || isReference(cell)
}

// sign writes the signature of an item with values at these nodes, if readers derive values that have changed.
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

// compare finds the paths at which two versions of an item differ. It reports whether the present one has lost any of its paths.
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

// update changes the cells of an item after compare. REQUIRES: the place has its directory, and all its spilled items if a path is lost.
func (b *builder) update(to *changedPlace, number uint32) {
	b.begin(to, number, true)
	wasSpilled := to.spilled.Has(b.offset)
	if b.rearranged {
		b.set(Layouts, b.layouts[present].cell...)
	}

	// The work is bounded by the smaller of two numbers: the changed paths, and the columns in which the item can have cells.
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

// compareLayouts finds what a change of the item means for its layout. REQUIRES: b.changed is complete.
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

		// Likewise if the cell is a reference, or if the path has none.
		b.rearranged = b.rearranged || !changed && !isSame
	}
}
