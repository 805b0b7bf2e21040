package progress

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
)

const (
	// A voter makes a new connection to each other one this often.
	connectEvery = 10 * time.Second
	// While one of the two has a bad link, it does so this often.
	connectAgain = 2 * time.Second

	// A follower tests how much a link carries while the writes have leastLoad bytes a second or more. It sends a second's worth of
	// them, and mostPadding at most.
	leastLoad   = 32 << 10
	mostPadding = 1 << 20
	// The test is repeated when the load or the time of the acknowledgements has doubled, and after testEvery, or after testAgain if one
	// of the ends has a bad link.
	testEvery = time.Minute
	testAgain = 10 * time.Second
)

// ErrNotSent is the error of an empty write that has not left this member, mostly because no connection could be opened.
var ErrNotSent = errors.New("the probe was not sent")

// Probes show a Monitor the network of its member. With the zero value, it measures no links.
type Probes struct {
	// Streams returns the state of the streams of Raft to and from a peer. It must not block.
	Streams func(ident.MemberID) Streams
	// Forward sends an empty write with so many bytes of padding to the member at addr. Its error may be ErrNotSent.
	Forward func(ctx context.Context, addr string, padding int) error
	// Connect makes a new connection to the member at addr, and sends so many bytes. It returns how many it has carried in a second, or
	// else a code for its failure.
	Connect func(ctx context.Context, addr string, bytes int) (bytesPerSecond float64, failure string)
	// Drilled reports whether the member applies the fault of a drill, and Full whether it would refuse a new client. They must not block.
	Drilled, Full func() bool
}

// Streams is the state of the two streams of Raft between this member and a peer.
type Streams struct {
	Open         bool      // the stream to the peer
	LastReceived time.Time // on the stream from the peer
	Breaks       uint64    // of the stream from the peer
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

// carries reports whether Raft works between this member and a voter. If it does not, further probes would tell nothing, and their
// failures would outlast the repair.
func (m *Monitor) carries(id ident.MemberID) bool {
	streams := m.opts.Probes.Streams(id)
	return streams.Open && time.Since(streams.LastReceived) < failAfter
}

// isCut reports whether the stream to a voter is closed, or this member applies the fault of a drill.
func (m *Monitor) isCut(id ident.MemberID) bool {
	isDrilled := m.opts.Probes.Drilled != nil && m.opts.Probes.Drilled()
	return isDrilled || m.measuresLinks() && !m.opts.Probes.Streams(id).Open
}

func (m *Monitor) address(id ident.MemberID) string {
	x, _ := m.opts.Roster().Member(id)
	return x.GRPCAddr
}

// change changes what is known of a peer.
func (m *Monitor) change(id ident.MemberID, do func(*peerRecord)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do(m.record(id))
}

// probeConnecting makes new connections to a voter. The open ones outlast a new rule of a firewall, a full table of connections, an expired
// certificate and a lost name, and a member that restarts has none.
func (m *Monitor) probeConnecting(ctx context.Context, id ident.MemberID) {
	var test widthTest
	var failed bool // the last attempt has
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

		padding := 0
		if leader != self.ID { // The links of the leader carry the writes themselves.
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
			// A single attempt may meet a lost packet. Two may each meet a partition of a drill that is too short to stop Raft.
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

// widthTest is the last test of how much a link carries.
type widthTest struct {
	at    time.Time
	bytes int
	ackMS float64 // how long the leader has waited for this member then
}

// due returns how many bytes a test has to send now, under a load in bytes a second; 0: none is due.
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
