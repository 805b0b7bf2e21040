package transfer

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A merge replaces the totals of the items in the input, and leaves other items' totals alone. If the input
// has loaded a source at least as far as the target has, it contains every item with events from that source,
// so its position is valid. For any other source in the target, some events survive and some are lost. Its
// position is kept, so that no event counts twice, and is marked with a doubt.

// mergeSource is the per-collection note that holds the log index at which an unfinished merge began. Sources
// that have not advanced since then are the target's own.
const mergeSource = entity.MergeSource

// mergeWarning is the warning before every merge.
const mergeWarning = "the merge replaces the totals of items that have signals in the source, so signals that only the target had for them are lost " +
	"until they are resent, and a file is refused afterwards if the target had imported more of it than the input had"

// withoutUnhides is the warning before a merge whose input does not list unhidden items.
const withoutUnhides = "the export comes from version 0.7.0 or earlier, so items that users have unhidden in the source stay hidden in the target"

// beginMerge records the beginning of a merge in the collections that have data.
func (a *applier) beginMerge(ctx context.Context) error {
	a.Note(mergeWarning)
	index, err := a.target.committed(ctx)
	if err != nil {
		return err
	}

	for _, name := range a.Filled {
		if err := load.SetNote(ctx, a.target.Client, a.target.note(name, mergeSource), strconv.FormatUint(index, 10)); err != nil {
			return err
		}
	}
	return nil
}

// eraseFromKeptData applies the input's user deletions to the data that the target had before the transfer began, which
// is in leftovers and in the collections of an unfinished merge. there lists the target's collections.
func (a *applier) eraseFromKeptData(ctx context.Context, there listing) error {
	kept := slices.DeleteFunc(a.leftovers, func(name string) bool {
		_, exists := there.schemas[name]
		return !exists
	})
	a.leftovers = nil // A copy gets here again for each added collection.
	if len(kept) > 0 {
		a.Warn(leftoverWarning(kept))
	}

	for _, name := range a.in.Collections() {
		if _, exists := there.schemas[name]; !exists {
			continue
		}

		began, err := load.Note(ctx, a.target.Client, a.target.note(name, mergeSource))
		if err != nil {
			return err
		}
		if began != "" {
			kept = append(kept, name)
		}
	}
	return a.eraseDeletedUsers(ctx, kept)
}

// ownPositions returns the positions that a collection had before an unfinished merge, and that the input has not replaced.
func (a *applier) ownPositions(ctx context.Context, collection string) ([]api.Source, error) {
	text, err := load.Note(ctx, a.target.Client, a.target.note(collection, mergeSource))
	began, noMerge := strconv.ParseUint(text, 10, 64)
	if noMerge != nil {
		return nil, err
	}
	return a.target.positionsUpTo(ctx, collection, began)
}

// keepOwnPosition blanks l if it would rewind or delete one of the target's own positions. The positions are
// read only once, because lines that replace them may still be in flight.
func (a *applier) keepOwnPosition(ctx context.Context, l *Line) error {
	if l.position == nil {
		return nil
	}

	own, known := a.own[l.Collection]
	if !known {
		positions, err := a.ownPositions(ctx, l.Collection)
		if err != nil {
			return err
		}
		own = map[string]uint64{}
		for _, s := range positions {
			own[s.Name] = s.Lines
		}
		a.own[l.Collection] = own
	}

	if l.position.Lines < own[l.position.Name] {
		l.Text = nil
	} else {
		delete(own, l.position.Name)
	}
	return nil
}

// endMerge records a doubt for each import that exists only in the target, or has progressed further there.
// All rows and facts must already be decided.
func (a *applier) endMerge(ctx context.Context, collection string) error {
	positions, err := a.ownPositions(ctx, collection)
	if err != nil {
		return err
	}
	if !a.Resumes && !a.replaced[collection] { // An earlier run may have replaced totals.
		positions = nil
	}

	for _, s := range positions {
		if !isImport(s) {
			a.Warn(fmt.Sprintf("the source %q of %q stays at line %d, but the merge may have replaced some of its signals", s.Name, collection, s.Lines))
			continue
		}
		note := a.target.note(collection, doubtSource(s.Name))
		if err := load.SetNote(ctx, a.target.Client, note, doubt{Cause: causeMerge, Mark: s.Mark}.text()); err != nil {
			return err
		}
	}

	delete(a.own, collection)
	return load.SetNote(ctx, a.target.Client, a.target.note(collection, mergeSource), "")
}
