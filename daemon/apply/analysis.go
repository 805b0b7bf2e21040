package apply

import (
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/text"
)

// analysis returns the version of the analysis that the log has come to.
func (m *Machine) analysis() text.Version {
	if m.features.Has(ident.CapFinding) {
		return text.Version2
	}
	return text.Version1
}

// upgradeAnalysis moves the collections to the version of the analysis that the log has come to. A walk indexes their items
// again; until it reaches an item, that is found by its former terms. Copies of shards see the change in the schemas that they follow.
func (t *txn) upgradeAnalysis() {
	for _, name := range slices.Sorted(maps.Keys(t.m.collections)) {
		if c := t.m.collections[name]; c.Analysis < t.m.analysis() {
			c.Analysis = t.m.analysis()
			t.changed(c)
			t.walkAgain(c.ID)
		}
	}
}
