package apply

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file gives log entries of earlier releases the effect that those releases gave them.
//
// No member of such a release runs beside this version, but its entries are still applied: when a member replays its log
// after an upgrade, when it catches up with members that had already applied them, and when a backup is restored. Any other
// effect would make the members' states diverge, or change the outcome of an acknowledged write. The capabilities that were
// active at an entry's position therefore decide its effect, and these branches stay even though every cluster activates
// ident.Baseline before it serves. The recorded states in testenv/compat/replay verify them.
//
// The functions below exist only for old entries. Where the difference is a single condition, it stays in the function that it
// affects:
//
//	before       | an entry                                               | see
//	-------------+--------------------------------------------------------+---------------------------------------------
//	search       | gives items no numbers, and does not index them        | number
//	interactions | keeps shorter histories, and none in shards            | interactions.go, signal
//	bulk         | indexes in fixed steps, and has no bulk writes         | stepOf, write, index.go
//	erasure      | is void if it deletes an unknown user                  | deleteUser
//	finding      | stores interactions without times, refuses centroids   | timed, replaceCentres
//	notes        | keeps the details of refusals in the digest            | moveToNote
//	applied      | leaves no tombstones, scopes or change positions       | buryUser, remember, noteChange, creation,
//	             |                                                        | enterHistory, sources.go, writes.go
//	changes      | reindexes unchanged items, one collection at a time    | reindex, index.go
//	lasting      | creates collections without a history retention        | retention
//	once         | treats a token's signal like any keyed write           | countsOnce, forgetCounted
//	work         | removes any number of terms at once                    | mayShrink
//	titles       | starts each indexing step at the lowest number         | nextRound
//	analyses     | records no former languages for analyzer version 2     | notesFormerLanguages
//	repeats      | does not count repeated interactions                   | counted
//	dated        | refuses to purge a history from a missing collection   | purgeHistory
//	             | shows every user deletion to limited keys              | buryUser, adoptDeletion, seenusers.go
//
// latestAnalysis lists the analyzer version that new collections got at each stage.

// checkKeyLimit enforces the limit on idempotency keys that applied until the "applied" capability. Outbox operations
// are exempt, because they have already been acknowledged.
func (w *writer) checkKeyLimit() *command.Refusal {
	limited := !w.m.features.Has(ident.CapApplied) && w.origin.IsZero()
	kept := w.m.receipts.Now + w.m.receipts.Earlier
	if !limited || kept < uint64(w.m.MaxKeys) {
		return nil
	}
	return refuse(command.CodeTooManyKeys, "%d idempotency keys are kept, which is the limit; they go after %s to twice that", kept, entity.KeyPeriod).refused
}

// evictSource deletes c's least recently advanced source if c is at the source limit, which applied until the "applied"
// capability.
func (t *txn) evictSource(c entity.CollectionID) error {
	if t.m.features.Has(ident.CapApplied) {
		return nil
	}

	all, err := t.sourcesOf(c)
	if err != nil || len(all) < cmp.Or(t.m.MaxSources, entity.MaxSources) {
		return err
	}
	oldest := slices.MinFunc(all, func(a, b agedSource) int { return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.key, b.key)) })
	t.sources.set(oldest.key, nil)
	return nil
}

// refuseMismatch refuses an item whose attribute has the wrong type. Until the "notes" capability, the wording of a refusal
// was part of the state, and it changed with the "finding" capability.
func (w *writer) refuseMismatch(c *entity.Collection, wrong *entity.MismatchError) done {
	if !w.m.features.Has(ident.CapFinding) {
		return refuse(command.CodeAttributeMismatch, "collection %q: attribute %q is no %s", c.Name, wrong.Name, wrong.Type)
	}
	return refuse(command.CodeAttributeMismatch, "collection %q: %v", c.Name, wrong)
}

// moveAnalysisOnChange sets the analyzer version of declared to the latest one if it changes c's search settings, as
// declarations did until the "analyses" capability.
func (w *writer) moveAnalysisOnChange(c *entity.Collection, declared *entity.Schema) {
	if !w.m.features.Has(ident.CapAnalyses) && !c.SearchesAlike(declared) {
		declared.Analysis = w.m.analysis()
	}
}

// formerUpgradedAnalysis is upgradedAnalysis for an activation before the "analyses" capability. That moved empty collections
// and those with version 1 to latest.
func formerUpgradedAnalysis(c *entity.Collection, latest text.Version, isEmpty bool) text.Version {
	if c.Analysis == text.Version1 || isEmpty {
		return max(c.Analysis, latest)
	}
	return c.Analysis
}

// beginIndexes begins a walk through each collection that has items: they have no numbers yet. It counts them, which takes
// about 0.2 s for a million items, once in the life of a cluster. REQUIRES: the batch has no other changes.
func (t *txn) beginIndexes() error {
	view := t.m.store.NewView()
	defer func() { _ = view.Close() }()
	var row entity.Row
	lower, upper := entity.RowBounds()
	return view.Scan(lower, upper, func(key, value []byte) error {
		c, id, _ := entity.IsRow(key)
		if err := row.Decode(value); err != nil {
			return fmt.Errorf("count item %q: %w", id, err)
		}
		if row.Exists {
			t.index(c).Left++
		}
		return nil
	})
}
