// Package round combines what the members report about the named change feeds into one view, which every member publishes.
//
// A member knows only its own log and its own streams. The leader therefore asks all members for a Report every Period,
// Merge makes a Round of them, and the other members copy that round. States come from whichever members respond, so that
// an absent member hides no trouble. Lag comes only from a round in which every voter has reported, because the absent
// one may have the stream that is furthest behind. A non-voter may be lost for long, and counts only while it reports.
package round

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Feed is the condition of a named feed, on one member or in the cluster.
type Feed struct {
	Name     string `json:"name"`
	After    string `json:"after"` // the checkpoint to which the rest applies
	State    string `json:"state"`
	HeldBy   string `json:"held_by,omitempty"`
	Expiring string `json:"expiring,omitempty"` // see api.Feed
	// Partial, in a round, means that the feed has expired on some members but can continue on others.
	Partial bool `json:"partial,omitempty"`
	// Streams, in a report, counts the streams of the feed on the member.
	Streams int  `json:"streams,omitempty"`
	Lag     *Lag `json:"lag,omitempty"` // nil: not known
}

// Lag is a pair of lags from one reading, in milliseconds. A member computes it when it reports, by its own clock, so the
// time that a round takes is not part of it.
type Lag struct {
	CheckpointMS int64 `json:"checkpoint_ms"`
	ResolvedMS   int64 `json:"resolved_ms"`
}

// Report is what one member knows about the named feeds.
type Report struct {
	Member  string `json:"member"`
	Cluster string `json:"cluster"`
	Applied uint64 `json:"applied"`           // the log index at which it was made
	CutOff  bool   `json:"cut_off,omitempty"` // The member has lost contact with the leader.
	Feeds   []Feed `json:"feeds"`             // sorted by name
	// NonVoter is set by the member that gathers the reports, from its roster.
	NonVoter bool `json:"-"`
}

// Round is the condition of the named feeds in the cluster. It is not changed once it is made.
type Round struct {
	Cluster    string     `json:"cluster"`
	Index      uint64     `json:"index"`
	Feeds      []Feed     `json:"feeds"`                // sorted by name
	LagAt      *time.Time `json:"lag_at,omitempty"`     // the time of the last complete round; nil: there was none
	Unreported []string   `json:"unreported,omitempty"` // members that are absent or cut off
}

func find(feeds []Feed, name string) (Feed, bool) {
	i, ok := slices.BinarySearchFunc(feeds, name, func(f Feed, name string) int { return strings.Compare(f.Name, name) })
	if !ok {
		return Feed{}, false
	}
	return feeds[i], true
}

// Merge returns the round that follows previous, given the members that must report and the reports of all that responded.
// Unless each of those members has reported and is in contact with the leader, the lags stay those of previous.
func Merge(previous Round, members []string, reports []Report, now time.Time) Round {
	current := slices.DeleteFunc(slices.Clone(reports), func(r Report) bool { return r.CutOff })
	next := Round{LagAt: previous.LagAt}
	for _, name := range members {
		if !slices.ContainsFunc(current, func(r Report) bool { return r.Member == name }) {
			next.Unreported = append(next.Unreported, name)
		}
	}
	if len(current) == 0 { // Without a leader, old knowledge is the best there is.
		current = slices.Clone(reports)
	}
	if len(current) == 0 {
		next.Cluster, next.Index, next.Feeds = previous.Cluster, previous.Index, previous.Feeds
		return next
	}
	complete := len(next.Unreported) == 0
	if complete {
		next.LagAt = new(now.UTC())
	}
	slices.SortFunc(current, func(a, b Report) int { return strings.Compare(a.Member, b.Member) })
	// The member that has applied the most knows which feeds there are, and their checkpoints.
	newest := current[0]
	for _, r := range current {
		if r.Applied > newest.Applied {
			newest = r
		}
	}
	next.Cluster, next.Index = newest.Cluster, newest.Applied
	for _, f := range newest.Feeds {
		f = mergeFeed(f, current)
		if !complete {
			before, _ := find(previous.Feeds, f.Name)
			f.Lag = before.Lag
		}
		if f.State == api.FeedExpired {
			f.Lag = nil
		}
		next.Feeds = append(next.Feeds, f)
	}
	return next
}

