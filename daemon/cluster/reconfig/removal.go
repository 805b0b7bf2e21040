package reconfig

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// removals notify removed members, and refuse their connections.
type removals struct {
	opts      *Options
	giveups   prometheus.Counter
	poke      func()
	life      context.Context // of the questions to other members
	notifying sync.WaitGroup
}

// reported returns a view with only the positions that the voters reported to each other. Any member can see from it
// whether enough voters are known to have applied the configuration in force.
func (r *removals) reported(s replica.Status) membership.View {
	v := membership.View{Conf: s.Conf, ConfIndex: s.ConfIndex, Seen: r.opts.Contacts.Seen()}
	v.Seen[r.opts.Self().ID] = membership.Seen{Applied: s.ConfAsOf, Committed: s.DurableCommit}
	return v
}

// Removed returns the refusal for a removed member that connects, and records that it was notified. nil: it was not
// removed, or its removal is not settled.
func (r *removals) Removed(h peer.Hello) *peer.Refusal {
	roster, _ := r.opts.Applied()
	if !roster.Removed(h.Member) {
		return nil
	}
	o, err := r.opts.Replica()
	if err != nil {
		return nil
	}
	if s := o.Replica.Status(); !roster.Enforced(h.Member, s.Conf, r.reported(s).Busy() == nil) {
		return nil
	}
	t, kept := roster.Tombstone(h.Member)
	if kept { // otherwise it acknowledged its removal long ago
		r.opts.Contacts.change(h.Member, func(c *contact) {
			c.notice.Notified = true
			if h.GRPCAddr != "" {
				c.addr = h.GRPCAddr
			}
		})
		r.poke()
	}
	if t.Expired {
		return &peer.Refusal{Reason: peer.ReasonExpired, Detail: fmt.Sprintf("%s, member %s, was removed because it never connected; it can join again", t.Name, h.Member)}
	}
	return &peer.Refusal{Reason: peer.ReasonRemoved, Detail: fmt.Sprintf("member %s was removed; it is not in roster version %d", h.Member, roster.Version)}
}

// Standing closes the streams of removed members. The refusal notifies them, and their messages are dropped, so they
// cannot disturb elections.
func (r *removals) Standing(h peer.Hello) *peer.Refusal {
	if roster, _ := r.opts.Applied(); roster.Version == 0 {
		return nil
	} else if _, member := roster.Member(h.Member); member {
		return nil
	}
	return r.Removed(h)
}

// notify notifies each removed member repeatedly, until it acknowledges or the time for that has passed. led is since when
// this member leads.
func (r *removals) notify(v membership.View, led time.Time) {
	c, settled := r.opts.Contacts, v.Busy() == nil
	for _, t := range v.Roster.Tombstones {
		if t.Acked || !v.Roster.Enforced(t.ID, v.Conf, settled) {
			continue
		}
		due := time.UnixMilli(t.RemovedAt).Add(r.opts.Policy.RemovalGiveup)
		x := c.get(t.ID)
		switch {
		case x.notice.Acked || x.notifying || x.gaveUp:
		case v.Now.After(due):
			c.change(t.ID, func(c *contact) { c.gaveUp = true })
			if led.Before(due) { // otherwise an earlier leader has counted it
				r.giveups.Inc()
				r.opts.Journal.Add(journal.RemovalGivenUp{ID: t.ID, Name: t.Name})
			}
		case x.addr != "" && v.Now.Sub(x.notifiedAt) >= notifyEvery:
			c.change(t.ID, func(c *contact) { c.notifying, c.notifiedAt = true, v.Now })
			if r.opts.Foreground {
				r.notifyOne(x.addr, t, v.Roster.Version)
			} else {
				r.notifying.Go(func() { r.notifyOne(x.addr, t, v.Roster.Version) })
			}
		}
	}
}

// notifyOne notifies the removed member t at addr, once.
func (r *removals) notifyOne(addr string, t membership.Tombstone, version uint64) {
	err := r.opts.NotifyRemoval(r.life, addr, peer.RemovalNotice{
		Cluster: r.opts.Self().Cluster, Member: t.ID, Incarnation: t.Incarnation, Expired: t.Expired, RosterVersion: version,
	})
	r.opts.Contacts.change(t.ID, func(c *contact) {
		c.notifying = false
		if err == nil {
			c.notice.Notified, c.notice.Acked = true, true
		}
	})
	if err == nil {
		r.poke()
	}
}
