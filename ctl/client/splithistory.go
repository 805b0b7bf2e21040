package client

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// The members that a recovery gave up can continue as a second cluster, if they are a majority or were recovered separately.
// The two clusters need not be in contact, so only a client that has endpoints in both can see the split brain.

// mayHaveSplitHistory reports whether a removed member may still be running without knowing of its removal.
func mayHaveSplitHistory(s api.Status) bool {
	return slices.ContainsFunc(s.Tombstones, func(t api.Tombstone) bool {
		hasSuccessor := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == t.Name })
		return !t.Notified && !t.Expired && !hasSuccessor
	})
}

// addSplitHistory makes s critical if other is the status of a working cluster whose leader s has removed.
func addSplitHistory(s *api.Status, other api.Status) {
	if !hasMajority(*s) || !hasMajority(other) || s.Health.Has(api.ReasonSplitHistory) {
		return
	}

	isLeader := func(t api.Tombstone) bool {
		return slices.ContainsFunc(other.Regions, func(r api.Region) bool { return r.ID == t.ID && r.IsLeader })
	}
	isOnBothSides := func(theirs api.Region) bool {
		return theirs.Reachable && slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.ID == theirs.ID && r.Reachable })
	}

	// If the sides overlap, other is merely from just before its leader was removed.
	if !slices.ContainsFunc(s.Tombstones, isLeader) || slices.ContainsFunc(other.Regions, isOnBothSides) {
		return
	}

	reason := api.Reason{Code: api.ReasonSplitHistory, Member: *other.Leader, Detail: "a recovery gave it up, but it leads a second cluster that accepts writes"}
	s.Health.Level = api.HealthCritical
	s.Health.Reasons = slices.Insert(s.Health.Reasons, 0, reason)
}
