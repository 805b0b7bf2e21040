package operator

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// Time limits for handling one unhealthy member, measured from the start of its fault.
const (
	recoveryGoal = 15 * time.Second // writes through the others have their usual latency again
	namingGoal   = 30 * time.Second // next names that member and no other

	// distantRecoveryGoal replaces recoveryGoal if the slow links are those of a leader in another region. The transfer may take
	// 20 s, as docs/reference/links.md says, and the writes that are on their way to the old leader need a few more.
	distantRecoveryGoal = 25 * time.Second

	// flappingGoal replaces namingGoal for flapping links over real TCP. TCP's backoff can miss a period in
	// which the link is up, so it may take twice as long to see four failures.
	flappingGoal = time.Minute

	// watchTime is how long the goals are checked. They have to keep holding after they were reached.
	watchTime = 40 * time.Second
)

// The severities of the faults of links.
const (
	slowLinkDelay  = 700 * time.Millisecond
	flapDown       = 3 * time.Second
	flapUp         = 5 * time.Second
	slowLookupTime = 1500 * time.Millisecond
	largestPacket  = 1400
	// importBytesPerSecond is what all links carry in an incident with ThinLinks. Heartbeats queue behind entries, so Raft itself
	// keeps no leader on links that need an election timeout for the largest write.
	importBytesPerSecond = 2 << 20
)

// linkPlay is the cluster of a LinkIncident.
type linkPlay struct {
	*cluster
	in LinkIncident
	// noise is how much longer than usual a write may take on this site.
	noise time.Duration
}

// PlayLinks fails t unless the verdict identifies the members with bad links and the command behaves as
// forecast. Fault-free runs are counted in quiet.
func PlayLinks(t *testing.T, site Site, in LinkIncident, quiet *QuietRuns) {
	t.Log(in)
	connectionLimit := mostClients
	if limited, ok := site.(interface{ LimitClients() int }); ok && in.IdleClients {
		connectionLimit = limited.LimitClients()
	}

	p := &linkPlay{cluster: newCluster(t, site, in.Incident), in: in}
	if site.RealTime() {
		p.noise = 500 * time.Millisecond // Other tests share the machine.
	}

	if in.SlowLookups {
		site.SetLookupTime(slowLookupTime)
	}
	if in.IdleClients {
		p.holdConnections(p.machines[0], connectionLimit)
	}

	load := lightTraffic
	switch {
	case in.Heavy:
		load = bulkTraffic
	case in.Steady:
		load = steadyTraffic
	}
	p.traffic.start(load)
	pass(3 * time.Second)

	before := p.status()
	began := time.Now()
	p.breakLinks()
	switch {
	case len(in.Links) == 0:
		p.checkQuiet(before, quiet)
	case in.Sick >= 0:
		p.checkSick(p.machines[in.Sick], began)
	default:
		pass(watchTime)
		p.checkBlame()
	}

	p.checkConsole(p.status())

	// What remains is about links that stay as they are, which a load changes.
	p.traffic.start(lightTraffic)
	if in.has(Narrow) {
		p.ledger.content = strings.Repeat(".", 3*largestPacket)
	}
	p.checkForecast()
	p.repair()
	p.ledger.audit()
}

// repair clears the faults that could leave the cluster permanently without a leader.
func (p *linkPlay) repair() {
	for _, f := range p.in.Links {
		from, to := p.machines[f.From], p.machines[f.To]
		p.setLink(from, to, simnet.Link{})
		p.site.SetCut(from.name, to.name, false)
	}

	p.tidalctl("heal", "--all")
	p.until("a write", func() bool { return p.ledger.write(replicated) })
}

// holdConnections opens more than limit connections to a member, and leaves them idle after one request each.
func (c *cluster) holdConnections(m *machine, limit int) {
	for range limit + 20 {
		transport := c.transport(c.dial)
		c.t.Cleanup(transport.CloseIdleConnections)
		c.exchange(c.t.Context(), transport, http.MethodGet, c.url(m)+"/healthz", nil)
	}
	pass(2 * time.Second)
}

