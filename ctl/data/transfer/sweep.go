package transfer

import (
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// A snapshot does not list deleted items. Before a merge loads a collection that has data from the same source cluster,
// it therefore sweeps it: it deletes the items that came from the source, and that the source has deleted since. If the
// source has reused an id, the merge then loads the new item, which inherits nothing.
//
// There are three kinds of evidence. The source's log shows which ids it has deleted. The target's log shows who wrote
// each part of an item, and a part disappears from the source only if the item is deleted. Finally, an item whose
// version lies outside all visits was written by another client.
//
// Without the source's log, a reused id can go unnoticed if the new item has replaced all of the old one's totals and
// its embedding. This happens only if the attributes are the same, if other clients have sent signals or an embedding
// for the item, or if the target's log is gone too.

// ConflictUnknownItems is the ConflictError reason for a merge that cannot tell whether the source has deleted some of
// the target's items.
const ConflictUnknownItems = "item_origin_unknown"

// These are the values of Options.UnknownItems, apart from the empty string.
const (
	UnknownKeep   = "keep"
	UnknownDelete = "delete"
)

// parallelDeletions is the number of concurrent requests. Only the deletion of a single item can be conditional.
const parallelDeletions = 32

// maxNamedItems limits the ids in a message.
const maxNamedItems = 5

// verdict is what a sweep does with an item.
type verdict int

const (
	verdictKeep verdict = iota
	verdictUnknown
	verdictDelete
)

// evidence is everything that is known about an item in the target.
type evidence struct {
	target, source holding
	writers        itemWriters

	isLoggedDeletion bool // the source's log shows a deletion of this id
	hasOtherUsers    bool // the item is in a user's history in the target, but not in the source
	isInVisit        bool // the item was last written during a visit

	hasSourceLog, hasTargetLog            bool // the log has everything since the earlier transfer
	sourceHadSignals, sourceHadEmbeddings bool
}

func (e evidence) lacksItem() bool      { return e.target.hasItem && !e.source.hasItem }
func (e evidence) lacksSignals() bool   { return e.target.hasSignals && !e.source.hasSignals }
func (e evidence) lacksEmbedding() bool { return e.target.hasEmbedding && !e.source.hasEmbedding }

// isSameItem reports whether both sides have the item, with the same attributes.
func (e evidence) isSameItem() bool {
	return e.target.hasItem && e.source.hasItem && e.target.attrs == e.source.attrs
}

// isSuspect reports whether the source may have deleted the item. Only a suspect needs the rest of the evidence.
func (e evidence) isSuspect() bool {
	return e.isLoggedDeletion || e.lacksItem() || e.lacksSignals() || e.lacksEmbedding() || e.hasOtherUsers && !e.isSameItem()
}

// isOwn reports whether another client is known to have written the item. If only signals or an embedding exist, they
// decide.
func (e evidence) isOwn() bool {
	w := e.writers
	if e.target.hasItem {
		return w.attrs.others || !w.attrs.source && (e.hasTargetLog || !e.isInVisit)
	}
	isFromSource := w.signals.source || w.embedding.source
	return w.embedding.others || e.hasTargetLog && !isFromSource
}

// isDeleted reports whether the source is known to have deleted the item.
func (e evidence) isDeleted() bool {
	w := e.writers
	hasLostPart := e.lacksItem() && w.attrs.source || e.lacksSignals() && w.signals.source || e.lacksEmbedding() && w.embedding.source

	// Histories also lose items for other reasons, but reloading an item that only the source wrote to does no harm.
	isOnlyFromSource := e.hasTargetLog && !w.signals.others && !w.embedding.others
	isReused := e.hasOtherUsers && !e.isSameItem() && isOnlyFromSource
	return e.isLoggedDeletion || hasLostPart || isReused
}

// mayBeDeleted reports whether the source lacks a part that it may once have sent.
func (e evidence) mayBeDeleted() bool {
	if e.hasSourceLog || e.hasTargetLog || e.isSameItem() {
		return false
	}
	mayHaveLostSignals := e.lacksSignals() && e.sourceHadSignals
	mayHaveLostEmbedding := e.lacksEmbedding() && e.sourceHadEmbeddings && !e.writers.embedding.others
	return e.lacksItem() || mayHaveLostSignals || mayHaveLostEmbedding
}

func (e evidence) verdict() verdict {
	switch {
	case e.isOwn():
		return verdictKeep
	case e.isDeleted():
		return verdictDelete
	case e.mayBeDeleted():
		return verdictUnknown
	}
	return verdictKeep
}

// staleItems maps the ids that a sweep deletes to their versions. The version is 0 if the item itself does not exist.
type staleItems map[string]uint64

// findStale returns the items that a sweep deletes from a collection, or nil if the input is too old to sweep it. All
// of v's visits must have an end. It returns a *ConflictError if only Options.UnknownItems can decide.
func (p *Plan) findStale(ctx context.Context, collection string, v provenance) (staleItems, error) {
	isUnordered := false
	if p.in.isFile() {
		var isReflected bool
		isReflected, isUnordered = v.compare(p.in.position)
		if isReflected { // An old export lacks the newer items, but the source has not deleted them.
			return nil, nil
		}
	}

	suspects, err := p.findSuspects(ctx, collection, v)
	if err != nil || len(suspects) == 0 {
		return staleItems{}, err
	}

	// The versions are read before the log, so that a write that the log misses fails the deletion's precondition.
	t := &attribution{collection: collection, from: v, items: map[string]*itemWriters{}}
	for id := range suspects {
		t.items[id] = &itemWriters{}
	}
	versions, err := p.target.versions(ctx, collection, t.items)
	if err != nil {
		return nil, err
	}
	hasTargetLog, err := p.attribute(ctx, t)
	if err != nil {
		return nil, err
	}

	stale := staleItems{}
	var unknown []string
	for id, e := range suspects {
		e.target.hasItem = versions[id] != 0
		e.writers = *t.items[id]
		e.isInVisit = v.covers(versions[id])
		e.hasTargetLog = hasTargetLog

		decided := e.verdict()
		if isUnordered {
			decided = min(decided, verdictUnknown)
		}
		switch {
		case decided == verdictDelete, decided == verdictUnknown && p.options.UnknownItems == UnknownDelete:
			stale[id] = versions[id]
		case decided == verdictUnknown && p.options.UnknownItems != UnknownKeep:
			unknown = append(unknown, id)
		}
	}
	if len(unknown) > 0 {
		return nil, unknownItemsConflict(collection, unknown, isUnordered)
	}
	return stale, nil
}

func unknownItemsConflict(collection string, ids []string, isUnordered bool) error {
	cause := "the logs no longer show whether the source has deleted them or another client has written to them"
	if isUnordered {
		cause = "it is unknown whether the export is newer than the data that the target has from the same cluster"
	}

	slices.Sort(ids)
	return &ConflictError{ConflictUnknownItems, fmt.Sprintf("%q has data that the source lacks for %s, such as %s, and %s; "+
		"pass --unknown-items delete to match the source, or --unknown-items keep",
		collection, words.Plural(len(ids), "item"), quoted(ids[:min(len(ids), maxNamedItems)]), cause)}
}

// findSuspects compares a collection with the input, and returns the items that the source may have deleted.
func (p *Plan) findSuspects(ctx context.Context, collection string, v provenance) (map[string]evidence, error) {
	deletions, err := p.loggedDeletions(ctx, collection, v)
	if err != nil {
		return nil, err
	}

	// The target is read first, so that everything that it has received is in the source unless it was deleted.
	withHistories := !deletions.isComplete && !p.options.NoInteractions
	target, err := p.target.inventory(ctx, collection, withHistories)
	if err != nil {
		return nil, err
	}
	source, err := p.in.inventory(ctx, collection, withHistories)
	if err != nil {
		return nil, err
	}

	withHistories = withHistories && target.salt != "" && (source.salt == "" || source.salt == target.salt)
	var deletedUsers map[uint64]bool
	if withHistories {
		deletedUsers, err = p.deletedUserHashes(ctx)
		if err != nil {
			return nil, err
		}
	}

	suspects := map[string]evidence{}
	for id, held := range target.items {
		e := evidence{
			target: held, source: source.items[id],
			isLoggedDeletion: deletions.items[id], hasSourceLog: deletions.isComplete,
			sourceHadSignals: source.hadSignals || deletions.hasCollection, sourceHadEmbeddings: source.hadEmbeddings || deletions.hasCollection,
		}
		e.hasOtherUsers = withHistories && hasOtherUsers(target.users[id], source.users[id], deletedUsers)
		if e.isSuspect() {
			suspects[id] = e
		}
	}
	return suspects, nil
}

// loggedDeletions returns the source's deletions since the last visit, as far as its log has them.
func (p *Plan) loggedDeletions(ctx context.Context, collection string, v provenance) (deletionLog, error) {
	// A visit that has not swept the collection may have left, or brought back, items that were deleted before it.
	last := v.Visits[len(v.Visits)-1]
	isEqualAtEnd := len(v.Visits) == 1 || last.Swept
	if p.in.isFile() || last.Reached == "" || !isEqualAtEnd {
		return deletionLog{}, nil
	}
	return p.in.deletions(ctx, collection, last.Reached)
}

// deletedUserHashes returns the users whom the source has deleted, in the form of inventory.users.
func (p *Plan) deletedUserHashes(ctx context.Context) (map[uint64]bool, error) {
	deleted, err := readTombstones(ctx, p.in)
	hashes := map[uint64]bool{}
	for key := range deleted.latest {
		hashes[maphash.String(hashSeed, key.userHash)] = true
	}
	return hashes, err
}

// hasOtherUsers reports whether target has a user who is neither in source nor deleted. It sorts source.
func hasOtherUsers(target, source []uint64, deleted map[uint64]bool) bool {
	slices.Sort(source)
	return slices.ContainsFunc(target, func(user uint64) bool {
		_, isInSource := slices.BinarySearch(source, user)
		return !isInSource && !deleted[user]
	})
}

// planSweeps finds the collections that a merge sweeps, and counts the items that it deletes.
func (p *Plan) planSweeps(ctx context.Context) error {
	if !p.options.Merge {
		return nil
	}

	p.sweeps = map[string]provenance{}
	for _, name := range slices.Concat(p.Filled, p.leftovers) {
		v, err := p.readProvenance(ctx, name)
		if err != nil {
			return err
		}
		if len(v.Visits) == 0 {
			continue
		}
		v, err = p.endVisits(ctx, name, v)
		if err != nil {
			return err
		}

		if slices.Contains(p.leftovers, name) {
			if isDeleted, err := p.isDeletedLeftover(ctx, name, v); err != nil {
				return err
			} else if !isDeleted {
				continue
			}
		}

		stale, err := p.findStale(ctx, name, v)
		if err != nil {
			return err
		}
		p.sweeps[name] = v
		p.Deletes += len(stale)
	}
	return nil
}

// isDeletedLeftover reports whether a resumed copy would have deleted a leftover.
func (p *Plan) isDeletedLeftover(ctx context.Context, collection string, v provenance) (bool, error) {
	owner, err := load.Note(ctx, p.target.Client, p.target.note(collection, ownerSource))
	if err != nil || owner != p.in.name {
		return false, err
	}
	deletions, err := p.loggedDeletions(ctx, collection, v)
	return deletions.hasCollection, err
}

// sweepLeftovers sweeps the collections that the source has deleted. The old cursor is the evidence, so it must still
// be stored in case the run is interrupted.
func (a *applier) sweepLeftovers(ctx context.Context) error {
	for _, name := range a.leftovers {
		if v, isPlanned := a.sweeps[name]; isPlanned {
			if _, err := a.sweep(ctx, name, v); err != nil {
				return err
			}
		}
	}
	return nil
}

// scheduleSweeps makes openVisit sweep the planned collections. The old cursor must be gone, because a run that resumed
// from it would not reload the reused ids.
func (a *applier) scheduleSweeps(ctx context.Context) error {
	for _, name := range a.Filled {
		if v, isPlanned := a.sweeps[name]; isPlanned {
			v.Pending = a.in.name
			if err := a.saveProvenance(ctx, name, v); err != nil {
				return err
			}
		}
	}
	return nil
}

// sweep deletes a collection's stale items, and is idempotent. It returns false if the input is too old for a sweep.
func (a *applier) sweep(ctx context.Context, collection string, v provenance) (isSwept bool, _ error) {
	v, err := a.endVisits(ctx, collection, v)
	if err != nil {
		return false, err
	}
	stale, err := a.findStale(ctx, collection, v)
	if err != nil || stale == nil {
		return false, err
	}

	// A retry skips the deletions that have succeeded, because their preconditions fail.
	ids := slices.Sorted(maps.Keys(stale))
	for batch := range slices.Chunk(ids, parallelDeletions) {
		err := a.target.retry(ctx, func() error { return a.deleteUnchanged(ctx, collection, batch, stale) })
		if err != nil {
			return false, fmt.Errorf("delete the source's deleted items from %q: %w", collection, err)
		}
	}

	if len(ids) > 0 {
		a.Note(fmt.Sprintf("items that were deleted in the source, and are now deleted from %q: %s", collection, words.Count(uint64(len(ids)))))
	}
	return true, nil
}

// deleteUnchanged deletes items concurrently, except for those that a client has written since they were found stale.
func (a *applier) deleteUnchanged(ctx context.Context, collection string, ids []string, stale staleItems) error {
	items := client.NewCollection[struct{}](a.target.Client, collection)

	var requests errgroup.Group
	for _, id := range ids {
		condition := client.IfNoneMatch("*")
		if version := stale[id]; version != 0 {
			condition = client.IfMatch(fmt.Sprintf(`"%d"`, version))
		}

		requests.Go(func() error {
			_, err := items.DeleteItem(ctx, id, condition)
			if client.HasCode(err, api.CodePreconditionFailed) {
				return nil
			}
			return err
		})
	}
	return requests.Wait()
}
