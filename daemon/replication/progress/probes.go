package progress

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

const (
	// connectEvery is how often a voter tests a new connection to each other voter.
	connectEvery = 10 * time.Second
	// connectAgain replaces connectEvery while either end has a bad link.
	connectAgain = 2 * time.Second

	// A follower tests a link's bandwidth while the write load is at least leastLoad bytes per second. It
	// sends one second's worth of data, up to mostPadding.
	leastLoad   = 32 << 10
	mostPadding = 1 << 20
	// The bandwidth test is repeated every testEvery, or every testAgain if either end has a bad link. It is
	// also repeated when the load or the acknowledgement latency doubles.
	testEvery = time.Minute
	testAgain = 10 * time.Second
)

// ErrNotSent means that a probe never left this member, usually because no connection could be opened.
var ErrNotSent = errors.New("the probe was not sent")

// Probes gives a Monitor access to its member's network. With the zero value, links are not measured.
type Probes struct {
	// Streams returns the state of the Raft streams to and from a peer. It must not block.
	Streams func(ident.MemberID) Streams
	// Forward sends an empty write with padding extra bytes to the member at addr. It may return ErrNotSent.
	Forward func(ctx context.Context, addr string, padding int) error
	// Connect opens a new connection to the member at addr and sends the given number of bytes. It returns
	// the measured bandwidth, or a failure code.
	Connect func(ctx context.Context, addr string, bytes int) (bytesPerSecond float64, failure string)
	// Drilled reports whether the member has an injected fault, and Full whether it would reject a new
	// client. They must not block.
	Drilled, Full func() bool
}

// Streams is the state of the two Raft streams between this member and a peer.
type Streams struct {
	Open         bool      // whether the outgoing stream is open
	LastReceived time.Time // time of the last incoming message
	Breaks       uint64    // how often the incoming stream has broken
}

// probeLinks keeps two goroutines for each other voter, because one probe must not wait for another.
func (m *Monitor) probeLinks(ctx context.Context) {
	var probing sync.WaitGroup
	defer probing.Wait()

	stops := map[ident.MemberID]context.CancelFunc{}
	follow := func() {
		roster, self := m.opts.Roster(), m.opts.Self()
		for id, stop := range stops {
			if x, _ := roster.Member(id); x.Role != membership.RoleVoter {
				stop()
				delete(stops, id)
			}
		}

		for _, x := range roster.Members {
			if x.Role != membership.RoleVoter || x.ID == self || stops[x.ID] != nil {
				continue
			}

			ctx, stop := context.WithCancel(ctx)
			stops[x.ID] = stop
			probing.Go(func() { m.probeForwarding(ctx, x.ID) })
			probing.Go(func() { m.probeConnecting(ctx, x.ID) })
		}
	}

	follow()
	m.every(ctx, time.Second, follow)
}

// carries reports whether Raft messages flow between this member and voter id. If they do not, further probes
// would add no information, and their failures would linger after the link is repaired.
func (m *Monitor) carries(id ident.MemberID) bool {
	streams := m.opts.Probes.Streams(id)
	return streams.Open && time.Since(streams.LastReceived) < failAfter
}

// Unlinked returns the voters that member id cannot reach, according to its latest report. isKnown is false if that
// report does not cover every voter. A monitor that does not measure links returns no voters.
func (m *Monitor) Unlinked(id ident.MemberID, voters []ident.MemberID) (unlinked []ident.MemberID, isKnown bool) {
	if m == nil || !m.measuresLinks() {
		return nil, true
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	if p == nil || p.measured == nil {
		return nil, false
	}

	for _, voter := range voters {
		link, isMeasured := p.measured.Links[voter.String()]
		if !isMeasured {
			return nil, false
		}
		if link.Closed || link.DropsLarge || slices.Contains(p.measured.Unheard, voter.String()) {
			unlinked = append(unlinked, voter)
		}
	}
	return unlinked, true
}

// isCut reports whether the stream to voter id is closed, or this member has an injected fault.
func (m *Monitor) isCut(id ident.MemberID) bool {
	isDrilled := m.opts.Probes.Drilled != nil && m.opts.Probes.Drilled()
	return isDrilled || m.measuresLinks() && !m.opts.Probes.Streams(id).Open
}

func (m *Monitor) address(id ident.MemberID) string {
	x, _ := m.opts.Roster().Member(id)
	return x.GRPCAddr
}

// change calls do with the record for peer id, while holding m.mu.
func (m *Monitor) change(id ident.MemberID, do func(*peerRecord)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do(m.record(id))
}

// probeConnecting periodically opens a new connection to voter id. Established connections survive a new
// firewall rule, a full connection table, an expired certificate or a deleted DNS record, so these would
// otherwise go unnoticed until a member restarts.
func (m *Monitor) probeConnecting(ctx context.Context, id ident.MemberID) {
	var test widthTest
	var failed bool // whether the last attempt failed
	last := time.Now()

	m.every(ctx, time.Second, func() {
		self, _ := m.opts.Roster().Member(m.opts.Self())
		if self.Role != membership.RoleVoter || !m.carries(id) {
			m.change(id, func(p *peerRecord) { p.newFailure = "" })
			failed = false
			return
		}

		own, leader := m.opts.Replica()
		judged := m.Judged()
		suspect := judged.suspects(id)
		ackMS := judged.Measured(leader).Acks[self.ID.String()].WorstMS()

		// The leader's links are already exercised by the writes, and a catch-up needs all of its link's bandwidth.
		catchesUp := m.catchUp.Load().Transfers() || judged.Measured(id).CatchUp.Transfers()
		padding := 0
		if leader != self.ID && !catchesUp {
			padding = test.due(own.BytesPerSecond, ackMS, suspect)
		}

		period := connectEvery
		if suspect || failed {
			period = connectAgain
		}
		if time.Since(last) < period-judgeEvery && (padding == 0 || failed) {
			return
		}

		last = time.Now()
		width, failure := m.opts.Probes.Connect(ctx, m.address(id), padding)
		if padding > 0 && failure == "" {
			test = widthTest{at: time.Now(), bytes: padding, ackMS: ackMS}
		}

		m.change(id, func(p *peerRecord) {
			// Require two failures in a row, because one may be a lost packet. Ignore failures during drills,
			// whose partitions can be too short to interrupt Raft but still fail both attempts.
			drilled := m.drilled() || p.measured != nil && p.measured.Drilled
			counts := failure != "" && !drilled
			if failure == "" || counts && failed {
				p.newFailure = failure
			}
			failed = counts

			if width > 0 {
				p.width, p.widthAt = width, time.Now()
			}
		})
	})
}

// widthTest describes a link's last bandwidth test.
type widthTest struct {
	at    time.Time
	bytes int
	ackMS float64 // this member's acknowledgement latency at the time
}

// due returns how many bytes to send in a bandwidth test, or 0 if no test is due. load is in bytes per
// second.
func (t widthTest) due(load, ackMS float64, suspect bool) int {
	period := testEvery
	if suspect {
		period = testAgain
	}

	bytes := int(min(load, mostPadding))
	outdated := bytes >= 2*t.bytes || ackMS > max(floorMS, 2*t.ackMS) || time.Since(t.at) >= period
	if load < leastLoad || !outdated {
		return 0
	}
	return bytes
}
