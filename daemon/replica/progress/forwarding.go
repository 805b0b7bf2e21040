package progress

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
)

const (
	// A member sends an empty write to the leader every second, and to each other voter this often. That also keeps the connection
	// open which its writes will need if that voter becomes the leader.
	forwardEvery = 5 * time.Second

	// A few probes show little. So while one end of a link has a bad link, it gets burstProbes empty writes a second. That gives the
	// second opinion which tells the two ends apart, as the indirect probes of SWIM do. The link with the leader gets as many after
	// one was late, because most probes pass a link that loses packets.
	burstProbes = 4
	burstPause  = 150 * time.Millisecond

	// An empty write fits into a small packet, and real writes fill large ones. So one with largePadding follows it now and then. That
	// fills a jumbo frame, and a new connection of TCP still sends it at once.
	largePadding       = 9 << 10
	largeEvery         = 10 * time.Second
	largeToLeaderEvery = 5 * time.Second
)

// forwardProber sends empty writes to one voter, so that an idle member also finds out whether it could forward. A probe that fails
// stays unfinished until a later one succeeds. It is not safe for concurrent use.
type forwardProber struct {
	m  *Monitor
	id ident.MemberID

	done   uint64    // probes that have succeeded
	next   time.Time // when one is due, if nothing is wrong
	wasCut bool      // a probe has failed since the last success, while the link was down
	lateAt time.Time // when one last took much longer than the distance explains

	largeAt     time.Time // when the last large probe that has arrived was sent
	largeFailed bool      // one has failed since
}

// probeForwarding probes the link with a voter until ctx ends.
func (m *Monitor) probeForwarding(ctx context.Context, id ident.MemberID) {
	p := &forwardProber{m: m, id: id}
	m.every(ctx, time.Second, func() {
		_, leader := m.opts.Replica()
		self, _ := m.opts.Roster().Member(m.opts.Self())
		wasLate := time.Since(p.lateAt) < window*time.Second

		switch {
		case id == leader && wasLate && self.Role == membership.RoleVoter: // Hundreds of non-voters would add to the load of a late leader.
			p.burst(ctx, largeToLeaderEvery)
		case id == leader:
			p.probe(ctx, largeToLeaderEvery)
		case !m.carries(id):
			m.change(id, func(r *peerRecord) { r.forward = Meter{} })
			p.next = time.Time{}
		case m.Judged().suspects(id):
			p.burst(ctx, largeEvery)
		case !time.Now().Before(p.next):
			p.probe(ctx, largeEvery)
		}
	})
}

// burst sends as many of burstProbes as begin within a second.
func (p *forwardProber) burst(ctx context.Context, largePeriod time.Duration) {
	began := time.Now()
	p.probe(ctx, largePeriod)
	for i := 1; i < burstProbes && time.Since(began) < time.Second && beat.Sleep(ctx, burstPause); i++ {
		p.probe(ctx, largePeriod)
	}
}

// probe sends an empty write, and then a large one if the last of those has failed or is older than largePeriod.
func (p *forwardProber) probe(ctx context.Context, largePeriod time.Duration) {
	began := time.Now()
	p.next = time.Time{}
	p.begin(began)
	if p.send(ctx, 0) != nil {
		return
	}

	took := time.Since(began)
	if !p.largeFailed {
		p.finish(took)
	}

	largeIsDue := time.Since(p.largeAt) >= largePeriod-judgeEvery && !p.m.Judged().saturated
	if largeIsDue || p.largeFailed {
		p.probeLarge(ctx, took)
	}
	if took < floorMS*time.Millisecond && !p.largeFailed {
		p.next = began.Add(forwardEvery - judgeEvery)
	}
}

// probeLarge sends an empty write with padding, just after one without it has taken smallTook. Only a failure counts in the meter,
// because the time depends on the bandwidth.
func (p *forwardProber) probeLarge(ctx context.Context, smallTook time.Duration) {
	began := time.Now()
	err := p.send(ctx, largePadding)
	if errors.Is(err, ErrNotSent) { // That says nothing about large packets, and probeConnecting reports it.
		p.largeAt = began
		return
	}

	if err == nil {
		p.m.change(p.id, func(r *peerRecord) {
			r.forward.Abandon()
			r.dropsLarge = false
		})
		p.largeAt = began
		p.largeFailed = false
		p.wasCut = false
		return
	}

	p.begin(began)
	p.largeFailed = true

	// A refusal comes at once, and a link that is merely slow or thin has delayed the small probe too.
	vanished := time.Since(began) >= max(time.Second, Ratio*smallTook)
	if vanished && smallTook < time.Second && p.m.carries(p.id) && !p.m.isCut(p.id) {
		p.m.change(p.id, func(r *peerRecord) { r.dropsLarge = true })
	}
}

// send returns nil if an empty write has arrived in time.
func (p *forwardProber) send(ctx context.Context, padding int) error {
	ctx, cancel := context.WithTimeout(ctx, StuckMS*time.Millisecond)
	defer cancel()

	err := p.m.opts.Probes.Forward(ctx, p.m.address(p.id), padding)
	if err != nil {
		p.wasCut = p.wasCut || p.m.isCut(p.id)
	}
	return err
}

// begin makes the meter wait for a probe since a time, unless it waits for an earlier one.
func (p *forwardProber) begin(at time.Time) {
	p.m.change(p.id, func(r *peerRecord) { r.forward.Follow(at.Sub(p.m.started), p.done, p.done+1) })
}

// finish ends the wait of the meter after a probe that has taken a time.
func (p *forwardProber) finish(took time.Duration) {
	p.done++
	p.m.change(p.id, func(r *peerRecord) {
		// The length of an outage says nothing about the speed of the link. Two of them would make it slow just after its repair.
		if p.wasCut {
			r.forward.Abandon()
		}

		now := time.Since(p.m.started)
		r.forward.Follow(now, p.done, p.done)
		if milliseconds(took) > networkFloorMS(r.forward.Timing(now).LeastMS) {
			p.lateAt = time.Now()
		}
	})
	p.wasCut = false
}