// mergeFeed combines the reports about one feed. newest is the feed on the member that has applied the most.
func mergeFeed(newest Feed, reports []Report) Feed {
	out := Feed{Name: newest.Name, After: newest.After, State: newest.State, HeldBy: newest.HeldBy}
	var expiredOn []string
	var checkpoint, resolved *int64
	raise := func(to **int64, ms int64) {
		if *to == nil || ms > **to {
			*to = &ms
		}
	}
	var stream Feed // the worst trouble of a stream
	read, partial := false, false
	for _, r := range reports {
		f, ok := find(r.Feeds, newest.Name)
		if !ok {
			continue
		}
		if f.Streams > 0 {
			read = true
			if f.Lag != nil {
				raise(&resolved, f.Lag.ResolvedMS)
			}
		}
		if f.State == api.FeedFailed && stream.State != api.FeedFailed || f.State == api.FeedSlow && stream.State == "" {
			stream = Feed{State: f.State, HeldBy: r.Member + ": " + f.HeldBy}
		}
		if f.After != newest.After { // The member has not applied the newest checkpoint, so it would overstate the rest.
			continue
		}
		if f.State == api.FeedExpired {
			// No consumer depends on the log of a non-voter: it relays older changes from a voter, and no member asks it.
			partial = true
			if !r.NonVoter {
				expiredOn = append(expiredOn, r.Member)
			}
			continue
		}
		if out.State == api.FeedExpired {
			out.State, out.HeldBy = f.State, f.HeldBy
		}
		if out.Expiring == "" && !r.NonVoter {
			out.Expiring = f.Expiring
		}
		if f.Lag != nil {
			raise(&checkpoint, f.Lag.CheckpointMS)
		}
	}
	switch {
	case out.State == api.FeedExpired:
		return out
	case out.State == api.FeedPaused:
	case stream.State == api.FeedFailed, stream.State == api.FeedSlow && out.State != api.FeedFailing:
		out.State, out.HeldBy = stream.State, stream.HeldBy
	case out.State == api.FeedUnread && read:
		out.State, out.HeldBy = api.FeedNormal, ""
	}
	out.Partial = partial
	if len(expiredOn) > 0 {
		out.Expiring = "its changes are no longer in the log of " + strings.Join(expiredOn, ", ")
	}
	if checkpoint != nil {
		if resolved == nil { // Without a stream, nothing after the checkpoint is on its way.
			resolved = checkpoint
		}
		out.Lag = &Lag{CheckpointMS: *checkpoint, ResolvedMS: *resolved}
	}
	return out
}

// Apply adds what the cluster knows to f, which is a feed as this member sees it now. What the replicated state says is
// newer than the round and stays, so that a feed that was paused or rewound shows it at once.
func (r *Round) Apply(f *api.Feed) {
	c, ok := find(r.Feeds, f.Name)
	if !ok || f.Checkpoint == nil {
		return
	}
	same := c.After == f.Checkpoint.After
	switch {
	case same && c.State == api.FeedExpired, same && c.Partial && f.State == api.FeedExpired:
		f.State, f.HeldBy = c.State, c.HeldBy
	case f.State == api.FeedExpired || f.State == api.FeedPaused:
	case c.State == api.FeedFailed, c.State == api.FeedSlow && f.State != api.FeedFailing:
		f.State, f.HeldBy = c.State, c.HeldBy
	case f.State == api.FeedUnread && c.State == api.FeedNormal:
		f.State, f.HeldBy = c.State, c.HeldBy
	}
	if f.State == api.FeedExpired {
		f.Expiring = ""
		return
	}
	if same {
		f.Expiring = c.Expiring
	}
	if c.Lag != nil {
		f.CheckpointLagSeconds, f.ResolvedLagSeconds, f.LagAt = new(seconds(c.Lag.CheckpointMS)), new(seconds(c.Lag.ResolvedMS)), r.LagAt
	}
}

// Partial reports whether only some members have the log after the checkpoint of f. r may be nil.
func (r *Round) Partial(f api.Feed) bool {
	if r == nil {
		return false
	}
	c, _ := find(r.Feeds, f.Name)
	return c.Partial && c.After == f.Checkpoint.After
}

func seconds(ms int64) float64 { return float64(ms) / 1000 }

// Summary counts the feeds that are in trouble.
func (r *Round) Summary() *api.FeedSummary {
	s := &api.FeedSummary{Feeds: len(r.Feeds), Index: r.Index, LagAt: r.LagAt, Unreported: r.Unreported}
	for _, f := range r.Feeds {
		count := func(c *api.FeedCount, cause string) {
			c.Count++
			if c.Count == 1 {
				c.First, c.Cause = f.Name, cause
			}
		}
		switch f.State {
		case api.FeedExpired:
			count(&s.Expired, f.HeldBy)
		case api.FeedFailing, api.FeedFailed:
			count(&s.Failing, f.HeldBy)
		}
		if f.Expiring != "" {
			count(&s.Expiring, f.Expiring)
		}
		if f.Lag != nil && f.State != api.FeedPaused && f.Lag.CheckpointMS > s.LagMS {
			s.LagMS, s.Laggard = f.Lag.CheckpointMS, f.Name
		}
	}
	return s
}
