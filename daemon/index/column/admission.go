package column

// These limits determine which of an item's paths get cells. Ordinary attributes should always get them, even
// alongside a map with thousands of keys. The map's keys should get cells only if many items share them.
const (
	// maxColumns limits the attribute columns in a place that is not dense. It allows for a catalogue in
	// which each of a hundred categories has its own attributes.
	maxColumns = 2048
	// Paths that may be map keys get no new columns beyond these limits, which reserves some for attributes
	// added later.
	maxNestedColumns  = maxColumns - 128
	maxCrowdedColumns = 512
	// freeColumns is the number of columns given to ordinary paths on first sight. The rest are reserved for
	// frequent paths.
	freeColumns = 128

	// A place is dense for an item that has values in at least 1/denseShare of its columns. That happens when
	// items share the keys of a map, such as stock per store. Each column then serves many items, so the work
	// is still proportional to their size, and the limits above rise by denseColumns.
	denseShare   = 3
	denseColumns = 3072

	// maxItemBytes limits the total size of an item's cells, and with it the cost of writing the item and
	// rewriting its place. The first smallCellBytes of each cell are exempt, because the column limits
	// already bound them.
	maxItemBytes   = 8 << 10
	smallCellBytes = 24
	// maxPathBytes is the length of the longest path worth hashing. Filters cannot refer to longer paths, not
	// counting escapes.
	maxPathBytes = 1024

	// crowdedMembers is the number of keys above which an object is treated as a map. The paths under it are
	// called crowded.
	crowdedMembers = 64
	// maxOrdinaryPaths is the number of paths in an item after which the rest also count as crowded.
	maxOrdinaryPaths = 512
)

// inOrderOfAdmission returns the nodes that have values in the item's new version, crowded nodes last. The
// result is valid until the next call.
func (p *paths) inOrderOfAdmission() []int32 {
	p.order = p.order[:0]
	for i := 1; i < len(p.nodes); i++ {
		n, parent := &p.nodes[i], &p.nodes[p.nodes[i].parent]
		n.crowded = parent.crowded || parent.children > crowdedMembers || len(p.order) >= maxOrdinaryPaths
		if n.newest[present] != 0 && !n.crowded {
			p.order = append(p.order, int32(i))
		}
	}
	for i := range p.nodes {
		if n := &p.nodes[i]; n.newest[present] != 0 && n.crowded {
			p.order = append(p.order, int32(i))
		}
	}
	return p.order
}

// admit returns the column for a path at which the item has no cell yet, adding it to the directory if
// necessary. It returns false if the path is not admitted.
func (b *builder) admit(at int32, needs *itemNeeds) (ID, bool) {
	n, d := &b.paths.nodes[at], b.to.directory
	if n.length > maxPathBytes {
		return ID{}, false
	}

	// Most crowded paths occur in only one item, so reject them before computing their column ID.
	if n.crowded && !b.frequent.note(n.hash) {
		return ID{}, false
	}
	column := b.paths.column(at)
	if b.to.has(column) {
		return column, true
	}

	if d.len() >= n.columnLimit()+denseColumns {
		return ID{}, false
	}
	if !n.crowded && d.len() >= freeColumns && !b.frequent.note(n.hash) {
		return ID{}, false
	}
	if d.len() >= n.columnLimit() && !b.isDense(needs) {
		return ID{}, false
	}
	d.add(column)
	return column, true
}

// isDense reports whether the place is dense for the current item. The result is cached in needs, because
// computing it may hash all of the item's paths. REQUIRES: inOrderOfAdmission has been called for the item.
func (b *builder) isDense(needs *itemNeeds) bool {
	if needs.densityKnown {
		return needs.dense
	}

	missing := b.to.directory.len() / denseShare
	for left := b.paths.order; missing > 0 && missing <= len(left); left = left[1:] {
		if b.paths.nodes[left[0]].length <= maxPathBytes && b.to.has(b.paths.column(left[0])) {
			missing--
		}
	}
	needs.densityKnown, needs.dense = true, missing == 0
	return needs.dense
}

// columnLimit returns the column count at which a place stops admitting this path, unless it is dense.
func (n *node) columnLimit() int {
	switch {
	case n.crowded:
		return maxCrowdedColumns
	case n.parent != 0:
		return maxNestedColumns
	}
	return maxColumns
}

const (
	// frequentCount is the number of recent items in which a path must occur to count as frequent.
	frequentCount = 8
	// The buckets hold several times as many paths as the largest item has keys, so one item cannot evict a
	// recurring path.
	frequentBuckets = 2048
	bucketPaths     = 8
)

// frequentPaths finds the heavy hitters in a stream of paths, in constant memory. Each bucket is a
// Misra-Gries summary. It only chooses between two correct representations, so it may be inexact and need not
// survive a restart. The zero value is ready to use.
type frequentPaths struct {
	buckets *[frequentBuckets][bucketPaths]pathCount // allocated on first use; ordinary items never need it
}

type pathCount struct{ tag, count uint32 }

// note counts an occurrence of the path with the given hash, and reports whether the path is frequent.
func (f *frequentPaths) note(hash uint64) bool {
	if f.buckets == nil {
		f.buckets = new([frequentBuckets][bucketPaths]pathCount)
	}
	bucket, tag := &f.buckets[hash%frequentBuckets], uint32(hash>>32)

	rarest := &bucket[0]
	for i := range bucket {
		entry := &bucket[i]
		if entry.tag == tag {
			// Capping the count lets a disused path be evicted quickly.
			entry.count = min(entry.count+1, 2*frequentCount)
			return entry.count >= frequentCount
		}
		if entry.count < rarest.count {
			rarest = entry
		}
	}

	if rarest.count > 1 {
		rarest.count--
	} else {
		*rarest = pathCount{tag, 1}
	}
	return false
}
