package apply

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// analysis returns the latest analyzer version that the log supports.
func (m *Machine) analysis() text.Version { return latestAnalysis(m.features) }

// latestAnalysis returns the analyzer version that new collections get when features are active.
func latestAnalysis(features ident.Capabilities) text.Version {
	switch {
	case features.Has(ident.CapSync):
		return text.Version5
	case features.Has(ident.CapProse):
		return text.Version4
	case features.Has(ident.CapTitles):
		return text.Version3
	case features.Has(ident.CapFinding):
		return text.Version2
	}
	return text.Version1
}

// upgradeAnalysis upgrades collections' analyzer versions after new capabilities are activated. before is the
// previous set of capabilities. Shard replicas pick up the change from the schemas.
func (t *txn) upgradeAnalysis(before ident.Capabilities) {
	for _, name := range slices.Sorted(maps.Keys(t.m.collections)) {
		c := t.m.collections[name]
		if next := upgradedAnalysis(c, t.m.indexes[c.ID], before, t.m.features); next != c.Analysis {
			was := c.Schema
			c.Analysis = next
			t.changed(c)
			t.analyseAgain(&was, c)
		}
	}
}

// upgradedAnalysis returns the analyzer version that c should have when the capabilities change from before
// to now. x is its index, or nil.
func upgradedAnalysis(c *entity.Collection, x *index, before, now ident.Capabilities) text.Version {
	latest := latestAnalysis(now)
	isEmpty := !c.Sharded && !x.hasItems()
	if !now.Has(ident.CapAnalyses) {
		return formerUpgradedAnalysis(c, latest, isEmpty)
	}

	// The default collection is created at bootstrap, before any capability is active.
	isUntouched := c.Version == 1 && x == nil
	wasOnlyVersion := latestAnalysis(before) == text.Version1
	switch {
	case latest == latestAnalysis(before):
		return c.Analysis
	case isUntouched, wasOnlyVersion && isEmpty:
		return latest
	case wasOnlyVersion: // Version 2 matches everything that version 1 did.
		return text.Version2
	}
	return c.Analysis
}

// hasItems reports whether x contains any indexed or pending items. x may be nil.
func (x *index) hasItems() bool { return x != nil && uint64(x.Items)+x.Unindexed() > 0 }

// analyseAgain starts reindexing a non-empty collection if the change from schema was affects its terms.
// Until an item is reindexed, it is still found by its old terms.
func (t *txn) analyseAgain(was *entity.Schema, now *entity.Collection) {
	if was.AnalysesAlike(&now.Schema) || !t.m.indexes[now.ID].hasItems() {
		return
	}
	x := t.index(now.ID)
	x.FormerFields = t.formerFields(was, now, &x.Index)
	x.Left, x.After = max(x.Left, x.Items+x.Pending), ""
	if !t.notesFormerLanguages(now) {
		return
	}

	former := append(strings.Split(x.Former, " "), was.Searched().Language)
	former = slices.DeleteFunc(former, func(language string) bool { return language == "" || language == now.Searched().Language })
	slices.Sort(former)
	x.Former = strings.Join(slices.Compact(former), " ")
}

// formerFields returns the FormerFields of x for the reindexing that the change from schema was starts.
func (t *txn) formerFields(was *entity.Schema, now *entity.Collection, x *entity.Index) entity.FieldSet {
	isSupported := t.m.features.Has(ident.CapSync) || t.m.isCopy && now.LogUsesSync
	if !isSupported {
		return ""
	}

	fields := entity.FieldSetOf(was.Searched().Fields)
	if x.Left > 0 { // Some items still have the words of even earlier settings.
		return fields.Union(x.FormerFields)
	}
	return fields
}

// notesFormerLanguages reports whether c's index record may list its previous languages. Earlier releases
// did not, so their entries must not either; see oldentries.go.
func (t *txn) notesFormerLanguages(c *entity.Collection) bool {
	if c.Analysis != text.Version2 {
		return c.Analysis >= text.Version3
	}
	return t.m.features.Has(ident.CapAnalyses) || t.m.isCopy && c.LogUsesTitles
}
