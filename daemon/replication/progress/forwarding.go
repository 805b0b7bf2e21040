package progress

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

const (
	// A member sends an empty write to the leader every second, and to each other voter at this interval.
	// This also keeps a connection warm in case that voter becomes the leader.
	forwardEvery = 5 * time.Second

	// Occasional probes are weak evidence, so while either end of a link has a bad link, the link gets
	// burstProbes probes a second. Like SWIM's indirect probes, this provides a second opinion on which end
	// is at fault. The link to the leader also gets bursts after a late probe, because most probes get
	// through a lossy link.
	burstProbes = 4
	burstPause  = 150 * time.Millisecond

	// An empty write fits in a small packet, whereas real writes fill large ones, so it is periodically
	// followed by a probe with largePadding. That size fills a jumbo frame but still fits in TCP's initial
	// congestion window.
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
	next   time.Time // when the next probe is due on a healthy link
	wasCut bool      // a probe has failed since the last success, while the link was down
	lateAt time.Time // when a probe last took much longer than the base round trip

	smallFailed bool      // whether the last small probe failed
	largeAt     time.Time // when the last successful large probe was sent
	largeFailed bool      // whether a large probe has failed since largeAt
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

// burst sends up to burstProbes probes, starting no more after one second.
func (p *forwardProber) burst(ctx context.Context, largePeriod time.Duration) {
	began := time.Now()
	p.probe(ctx, largePeriod)
	for i := 1; i < burstProbes && time.Since(began) < time.Second && beat.Sleep(ctx, burstPause); i++ {
		p.probe(ctx, largePeriod)
	}
}

// probe sends an empty write. It follows up with a large probe if the last large probe failed or is older
// than largePeriod.
func (p *forwardProber) probe(ctx context.Context, largePeriod time.Duration) {
	began := time.Now()
	p.next = time.Time{}
	p.begin(began)
	if p.send(ctx, 0) != nil {
		p.smallFailed = true
		return
	}

	took := time.Since(began)
	largeIsDue := time.Since(p.largeAt) >= largePeriod-judgeEvery && !p.m.Judged().saturated

	// On a link that drops large packets, a client's write blocks the connection that the small probes use. They succeed
	// again on the next connection, so only a large probe can show that the link works.
	mayHaveBeenBlocked := p.smallFailed && !p.wasCut
	p.smallFailed = false

	switch {
	case p.largeFailed:
		p.probeLarge(ctx, took)
	case largeIsDue && mayHaveBeenBlocked:
		p.probeLarge(ctx, took)
		if !p.largeFailed {
			p.finish(began, took)
		}
	case largeIsDue:
		p.finish(began, took)
		p.probeLarge(ctx, took)
	default:
		p.finish(began, took)
	}

	if took < floorMS*time.Millisecond && !p.largeFailed {
		p.next = began.Add(forwardEvery - judgeEvery)
	}
}

// probeLarge sends a padded probe, just after an unpadded one that took smallTook. Only failures are recorded
// in the meter, because a large probe's latency depends on the bandwidth.
func (p *forwardProber) probeLarge(ctx context.Context, smallTook time.Duration) {
	began := time.Now()
	err := p.send(ctx, largePadding)
	if errors.Is(err, ErrNotSent) { // That says nothing about large packets, and probeConnecting reports it.
		p.largeAt = began
		return
	}

	if err == nil {
		p.m.change(p.id, func(r *peerRecord) {
			if p.largeFailed {
				r.forward.Abandon()
			}
			r.dropsLarge = false
		})
		p.largeAt = began
		p.largeFailed = false
		p.wasCut = false
		return
	}

	p.begin(began)
	p.largeFailed = true

	// Rule out other causes: a rejection is immediate, and a merely slow link would have delayed the small
	// probe too.
	vanished := time.Since(began) >= max(time.Second, Ratio*smallTook)
	if !vanished || smallTook >= time.Second || p.m.isCut(p.id) {
		return
	}

	// A partition may have begun after the small probe. Raft messages would rule that out, but they are stuck too if a large
	// entry is ahead of them, so another small probe decides then.
	if p.m.carries(p.id) || p.send(ctx, 0) == nil {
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

// begin records that a probe has been outstanding since at, unless an earlier one is still outstanding.
func (p *forwardProber) begin(at time.Time) {
	p.m.change(p.id, func(r *peerRecord) { r.forward.Follow(at.Sub(p.m.started), p.done, p.done+1) })
}

// finish records that the outstanding probe succeeded. Its last attempt was sent at began, and had latency took.
func (p *forwardProber) finish(began time.Time, took time.Duration) {
	p.done++
	p.m.change(p.id, func(r *peerRecord) {
		// An outage's length is not a latency sample. Two outages would otherwise make the link look slow
		// just after it was repaired.
		if p.wasCut {
			r.forward.Abandon()
		}

		ended := began.Add(took).Sub(p.m.started)
		r.forward.Follow(ended, p.done, p.done)
		if milliseconds(took) > networkFloorMS(r.forward.Timing(ended).LeastMS) {
			p.lateAt = time.Now()
		}
	})
	p.wasCut = false
}