// breakLinks gives the links their faults until the test ends.
func (p *linkPlay) breakLinks() {
	var flapping [][2]string
	for _, f := range p.in.Links {
		from, to := p.machines[f.From], p.machines[f.To]
		p.note("%s to %s: %s", from.name, to.name, f.State)

		switch f.State {
		case Slow:
			p.setLink(from, to, simnet.Link{Delay: slowLinkDelay})
		case Lossy:
			p.setLink(from, to, simnet.Link{Loss: lossyShare, LosesOnce: true})
		case Narrow:
			p.setLink(from, to, simnet.Link{LargestPacket: largestPacket})
		case Cut:
			p.site.SetCut(from.name, to.name, true)
		case Closed:
			p.site.SetClosed(from.name, to.name, true)
		case Flapping:
			flapping = append(flapping, [2]string{from.name, to.name})
		}
	}

	ctx, cancel := context.WithCancel(context.Background())
	var flapper sync.WaitGroup
	flapper.Go(func() { p.flap(ctx, flapping) })
	p.t.Cleanup(func() {
		cancel()
		flapper.Wait()
	})
}

// flap cuts and repairs links in turns until ctx ends.
func (p *linkPlay) flap(ctx context.Context, links [][2]string) {
	for cut := true; ; cut = !cut {
		for _, l := range links {
			p.site.SetCut(l[0], l[1], cut)
		}

		lasts := flapUp
		if cut {
			lasts = flapDown
		}
		if !beat.Sleep(ctx, lasts) {
			return
		}
	}
}

// checkSick checks the goals for one member whose links are bad.
func (p *linkPlay) checkSick(sick *machine, began time.Time) {
	goal := namingGoal
	if p.site.RealTime() && p.in.has(Flapping) {
		goal = flappingGoal
	}

	// As docs/reference/links.md says, packet loss between regions has no time limit, because it looks like distance.
	if p.in.has(Lossy) && p.World.farthest() > 0 {
		pass(watchTime)
		p.checkNotExonerated(sick)
		return
	}

	for time.Since(began) < goal+watchTime-namingGoal {
		asked := time.Since(began)
		if s := p.status(); asked > goal && !p.names(s, sick) && !p.namesAfterReconnection(sick) {
			p.fail("%s after the fault, next does not name %s alone: %s, %+v", asked, sick.name, s.Verdict.Level, s.Next)
		}
		pass(2 * time.Second)
	}

	// A leader that merely blocks new connections does not slow writes. Its precautionary leadership transfer
	// may come after the time limit.
	var handover time.Duration
	if p.in.has(Closed) && p.in.Sick == 0 {
		handover = 3 * p.World.farthest() // A write is refused by it, and waits for the election.
	}

	recovery := recoveryGoal
	if p.in.has(Slow) && p.in.Sick == 0 && p.World.farthest() > 0 {
		recovery = distantRecoveryGoal
	}

	for _, w := range p.traffic.since(began.Add(recovery)) {
		if late := w.took > p.normalWriteTime()+handover; w.through != sick && (late || !w.acknowledged) {
			p.fail("%s after the fault, a write through %s took %s (acknowledged: %t)", w.began.Sub(began), w.through.name, w.took, w.acknowledged)
		}
	}

	if p.in.has(Flapping) {
		p.checkDistrusted(sick)
	}
}

// checkNotExonerated fails if the advice blames other members but not sick.
func (p *linkPlay) checkNotExonerated(sick *machine) {
	s := p.status()
	if s.Next != nil && !isGeneral(s.Next) && !slices.Contains(s.Next.Members, sick.name) {
		p.fail("next does not name %s: %+v", sick.name, s.Next)
	}
}

// isGeneral reports whether advice is about the whole cluster. It then names the members on which a problem was measured.
func isGeneral(next *verdict.Advice) bool {
	return slices.Contains([]string{"requests_fail", "requests_failed", "writes_slow"}, next.Code)
}

// normalWriteTime returns the maximum expected write latency under a healthy leader. A write travels to the
// leader and on to a quorum, and may queue for up to a round trip before the leader can accept another
// entry.
func (p *linkPlay) normalWriteTime() time.Duration {
	return 3*p.World.farthest() + 50*time.Millisecond + p.noise
}

// names reports whether the advice is about m. An unreachable member may be reported as restarting for the
// first minute.
func (p *linkPlay) names(s kit.Judged, m *machine) bool {
	if s.Next == nil || !slices.Equal(s.Next.Members, []string{m.name}) {
		return false
	}
	return s.Next.Kind != verdict.Wait || p.in.has(Cut, Narrow)
}

