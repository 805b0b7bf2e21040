package data

import (
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

// erasure describes when a deleted user's data will be gone from every member's disk.
type erasure struct {
	// ErasedBy is the deadline, provided that nothing in HeldBy persists. It is null if any member has no
	// time limit, or if none reported one.
	ErasedBy *time.Time    `json:"erased_by"`
	HeldBy   []erasureHold `json:"held_by"`
}

// erasureHold is a condition that prevents a deleted user's data from being erased.
type erasureHold struct {
	Kind   string `json:"kind"` // member, shard, feed, or unknown if the cluster could not be asked
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

func (e *erasure) hold(kind, name, format string, args ...any) {
	e.HeldBy = append(e.HeldBy, erasureHold{kind, name, fmt.Sprintf(format, args...)})
}

// askErasure determines when the deletion at log index will be erased from disk. The deletion has already
// succeeded, so errors are recorded in the result rather than returned.
func askErasure(ctx context.Context, c *client.Client, index uint64) erasure {
	ctx, cancel := context.WithTimeout(ctx, client.ReadTimeout)
	defer cancel()
	status, _, statusErr := c.Status(ctx)
	feeds, _, feedsErr := c.Feeds(ctx)
	e := foreseeErasure(status, feeds.Feeds, index)
	if client.HasCode(statusErr, api.CodeNotAllowed) {
		e.hold("unknown", "members", "this key is limited to its own collections, and cannot read the cluster status")
	} else if statusErr != nil {
		e.hold("unknown", "members", "their status could not be read: %v", statusErr)
	}
	if feedsErr != nil {
		e.hold("unknown", "feeds", "their checkpoints could not be read: %v", feedsErr)
	}
	return e
}

// foreseeErasure predicts the erasure of the deletion at index. s must have been read after the deletion.
func foreseeErasure(s api.Status, feeds []api.Feed, index uint64) erasure {
	e := erasure{HeldBy: []erasureHold{}}
	var longest int64
	limited := true
	for _, m := range s.Regions {
		switch {
		case !m.Reachable:
			e.hold("member", m.Name, "it does not respond, and keeps the data until it has caught up")
			continue
		case m.Upkeep == nil || m.Upkeep.EraseWithinMS == 0:
			limited = false
			e.hold("member", m.Name, "its log has no time limit: replication.erase_within is 0s")
		default:
			longest = max(longest, m.Upkeep.EraseWithinMS)
		}
		e.checkFiles(m)
	}
	if limited && longest > 0 {
		e.ErasedBy = new(s.At.Add(time.Duration(longest)*time.Millisecond + time.Second - 1).Truncate(time.Second).UTC())
	}
	for _, shard := range s.Shards {
		for _, c := range shard.Copies {
			if c.State != api.CopyReady {
				e.hold("shard", fmt.Sprint(shard.Shard), "its replica on %s is %s, and all members keep the log for it", c.Member, c.State)
			}
		}
	}
	for _, f := range feeds {
		if f.Checkpoint == nil || f.Lag == nil { // A nil Lag means that the feed has expired.
			continue
		}

		// The leader advances an idle feed's checkpoint, even if the feed is paused. But if the responding
		// member has not applied the deletion yet, the feed may still receive it, and will then need a
		// consumer to advance.
		advances := *f.Lag == 0 && (f.State == api.FeedNormal || position.Passed(f.Newest, index))
		if !advances && !position.Passed(f.Checkpoint.After, index) {
			e.hold("feed", f.Name, "all members keep the log until its checkpoint has passed the deletion; it is %s, with a lag of %s", f.State, words.Count(*f.Lag))
		}
	}
	return e
}

// checkFiles adds a hold for each condition that stops the reachable member m from erasing its files.
func (e *erasure) checkFiles(m api.Region) {
	if m.Quarantine != nil {
		e.hold("member", m.Name, "it is quarantined, and does not change its files")
	}
	for _, k := range m.Kept {
		e.hold("member", m.Name, "it keeps old data in %s until you run tidalctl quarantine clear %s", k.Name, words.Quote(m.Name))
	}
	if m.Disk != nil && m.Disk.Full {
		e.hold("member", m.Name, "its disk is too full to rewrite files")
	}
	if o := m.Outbox; o != nil && (o.Pending > 0 || o.Error != nil) {
		e.hold("member", m.Name, "its outbox has %s to deliver, which may refer to this user", words.Plural(o.Pending, "write"))
	}
}

// notes returns the lines below the headline.
func (e erasure) notes() []string {
	lines := []string{"it is not known how long the members' logs will keep the user's data"}
	if e.ErasedBy != nil {
		lines[0] = "the user's data may remain in logs and change feeds until " + e.ErasedBy.Format(time.DateTime) + " UTC"
	}
	for _, h := range e.HeldBy {
		subject := "held back by the " + h.Kind + " " + h.Name
		if h.Kind == "unknown" {
			subject = h.Name + " may hold it back"
		}
		lines = append(lines, subject+": "+h.Detail)
	}
	return append(lines, "earlier backups keep the data until you prune them")
}
