package column

// reordersCoordinates reports whether a GeoJSON object's coordinates have changed order. A cell holds only a
// set of values, so it does not show that a latitude and longitude were swapped. The item's Layouts cell is
// rewritten in that case, which invalidates the locations that readers have cached.
func (p *paths) reordersCoordinates() bool {
	for at := range int32(len(p.nodes)) {
		if string(p.nodes[at].segment) == "coordinates" && !p.hasSameSequence(at) {
			return true
		}
	}
	return false
}
