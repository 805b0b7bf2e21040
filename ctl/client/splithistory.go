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

// hasGivenUp reports whether s and other describe two working clusters, and s has removed the leader of other.
func hasGivenUp(s, other api.Status) bool {
	isLeader := func(t api.Tombstone) bool {
		return slices.ContainsFunc(other.Regions, func(r api.Region) bool { return r.ID == t.ID && r.IsLeader })
	}
	isOnBothSides := func(theirs api.Region) bool {
		return theirs.Reachable && slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.ID == theirs.ID && r.Reachable })
	}

	// If the sides overlap, other is merely from just before its leader was removed.
	isSeparate := slices.ContainsFunc(s.Tombstones, isLeader) && !slices.ContainsFunc(other.Regions, isOnBothSides)
	return isSeparate && hasMajority(s) && hasMajority(other)
}

// addSplitHistory makes s critical if other is the status of the other side of a split brain.
func addSplitHistory(s *api.Status, other api.Status) {
	var detail string
	switch {
	case s.Health.Has(api.ReasonSplitHistory):
		return
	case hasGivenUp(*s, other):
		detail = "a recovery gave it up, but it leads a second cluster that accepts writes"
	case hasGivenUp(other, *s):
		detail = "it leads a second cluster that accepts writes, whose recovery gave these members up"
	default:
		return
	}

	s.Health.Level = api.HealthCritical
	s.Health.Reasons = slices.Insert(s.Health.Reasons, 0, api.Reason{Code: api.ReasonSplitHistory, Member: *other.Leader, Detail: detail})
}

// withoutUnnamedSide drops the opinions of a recovered cluster that has given up the first observer's side, unless they come
// from one of c's endpoints.
func (c *Client) withoutUnnamedSide(all []opinion) []opinion {
	return slices.DeleteFunc(slices.Clone(all), func(o opinion) bool {
		isNamed := o.endpoint < len(c.endpoints)
		return !isNamed && hasGivenUp(o.Status, all[0].Status)
	})
}

// onSameSide returns the places that certainly have the history of s. That is all of them, unless there is a split brain.
func onSameSide(s api.Status, places []Place) []Place {
	if !s.Health.Has(api.ReasonSplitHistory) {
		return places
	}

	return slices.DeleteFunc(places, func(p Place) bool {
		return !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == p.Member && r.Reachable })
	})
}
