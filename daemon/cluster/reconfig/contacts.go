package reconfig

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	// notifyEvery is how often a removed member is notified, until it has acknowledged.
	notifyEvery = time.Second
)

// Contacts holds the last reports of every member. Each member keeps its own, so a new leader has them at once. It
// has an entry for each member and each tombstone of the roster.
type Contacts struct {
	mu sync.Mutex
	of map[ident.MemberID]contact
}

// contact is the last information from a member, or from a removed one.
type contact struct {
	addr        string // last known address of a removed member; empty: not known
	lastContact time.Time
	said        *membership.Said
	report      peer.Report
	notice      membership.Notice
	notifying   bool // a notification is in progress
	notifiedAt  time.Time
	gaveUp      bool
	// unreached is the error of the last attempt to connect to it; empty: there was none. tls: it was a TLS error.
	unreached string
	tls       bool
}

// NewContacts returns empty contacts.
func NewContacts() *Contacts { return &Contacts{of: map[ident.MemberID]contact{}} }

// Forget removes all contacts.
func (c *Contacts) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.of)
}

// change changes what is kept of a member.
func (c *Contacts) change(id ident.MemberID, how func(*contact)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.of[id]
	how(&x)
	c.of[id] = x
}

func (c *Contacts) get(id ident.MemberID) contact {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of[id]
}

// Seen returns what the members have reported.
func (c *Contacts) Seen() map[ident.MemberID]membership.Seen {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(map[ident.MemberID]membership.Seen, len(c.of)+1)
	for id, x := range c.of {
		all[id] = membership.Seen{LastContact: x.lastContact, Said: x.said, Applied: x.report.Applied, Committed: x.report.Committed, Unreached: x.unreached, TLS: x.tls}
	}
	return all
}

// notices returns how far the notification of each removed member got.
func (c *Contacts) notices() map[ident.MemberID]membership.Notice {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[ident.MemberID]membership.Notice{}
	for id, x := range c.of {
		if x.notice != (membership.Notice{}) {
			all[id] = x.notice
		}
	}
	return all
}

// Follow adapts the contacts to a new roster: it keeps the last address of each member that was removed, and drops
// the members that no longer need to be notified.
func (c *Contacts) Follow(was, now membership.Roster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range was.Members {
		if _, ok := now.Member(x.ID); !ok {
			gone := c.of[x.ID]
			gone.addr = x.GRPCAddr
			c.of[x.ID] = gone
		}
	}
	for id := range c.of {
		_, member := now.Member(id)
		t, kept := now.Tombstone(id)
		if !member && (!kept || t.Acked) && uint64(id) < now.NextID {
			delete(c.of, id)
		}
	}
}

// Hello stores what a member reports in a handshake, and returns whether any of it is new. It ignores removed
// members, and keeps at most maxStrangers members that the roster does not name yet.
func (c *Contacts) Hello(h peer.Hello, now time.Time, r membership.Roster) (news bool) {
	said := membership.Said{
		Incarnation: h.Incarnation, BootEpoch: h.BootEpoch, Capabilities: h.Capabilities, GRPCAddr: h.GRPCAddr, HTTPAddr: h.HTTPAddr,
	}
	was := c.get(h.Member).said
	if _, member := r.Member(h.Member); r.Removed(h.Member) || !member && was == nil && len(c.Strangers(r)) >= maxStrangers {
		return false
	}
	c.change(h.Member, func(c *contact) { c.lastContact, c.said = now, &said })
	return was == nil || *was != said
}

// maxStrangers bounds the members outside the roster to which this member connects.
const maxStrangers = 16

// Strangers returns the members that connected with a newer roster than r, and that r does not name yet.
func (c *Contacts) Strangers(r membership.Roster) []membership.Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []membership.Member
	for id, x := range c.of {
		if uint64(id) >= r.NextID && x.said != nil && x.said.GRPCAddr != "" {
			all = append(all, membership.Member{ID: id, GRPCAddr: x.said.GRPCAddr, HTTPAddr: x.said.HTTPAddr})
		}
	}
	slices.SortFunc(all, func(a, b membership.Member) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Reached stores the error of the last attempt to connect to a member, and whether it was a TLS error; empty: there
// was none.
func (c *Contacts) Reached(id ident.MemberID, failure string, tls bool) {
	c.change(id, func(c *contact) { c.unreached, c.tls = failure, tls })
}

// Reported stores the positions that a member reported, and returns whether they are new.
func (c *Contacts) Reported(from ident.MemberID, reports []peer.Report, now time.Time) (news bool) {
	c.change(from, func(c *contact) {
		c.lastContact = now
		for _, r := range reports {
			news = c.report != r
			c.report = r
		}
	})
	return news
}
