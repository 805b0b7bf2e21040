package changefeed

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// A shard reset discards data without writing a deletion to the log, because nobody knows what the lost
// replicas held. A consumer that mirrors the data must therefore start again from a snapshot, as it does after a
// recovery.

// shardedKinds are the kinds of snapshot rows that are stored in shards.
var shardedKinds = []string{api.KindItem, api.KindTotals, api.KindEmbedding, api.KindHardNeg, api.KindInteraction}

// reset is the last shard reset that may have discarded data from a collection.
type reset struct {
	collection string
	at         change.Position
}

// affects reports whether a consumer with these filters may hold rows that the reset discarded. A feed of
// signals is not affected: those did happen, and a snapshot could not replace the unread ones.
func (r reset) affects(filters ...change.Filter) bool {
	return slices.ContainsFunc(shardedKinds, func(kind string) bool {
		return change.MayMatch(kind, r.collection, filters...)
	})
}

// resetsAfter returns the resets that follow the log entry at index, newest first.
func (l *log) resetsAfter(index uint64) ([]reset, error) {
	if l.placement == nil {
		placement, err := apply.Placement(l.view)
		if err != nil {
			return nil, err
		}
		l.placement = &placement
	}
	if l.placement.LastLoss(0) <= index {
		return nil, nil
	}

	collections, err := l.cache.catalogOf(l.view)
	if err != nil {
		return nil, err
	}

	var resets []reset
	for name, c := range collections.byName {
		at := l.end
		at.Index = l.placement.LastLoss(c.Created)
		if c.Sharded && at.Index > index {
			resets = append(resets, reset{collection: name, at: at})
		}
	}
	slices.SortFunc(resets, func(a, b reset) int {
		return cmp.Or(b.at.Compare(a.at), cmp.Compare(a.collection, b.collection))
	})
	return resets, nil
}

// missedReset returns a *ResetError if a reset after p affects a consumer with these filters.
func (l *log) missedReset(p change.Position, filters ...change.Filter) error {
	resets, err := l.resetsAfter(p.Index)
	if err != nil {
		return err
	}
	if missed := firstAffecting(resets, p, filters...); missed != nil {
		return missed
	}
	return nil
}

// firstAffecting returns the error for the first of resets that follows p and affects a consumer with these
// filters, or nil.
func firstAffecting(resets []reset, p change.Position, filters ...change.Filter) *ResetError {
	for _, r := range resets {
		if r.at.Index > p.Index && r.affects(filters...) {
			return &ResetError{After: p, Collection: r.collection, At: r.at}
		}
	}
	return nil
}

// oldestFor returns the earliest position in the log from which a consumer with these filters can read.
func (l *log) oldestFor(filters ...change.Filter) (change.Position, error) {
	resets, err := l.resetsAfter(l.oldest.Index)
	if missed := firstAffecting(resets, l.oldest, filters...); missed != nil {
		return missed.At, nil
	}
	return l.oldest, err
}

// ResetError rejects a position from before a shard reset.
type ResetError struct {
	After      change.Position
	Collection string
	At         change.Position // of the reset
}

func (e *ResetError) Error() string {
	return fmt.Sprintf("position %s is from before a shard reset at %s, which may have discarded data in the collection %q: read the data again, with after=%s",
		e.After, e.At, e.Collection, api.AfterSnapshot)
}

// Problem implements api.ClientError.
func (e *ResetError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeHistoryChanged, e.Error())
	p.Floor = e.At.String()
	return p
}
