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
func (m *Machine) analysis() text.Version { return latestAnalysis(m.features) }

// latestAnalysis returns the version of the analysis for the new collections of a log with some features.
func latestAnalysis(features ident.Capabilities) text.Version {
	switch {
	case features.Has(ident.CapProse):
		return text.Version4
	case features.Has(ident.CapTitles):
		return text.Version3
	case features.Has(ident.CapFinding):
		return text.Version2
	}
	return text.Version1
}

// upgradeAnalysis moves collections after the log has added to the features before. Copies of shards see the change in the schemas that
// they follow.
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

// upgradedAnalysis returns the version of the analysis that a collection has after a change of the features. x is its index, or nil.
func upgradedAnalysis(c *entity.Collection, x *index, before, now ident.Capabilities) text.Version {
	latest := latestAnalysis(now)
	isEmpty := !c.Sharded && !x.hasItems()
	if !now.Has(ident.CapAnalyses) {
		// Members of earlier releases apply the same log, and move these collections.
		if c.Analysis == text.Version1 || isEmpty {
			return max(c.Analysis, latest)
		}
		return c.Analysis
	}

	// The bootstrap has created the default collection before the log could say which versions it knows.
	isUntouched := c.Version == 1 && x == nil
	wasOnlyVersion := latestAnalysis(before) == text.Version1
	switch {
	case latest == latestAnalysis(before):
		return c.Analysis
	case isUntouched, wasOnlyVersion && isEmpty:
		return latest
	case wasOnlyVersion: // Version 2 finds all that version 1 has found.
		return text.Version2
	}
	return c.Analysis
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
	if !t.notesFormerLanguages(now) {
		return
	}

	former := append(strings.Split(x.Former, " "), was.Searched().Language)
	former = slices.DeleteFunc(former, func(language string) bool { return language == "" || language == now.Searched().Language })
	slices.Sort(former)
	x.Former = strings.Join(slices.Compact(former), " ")
}

// notesFormerLanguages reports whether the index of c may list its former languages. Members of earlier releases may read that record, or
// compare it with their own.
func (t *txn) notesFormerLanguages(c *entity.Collection) bool {
	if c.Analysis != text.Version2 {
		return c.Analysis >= text.Version3
	}
	return t.m.features.Has(ident.CapAnalyses) || t.m.isCopy && c.LogUsesTitles
}
