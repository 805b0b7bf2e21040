package api

import "time"

// FeedSummary is the condition of the named change feeds in the newest round of reports. Its size does not depend on their number.
type FeedSummary struct {
	Feeds int `json:"feeds"` // how many there are
	// Index is the highest log index that a member of the round had applied.
	Index    uint64    `json:"index,omitempty"`
	Expired  FeedCount `json:"expired,omitzero"`
	Failing  FeedCount `json:"failing,omitzero"`  // in the state failing or failed
	Expiring FeedCount `json:"expiring,omitzero"` // see Feed.Expiring
	// LagMS is the largest checkpoint lag of a feed that is not paused, and Laggard is that feed. LagAt is the time of the
	// complete round that measured it; absent: there was none yet.
	LagMS   int64      `json:"lag_ms,omitempty"`
	Laggard string     `json:"laggard,omitempty"`
	LagAt   *time.Time `json:"lag_at,omitempty"`
	// Unreported are the members that are missing from the newest round, which therefore has not renewed the lag.
	Unreported []string `json:"unreported,omitempty"`
}

// FeedCount counts the change feeds with one kind of trouble, and names the first of them with its cause.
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
		if r.IsLeader { // The others have its round, or an earlier one.
			return r.Upkeep.Feeds
		}
		if newest == nil || r.Upkeep.Feeds.Index > newest.Index {
			newest = r.Upkeep.Feeds
		}
	}
	return newest
}
