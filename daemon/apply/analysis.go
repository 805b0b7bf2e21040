package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/text"
)

// analysis returns the version of the analysis that the log has come to.
func (m *Machine) analysis() text.Version {
	switch {
	case m.features.Has(ident.CapTitles):
		return text.Version3
	case m.features.Has(ident.CapFinding):
		return text.Version2
	}
	return text.Version1
}

// upgradeAnalysis moves collections to the version of the analysis that the log has come to: those of version 1, and those for which that
// costs nothing because they have no items. The others stay as they are until a user asks. Copies of shards see the change in the schemas
// that they follow.
func (t *txn) upgradeAnalysis() {
	for _, name := range slices.Sorted(maps.Keys(t.m.collections)) {
		c := t.m.collections[name]
		isEmpty := !c.Sharded && !t.m.indexes[c.ID].hasItems()
		if c.Analysis < t.m.analysis() && (c.Analysis == text.Version1 || isEmpty) {
			was := c.Schema
			c.Analysis = t.m.analysis()
			t.changed(c)
			t.analyseAgain(&was, c)
		}
	}
}

// hasItems reports whether an index, which may be nil, has or awaits any item.
func (x *index) hasItems() bool { return x != nil && uint64(x.Items)+x.Unindexed() > 0 }

// analyseAgain begins a walk through a collection that has items, if their terms differ from those with its former schema. Until the walk
// reaches an item, that is found by its former terms.
func (t *txn) analyseAgain(was *entity.Schema, now *entity.Collection) {
	if was.AnalysesAlike(&now.Schema) || !t.m.indexes[now.ID].hasItems() {
		return
	}
	x := t.index(now.ID)
	x.Left, x.After = max(x.Left, x.Items+x.Pending), ""
	if now.Analysis < text.Version3 { // Members of earlier releases may read the record.
		return
	}

	former := append(strings.Split(x.Former, " "), was.Searched().Language)
	former = slices.DeleteFunc(former, func(language string) bool { return language == "" || language == now.Searched().Language })
	slices.Sort(former)
	x.Former = strings.Join(slices.Compact(former), " ")
}
