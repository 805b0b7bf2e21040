// Package round aggregates the members' reports on the named change feeds into one cluster-wide view, which
// every member publishes.
//
// A member only sees its own log and streams. The leader therefore collects a Report from every member each
// Period, Merge combines them into a Round, and the other members copy it. Feed states come from whichever
// members respond, so that an absent member cannot hide a problem. Lag is only updated when every voter has
// reported, because the absent one may have the slowest stream. A non-voter can be gone for a long time, so
// it only counts while it reports.
package round

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Feed is a named feed's status, either on one member or across the cluster.
type Feed struct {
	Name     string `json:"name"`
	After    string `json:"after"` // the checkpoint that the other fields refer to
	State    string `json:"state"`
	HeldBy   string `json:"held_by,omitempty"`
	Expiring string `json:"expiring,omitempty"` // see api.Feed
	// Partial, in a round, means that the feed has expired on some members but can continue on others.
	Partial bool `json:"partial,omitempty"`
	// Streams is the number of open streams on the reporting member. It is only set in a Report.
	Streams int  `json:"streams,omitempty"`
	Lag     *Lag `json:"lag,omitempty"` // nil if unknown
	// Unread is the number of log entries after the checkpoint. It is only set in a Report.
	Unread uint64 `json:"unread,omitempty"`
}

// Lag holds a feed's checkpoint lag and resolved lag, measured together, in milliseconds. Each member
// computes them with its own clock as it reports, so they exclude the time spent gathering the round.
type Lag struct {
	CheckpointMS int64 `json:"checkpoint_ms"`
	ResolvedMS   int64 `json:"resolved_ms"`
}

// Report is one member's view of the named feeds.
type Report struct {
	Member  string `json:"member"`
	Cluster string `json:"cluster"`
	Applied uint64 `json:"applied"`           // the log index at which it was made
	CutOff  bool   `json:"cut_off,omitempty"` // The member has lost contact with the leader.
	Feeds   []Feed `json:"feeds"`             // sorted by name
	// NonVoter is set by the member that gathers the reports, from its roster.
	NonVoter bool `json:"-"`
}

// Round is an immutable, cluster-wide view of the named feeds.
type Round struct {
	Cluster    string     `json:"cluster"`
	Index      uint64     `json:"index"`
	Feeds      []Feed     `json:"feeds"`                // sorted by name
	LagAt      *time.Time `json:"lag_at,omitempty"`     // time of the last complete round, or nil
	Unreported []string   `json:"unreported,omitempty"` // members that are absent or cut off
}

func find(feeds []Feed, name string) (Feed, bool) {
	i, ok := slices.BinarySearchFunc(feeds, name, func(f Feed, name string) int { return strings.Compare(f.Name, name) })
	if !ok {
		return Feed{}, false
	}
	return feeds[i], true
}

// Merge builds the round that follows previous from reports. members lists the members that must report.
// Unless all of them have reported and are in contact with the leader, the lags are carried over from
// previous.
func Merge(previous Round, members []string, reports []Report, now time.Time) Round {
	current := slices.DeleteFunc(slices.Clone(reports), func(r Report) bool { return r.CutOff })
	next := Round{LagAt: previous.LagAt}
	for _, name := range members {
		if !slices.ContainsFunc(current, func(r Report) bool { return r.Member == name }) {
			next.Unreported = append(next.Unreported, name)
		}
	}
	if len(current) == 0 { // Without a leader, stale reports are the best available.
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
	// The most up-to-date member determines the set of feeds and their checkpoints.
	newest := current[0]
	for _, r := range current {
		if r.Applied > newest.Applied {
			newest = r
		}
	}
	next.Cluster, next.Index = newest.Cluster, newest.Applied
	next.Feeds = slices.Grow(next.Feeds, len(newest.Feeds))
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

// mergeFeed combines all members' reports on one feed. newest is the feed as seen by the most up-to-date
// member.
func mergeFeed(newest Feed, reports []Report) Feed {
	out := Feed{Name: newest.Name, After: newest.After, State: newest.State, HeldBy: newest.HeldBy}
	var expiredOn []string // voters
	servingVoters := 0
	var checkpoint, resolved *int64
	raise := func(to **int64, ms int64) {
		if *to == nil || ms > **to {
			*to = &ms
		}
	}
	var stream Feed // the worst state of any stream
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
		if f.After != newest.After { // This member has an outdated checkpoint, so it would overstate the lag.
			continue
		}
		if f.State == api.FeedExpired {
			// No consumer depends on a non-voter's log: it relays older changes from a voter, and no member
			// relays from it.
			partial = true
			if !r.NonVoter {
				expiredOn = append(expiredOn, r.Member)
			}
			continue
		}
		if !r.NonVoter {
			servingVoters++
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
	// A new member never has the older log, which is harmless as long as most voters do.
	if len(expiredOn) > 0 && len(expiredOn) >= servingVoters {
		out.Expiring = "its changes are no longer in the log of " + strings.Join(expiredOn, ", ")
	}
	if checkpoint != nil {
		if resolved == nil { // With no open stream, nothing past the checkpoint has been sent.
			resolved = checkpoint
		}
		out.Lag = &Lag{CheckpointMS: *checkpoint, ResolvedMS: *resolved}
	}
	return out
}

// Apply adds the cluster-wide information in r to f, this member's current view of a feed. Values from the
// replicated state are newer than the round and take precedence, so that a pause or rewind is visible
// immediately.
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

// Partial reports whether f's checkpoint has expired on some members but not on others. r may be nil.
func (r *Round) Partial(f api.Feed) bool {
	if r == nil {
		return false
	}
	c, _ := find(r.Feeds, f.Name)
	return c.Partial && c.After == f.Checkpoint.After
}

func seconds(ms int64) float64 { return float64(ms) / 1000 }

// Summary counts the unhealthy feeds.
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
