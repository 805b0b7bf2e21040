package column

// reordersCoordinates reports whether the coordinates of a GeoJSON object have another sequence in the present version. A cell has only
// the set of an item's values, so it does not show that a latitude and a longitude were swapped. The item's cell in Layouts is therefore
// written again, which outdates the places that readers have derived from it.
func (p *paths) reordersCoordinates() bool {
	for at := range int32(len(p.nodes)) {
		if string(p.nodes[at].segment) == "coordinates" && !p.hasSameSequence(at) {
			return true
		}
	}
	return false
}
