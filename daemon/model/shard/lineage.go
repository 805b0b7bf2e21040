package shard

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Lineage describes the members' logs in enough detail to decide whether they continue data from before a recovery.
type Lineage struct {
	// Terms has the entry just before the start of the logs, and then the first entry of each later term.
	Terms []ident.EntryID
	// Forks has the recoveries that are still in the logs, oldest first.
	Forks []Fork
}

// Fork is the point at which a recovery left one history and began the next.
type Fork struct {
	Index uint64 // the last index that the recovery kept
	Next  ident.History
}

// ForkFrom returns the last index that the logs can share with the earlier history h. It returns false if h is not an
// ancestor of the current history, or if the recovery that ended it is no longer in the logs.
func (l Lineage) ForkFrom(h ident.History) (index uint64, ok bool) {
	i := slices.IndexFunc(l.Forks, func(f Fork) bool { return f.Next.Epoch == h.Epoch+1 })
	if i < 0 {
		return 0, false
	}

	isAbandonedBranch := i > 0 && l.Forks[i-1].Next != h
	if isAbandonedBranch {
		return 0, false
	}
	return l.Forks[i].Index, true
}

// Continues reports whether the logs continue data that ends with the entry last of the earlier history h.
//
// The index alone does not decide this. A recovery commits the survivor's whole log, which may end with entries that the
// lost majority had overwritten. An equal term rules that out, by Raft's Log Matching property.
func (l Lineage) Continues(h ident.History, last ident.EntryID) bool {
	fork, ok := l.ForkFrom(h)
	if !ok || last.Index > fork {
		return false
	}

	for _, start := range slices.Backward(l.Terms) {
		if start.Index <= last.Index {
			return start.Term == last.Term
		}
	}
	return false
}
