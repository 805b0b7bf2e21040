package operator

import (
	"net/http"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// staleLimit is how stale a member may be while still passing /readyz/writes. It allows time for stuck
	// work to be detected and reported.
	staleLimit = 10 * time.Second

	// attempts is how many requests in a row must fail before a member counts as failing. One may meet a lost packet or a transfer.
	attempts = 3
)

// visible returns the members that run and that the operator can reach.
func (c *cluster) visible() []*machine {
	return slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return !c.runs(m) || m.gone || m.unseen })
}

// hasClosedPort reports whether the client port of a member is closed.
func (c *cluster) hasClosedPort() bool {
	return slices.ContainsFunc(c.machines, func(m *machine) bool { return m.openPort != nil && !m.gone })
}

// runs reports whether a machine has a process that is not paused for good.
func (c *cluster) runs(m *machine) bool { return m.running && !m.paused }

func (c *cluster) passes(m *machine, probe string) bool {
	return c.get(m, probe).status == http.StatusOK
}

// checkMembers writes and reads through every member, and checks that its probes predict the result. A balancer has nothing but
// the probes, and it sends clients to each member that passes them.
func (c *cluster) checkMembers() {
	before := c.status()
	var serving, refusing []*machine
	for _, m := range c.visible() {
		if !c.passes(m, "/healthz") {
			c.fail("%s runs and fails /healthz, so it would be restarted", m.name)
		}
		if c.checkMember(m, before) {
			serving = append(serving, m)
		} else {
			refusing = append(refusing, m)
		}
	}

	after := c.status()
	if !sameVerdict(before, after) {
		return
	}
	if after.Verdict.AcceptsWrites && len(serving) == 0 {
		c.fail("the verdict says accepts_writes, and no member passes /readyz/writes")
	}
	for _, m := range refusing {
		if after.Verdict.Healthy && !c.hasWork(after.Next) && isMember(after, m) && !c.passes(m, "/readyz/writes") {
			c.fail("the cluster is healthy, and %s fails /readyz/writes: %s", m.name, c.get(m, "/readyz/writes").body)
		}
		if after.Verdict.AcceptsWrites {
			c.checkLetsGo(m)
		}
	}
}

// checkMember reports whether a member passes /readyz/writes throughout, and fails if it does so without serving its clients.
func (c *cluster) checkMember(m *machine, s kit.Judged) (serves bool) {
	// The probe ignores full disks, because the deletions that free them must arrive. Such a member may also lack entries.
	mayRefuse := slices.ContainsFunc(c.machines, func(m *machine) bool { return m.filled }) || c.ledger.mayFillDisks()

	var failure string
	for range attempts {
		if !c.passes(m, "/readyz/writes") {
			return false
		}
		if !c.passes(m, "/readyz") {
			failure = "fails /readyz"
			continue
		}

		failure = ""
		if !m.filled {
			failure = c.ledger.readFailure(m, s)
		}
		if failure == "" && !c.ledger.writeThrough(m, replicated) && !mayRefuse {
			failure = "does not acknowledge a write"
		}
		if failure == "" {
			return true
		}
		pass(time.Second)
	}

	// A disk may have filled up meanwhile. And if the quorum needs a slow voter, requests time out on every member, so the probes
	// do not send the clients elsewhere.
	now := c.status()
	hasFilledUp := slices.ContainsFunc(now.Regions, api.Region.HasFullDisk) && !mayRefuse
	if c.passes(m, "/readyz/writes") && !hasFilledUp && !c.needsThinLink(now) {
		c.fail("%s passes /readyz/writes, and %s", m.name, failure)
	}
	return false
}

// needsThinLink reports whether the voters that are up make a quorum only with one that is behind a thin link.
func (c *cluster) needsThinLink(s kit.Judged) bool {
	isBehindThinLink := func(r api.Region) bool { return r.Up != nil && *r.Up && c.named(r.Name).sickness == ThinLink }
	return s.Quorum.Up == s.Quorum.Needed && s.Quorum.Voters > 1 && slices.ContainsFunc(s.Regions, isBehindThinLink)
}

// checkLetsGo checks that m closes the connection after a write that it cannot serve but another member can.
// A TCP load balancer only picks a different member for a new connection.
func (c *cluster) checkLetsGo(m *machine) {
	transport := c.transport(c.dial)
	defer transport.CloseIdleConnections()

	var r response
	for range attempts {
		r = c.exchange(c.t.Context(), transport, http.MethodPost, c.url(m)+"/items", map[string]string{"id": "refused"})
		unavailable := r.status == http.StatusServiceUnavailable || r.status == http.StatusGatewayTimeout
		if !unavailable || r.closes || c.passes(m, "/readyz/writes") {
			return
		}
	}
	c.fail("%s fails /readyz/writes and refuses writes that others accept, and keeps the connection: %s", m.name, r.body)
}

// sameVerdict reports whether nothing has changed between two statuses that would excuse a difference from either.
func sameVerdict(a, b kit.Judged) bool {
	sameLevel := a.Verdict.Level == b.Verdict.Level && a.Verdict.CanLose == b.Verdict.CanLose
	return a.Observer != "" && b.Observer != "" && a.Term == b.Term && sameLevel && a.Verdict.AcceptsWrites == b.Verdict.AcceptsWrites
}

func isMember(s kit.Judged, m *machine) bool {
	return slices.Contains(kit.RegionNames(s.Regions), m.name)
}

// shardsHaveCurrentCopies reports whether each shard certainly has a copy that is current and that every member reaches: a shard
// has two copies at least, and the incident is about one machine only.
func (c *cluster) shardsHaveCurrentCopies(s kit.Judged) bool {
	oneMachine := !slices.ContainsFunc(c.Faults, func(f Fault) bool { return f.Machine != c.Faults[0].Machine })
	return s.Verdict.Healthy || oneMachine && c.Voters >= 3 && c.connected()
}
