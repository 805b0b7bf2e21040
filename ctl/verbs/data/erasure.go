package data

import (
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change/position"
	"github.com/tidaldb/tidal/tui/words"
)

// erasure says when a deleted user has left the files of all members.
type erasure struct {
	// ErasedBy holds unless something in HeldBy lasts; null: a member has no limit, or none has reported its limit.
	ErasedBy *time.Time    `json:"erased_by"`
	HeldBy   []erasureHold `json:"held_by"`
}

// erasureHold is something that keeps the data of a deleted user for as long as it lasts.
type erasureHold struct {
	Kind   string `json:"kind"` // member, shard, feed, or unknown if the cluster could not be asked
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

func (e *erasure) hold(kind, name, format string, args ...any) {
	e.HeldBy = append(e.HeldBy, erasureHold{kind, name, fmt.Sprintf(format, args...)})
}

// askErasure asks the cluster about the deletion in the log entry at index. The deletion has succeeded, so a failure is only a part
// of the result.
func askErasure(ctx context.Context, c *client.Client, index uint64) erasure {
	ctx, cancel := context.WithTimeout(ctx, client.ReadTimeout)
	defer cancel()
	status, _, statusErr := c.Status(ctx)
	feeds, _, feedsErr := c.Feeds(ctx)
	e := foreseeErasure(status, feeds.Feeds, index)
	if statusErr != nil {
		e.hold("unknown", "members", "their status could not be read: %v", statusErr)
	}
	if feedsErr != nil {
		e.hold("unknown", "feeds", "their checkpoints could not be read: %v", feedsErr)
	}
	return e
}

// foreseeErasure works out the erasure of the deletion at index from a status that was taken after it.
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
			e.hold("member", m.Name, "its log has no time limit: replication.erase_within is 0s, or its version lacks the setting")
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
		if f.Checkpoint == nil || f.Lag == nil { // Without a lag it has expired.
			continue
		}

		// The leader advances the checkpoint of a feed without changes, also of a paused one. But if the member that responds
		// has not applied the deletion, the feed may still get it, and then needs a consumer.
		advances := *f.Lag == 0 && (f.State == api.FeedNormal || position.Passed(f.Newest, index))
		if !advances && !position.Passed(f.Checkpoint.After, index) {
			e.hold("feed", f.Name, "all members keep the log until its checkpoint has passed the deletion; it is %s, with a lag of %s", f.State, words.Count(*f.Lag))
		}
	}
	return e
}

// checkFiles adds what keeps files of a member that responds.
func (e *erasure) checkFiles(m api.Region) {
	if m.Quarantine != nil {
		e.hold("member", m.Name, "it is quarantined, and does not change its files")
	}
	if len(m.Kept) > 0 {
		e.hold("member", m.Name, "it keeps the data from before a quarantine until an operator deletes it")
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
