package lifecycle

import (
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// comparison compares the state of this member with those of the others, again and again.
type comparison struct {
	opts    *Options
	current *current
	look    func() // wakes the maintainer, which compares again
	// verified is called when the state here was found to be right, and quarantine when it was not.
	verified   func()
	quarantine func(*Opening, Cause, string, *Evidence)

	checks integrity.Checks
	// unresolved is the last check at which the voters had different states and none had a majority; 0: they agree.
	unresolved uint64
}

// Digested replaces the digests that a peer reported. A replica that was opened again reports none, and those of its
// former data no longer count.
func (c *comparison) Digested(from ident.MemberID, digests []peer.DigestReport) {
	c.checks.Received(from, digests)
	c.look()
}

// Digests returns the digests that this member reports to its peers.
func (c *comparison) Digests() []peer.DigestReport { return c.checks.Report() }

// Verdict returns what this member knows about the state of another one, or of its own.
func (c *comparison) Verdict(id ident.MemberID) integrity.Status {
	return c.checks.Status(c.opts.Self, id)
}

// checked takes the digests of the state here. It does not block.
func (c *comparison) checked(all []*apply.Check) {
	c.checks.Applied(all)
	c.look()
}

// closeBehind is how many entries a member may be behind to count as up to date: never 0, which load keeps out of reach.
const closeBehind = 1024

// round compares states: a leader appends a check when it is due, and a member whose own state differs from that
// of a majority of the voters quarantines its replica.
func (c *comparison) round() {
	self := c.opts.Self
	var ids []ident.MemberID
	for _, x := range c.opts.Cluster.Roster().Members {
		ids = append(ids, x.ID)
	}
	c.checks.Round(self, ids, c.opts.Now())
	c.judge()
	c.publish(self)
	o := c.current.Sound()
	if o == nil {
		return
	}
	s := o.Replica.Status()
	if c.checks.Due(s.Applied, s.State == raft.StateLeader, c.awaited(self, s)) {
		o.Replica.Check(0)
	}
}

// awaited reports whether an up-to-date member has not been compared. Voters count, too: reports from before a replica
// was opened again are void, and without a new one there may be no majority that shows which member is wrong.
func (c *comparison) awaited(self ident.MemberID, s replica.Status) bool {
	return slices.ContainsFunc(s.Progress, func(p consensus.Progress) bool {
		return p.Active && p.Match+closeBehind >= s.Last && c.checks.Standing(self, p.ID).Waits()
	})
}

// publish sets the gauges for the state of this member.
func (c *comparison) publish(self ident.MemberID) {
	unresolved := 0.0
	switch s := c.checks.Standing(self, self); s.State {
	case integrity.Verified:
		c.verified()
		c.unresolved = 0
	case integrity.Unresolved:
		unresolved = 1
		if c.unresolved == 0 {
			c.opts.Journal.Add(journal.Unresolved{Index: s.Index})
		}
		c.unresolved = s.Index
	}
	c.opts.Metrics.divergence.Set(unresolved)
}

// judge quarantines the replica if its state is divergent.
func (c *comparison) judge() {
	o := c.current.Sound()
	if o == nil {
		return
	}
	self := c.opts.Self
	s := c.checks.Standing(self, self)
	if s.State != integrity.Divergent {
		return
	}
	e := &Evidence{Index: s.Index, Own: s.Own.String(), Right: s.Finding.Right.String(), Agree: s.Finding.Agree}
	roster := c.opts.Cluster.Roster()
	c.quarantine(o, CauseDivergent, e.detail(func(id ident.MemberID) string {
		x, _ := roster.Member(id)
		return x.Name
	}), e)
}

// Evidence is what shows that a state is divergent.
type Evidence struct {
	Index      uint64           // of the check
	Own, Right string           // hex: what the state here added up to, and what is right
	Agree      []ident.MemberID // the members with the right digest
}

func (e *Evidence) detail(name func(ident.MemberID) string) string {
	names := make([]string, len(e.Agree))
	for i, id := range e.Agree {
		names[i] = name(id)
	}
	return fmt.Sprintf("at index %d, the digest of this state is %.16s..., and that of %s is %.16s...", e.Index, e.Own, strings.Join(names, ", "), e.Right)
}