// namesAfterReconnection reports whether a member with narrow links is named again a few seconds later. As docs/reference/links.md
// says, such a link can look healthy just after it has reconnected.
func (p *linkPlay) namesAfterReconnection(m *machine) bool {
	return p.in.has(Narrow) && within(5*time.Second, time.Second, func() bool { return p.names(p.status(), m) })
}

// checkDistrusted checks that nothing relies on a member between the failures of its links.
func (p *linkPlay) checkDistrusted(sick *machine) {
	for end := time.Now().Add(flapDown + flapUp); time.Now().Before(end); pass(time.Second) {
		if s := p.status(); s.Verdict.Healthy || s.Verdict.CanLose >= p.Voters/2 {
			p.fail("the verdict is %s, and can lose %d", s.Verdict.Level, s.Verdict.CanLose)
		}
		if spare := p.scrape()[spareVoters]; spare >= p.Voters/2 {
			p.fail("%s is %d", spareVoters, spare)
		}
		if p.passes(sick, "/readyz/writes") {
			p.fail("%s passes /readyz/writes", sick.name)
		}
	}
}

// checkBlame checks that the advice never blames a member with healthy links, and that it identifies the
// right members when the faults are unambiguous.
func (p *linkPlay) checkBlame() {
	s := p.status()
	var named []string
	if s.Next != nil {
		named = slices.Sorted(slices.Values(s.Next.Members))
	}

	for _, name := range named {
		if !isGeneral(s.Next) && !slices.Contains(p.ends(p.in.Links), name) {
			p.fail("next names %s, whose links are well: %+v", name, s.Next)
		}
	}

	betweenVoters := !slices.ContainsFunc(p.in.Links, func(f LinkFault) bool { return max(f.From, f.To) >= p.Voters })
	allRespond := !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return !r.Reachable })
	plain := betweenVoters && allRespond && s.Leader != nil && !p.in.has(Slow, Lossy)
	if want := p.culprits(p.evidentFaults(s)); plain && !slices.Equal(named, want) && !p.repairsFlappingFirst(s, named) {
		p.fail("next is %+v, and should name %v", s.Next, want)
	}
}

// evidentFaults returns the faults on which the advice has to be based. If some links are broken for good, a flapping
// one counts only once the status has noticed it, because a single direction can fail between two messages.
func (p *linkPlay) evidentFaults(s kit.Judged) []LinkFault {
	isUnnoticed := func(f LinkFault) bool {
		between := forecast.Links(s.BadLinks).Of(p.machines[f.From].name).Of(p.machines[f.To].name)
		return f.State == Flapping && len(between) == 0
	}

	if evident := slices.DeleteFunc(slices.Clone(p.in.Links), isUnnoticed); len(evident) > 0 {
		return evident
	}
	return p.in.Links
}

// repairsFlappingFirst reports whether the advice names the members with flapping links while the status
// reasons name the other culprits. Advice covers one step at a time, and a partitioned member can wait until
// the quorum is stable.
func (p *linkPlay) repairsFlappingFirst(s kit.Judged, named []string) bool {
	flapping := slices.DeleteFunc(slices.Clone(p.in.Links), func(f LinkFault) bool { return f.State != Flapping })
	if s.Next == nil || s.Next.Code != "keeps_failing" || !slices.Equal(named, p.culprits(flapping)) {
		return false
	}

	unmentioned := func(name string) bool {
		return !slices.ContainsFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Member == name })
	}
	return !slices.ContainsFunc(p.culprits(p.in.Links), unmentioned)
}

// culprits returns the member that all these links share if there are several of them, and otherwise all their ends.
func (p *linkPlay) culprits(links []LinkFault) []string {
	ends := p.ends(links)
	for i, m := range p.machines {
		elsewhere := slices.ContainsFunc(links, func(f LinkFault) bool { return f.From != i && f.To != i })
		if !elsewhere && len(ends) > 2 {
			return []string{m.name}
		}
	}
	return ends
}

// ends returns the names of the members at the ends of links, in order.
func (p *linkPlay) ends(links []LinkFault) (names []string) {
	for _, f := range links {
		names = append(names, p.machines[f.From].name, p.machines[f.To].name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
