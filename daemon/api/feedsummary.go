package api

import "time"

// FeedSummary summarizes the health of the named change feeds as of the latest round of reports. Its size
// does not depend on the number of feeds.
type FeedSummary struct {
	Feeds int `json:"feeds"` // number of feeds
	// Index is the highest applied index reported in the round.
	Index    uint64    `json:"index,omitempty"`
	Expired  FeedCount `json:"expired,omitzero"`
	Failing  FeedCount `json:"failing,omitzero"`  // in the state failing or failed
	Expiring FeedCount `json:"expiring,omitzero"` // see Feed.Expiring
	// LagMS is the largest checkpoint lag among the feeds that are not paused, and Laggard is the feed with
	// that lag. LagAt is the time of the complete round that measured it, or nil if no round has completed
	// yet.
	LagMS   int64      `json:"lag_ms,omitempty"`
	Laggard string     `json:"laggard,omitempty"`
	LagAt   *time.Time `json:"lag_at,omitempty"`
	// Unreported lists the members missing from the latest round. If there are any, that round did not update
	// the lag.
	Unreported []string `json:"unreported,omitempty"`
}

// FeedCount counts the change feeds that have a particular problem, and gives the first one's name and cause.
type FeedCount struct {
	Count int    `json:"count"`
	First string `json:"first"`
	Cause string `json:"cause"`
}

// FeedSummary returns the most recent summary that a member reports; nil if none does.
func (s *Status) FeedSummary() (newest *FeedSummary) {
	for i := range s.Regions {
		r := &s.Regions[i]
		if r.Upkeep == nil || r.Upkeep.Feeds == nil {
			continue
		}
		if r.IsLeader { // Followers only have the leader's round or an older one.
			return r.Upkeep.Feeds
		}
		if newest == nil || r.Upkeep.Feeds.Index > newest.Index {
			newest = r.Upkeep.Feeds
		}
	}
	return newest
}
