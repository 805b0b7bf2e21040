package progress

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"math"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

const (
	judgeEvery = 500 * time.Millisecond
	// silentAfter is how long without a report makes a member count as silent. Reports are normally sent
	// every second.
	silentAfter = 3 * time.Second
	// drilledFor is how long after an injected fault an interruption is still attributed to the drill.
	drilledFor = 5 * time.Second
	// transferWindow is how long a leadership transfer counts towards the backoff before the next one.
	transferWindow = time.Hour
)

// Options configures NewMonitor. All fields are required unless noted otherwise.
type Options struct {
	Self   func() ident.MemberID
	Boot   uint64 // grows at every start of the process
	Roster func() membership.Roster
	// Replica returns the replica's measurements and its current leader, or zero values. It must not block.
	Replica func() (api.Measurements, ident.MemberID)
	Probes  Probes
	// Record, if set, is called for each change in a member's condition, and then DiskFull is required too.
	// Neither may block.
	Record   func(Change)
	DiskFull func() bool
	// OnStopping is called when a peer first announces that it is shutting down. It may be nil, and must not
	// block.
	OnStopping func(peer ident.MemberID, boot uint64)
	// OnResume is called when this process runs again after it was suspended. It may be nil, and must not block.
	OnResume func(suspended time.Duration)
	// Availability supplies that part of this member's reports, and OnAvailability receives the peers'. They may
	// be nil, and must not block.
	Availability   func() *api.Availability
	OnAvailability func(peer ident.MemberID, a api.Availability)
	Beat           beat.Beat
	Metrics        prometheus.Registerer // if nil, no metrics are exported
}

// Monitor collects the measurements of all members, and judges them twice a second. Its lock is never held during I/O, or
// by the work that it measures. It is safe for concurrent use.
type Monitor struct {
	opts     Options
	started  time.Time
	judged   atomic.Pointer[Judgement]
	stopping atomic.Bool
	draining atomic.Bool
	gaining  atomic.Bool
	catchUp  atomic.Pointer[api.CatchUp]

	installStallMS atomic.Int64

	mu        sync.Mutex
	peers     map[ident.MemberID]*peerRecord
	hearsay   hearsay
	transfers []time.Time // times of this member's leadership transfers, oldest first
	givenUp   uint64      // the term of the last transfer
	// unwellAt is when this member was last unhealthy since its last leadership transfer, or zero once it has
	// recovered.
	unwellAt time.Time

	watchedAt time.Time     // when the last round of watch began
	awakeAt   time.Time     // start of the current run of on-time watch rounds
	suspended time.Duration // the gap before that run, if it was a suspension
	drilledAt time.Time     // when this member last had an injected fault
	full      uint8         // one bit per recent round, set if the client connection limit was reached
	stalled   bool          // whether this member's disk or state is stalled
	stalls    relapses
	troubles  troubles
}

// peerRecord is a Monitor's state for one peer.
type peerRecord struct {
	measured   *api.Measurements // nil if the peer sends no measurements
	boot       uint64            // the highest boot epoch that it has reported
	reportedAt time.Time
	roundTrip  time.Duration

	failures    relapses
	interrupted bool   // its messages have stopped since its last report
	breaks      uint64 // Streams.Breaks at its last report
	// unnoticed tracks the peer's incidents that it cannot detect itself.
	unnoticed troubles

	// Probe results, which only exist for voters.
	forward    Meter
	dropsLarge bool
	newFailure string
	width      float64 // bandwidth in bytes per second
	widthAt    time.Time
}

// NewMonitor returns a Monitor that considers all members healthy until it runs.
func NewMonitor(o Options) *Monitor {
	m := &Monitor{opts: o, started: time.Now(), peers: map[ident.MemberID]*peerRecord{}}
	m.judged.Store(&Judgement{})
	m.export()
	return m
}

// Judged returns the newest judgement. It takes no lock.
func (m *Monitor) Judged() *Judgement { return m.judged.Load() }

// SetGaining records whether this member is working through the backlog of a catch-up and gaining on
// the leader. Delays caused by such a backlog do not count as link or state failures.
func (m *Monitor) SetGaining(gaining bool) { m.gaining.Store(gaining) }

// SetCatchUp sets the catch-up progress for this member's future reports. c may be nil, and must not be
// modified afterwards.
func (m *Monitor) SetCatchUp(c *api.CatchUp) { m.catchUp.Store(c) }

// SetInstallStall records for how long this member has been stalled while installing a snapshot, or 0 if it is not. Its
// replica is closed during an install, so no measurement would reveal a disk that hangs.
func (m *Monitor) SetInstallStall(ms int64) { m.installStallMS.Store(ms) }

// Run judges the members and probes the links until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var probing sync.WaitGroup
	defer probing.Wait()
	if m.measuresLinks() {
		probing.Go(func() { m.probeLinks(ctx) })
	}

	m.every(ctx, judgeEvery, func() {
		if m.measuresLinks() {
			m.watch()
		}
		m.noteTrouble(m.Judge())
	})
}

func (m *Monitor) measuresLinks() bool { return m.opts.Probes.Streams != nil }

// record returns the record for peer id, creating it if necessary. REQUIRES: m.mu held.
func (m *Monitor) record(id ident.MemberID) *peerRecord {
	p := m.peers[id]
	if p == nil {
		p = &peerRecord{}
		m.peers[id] = p
	}
	return p
}

// watch samples conditions that may be too brief to appear in a report: gaps in a voter's messages, injected
// faults, and reaching the client connection limit.
func (m *Monitor) watch() {
	roster, probes := m.opts.Roster(), m.opts.Probes
	drilled, full := probes.Drilled(), probes.Full()

	m.mu.Lock()
	defer m.mu.Unlock()

	// As in Lifeguard, a member that was itself paused does not blame its peers for the silence. They
	// attribute it to this member.
	now := time.Now()
	if now.Sub(m.watchedAt) > 2*judgeEvery {
		m.suspended = m.gap(now)
		m.awakeAt = now
		if m.suspended > 0 && m.opts.OnResume != nil {
			m.opts.OnResume(m.suspended)
		}
	}
	m.watchedAt = now

	if drilled {
		m.drilledAt = now
	}
	m.full <<= 1
	if full {
		m.full |= 1
	}

	if now.Sub(m.awakeAt) < failAfter || m.gaining.Load() {
		return
	}
	for _, x := range roster.Members {
		if p := m.peers[x.ID]; p != nil && x.Role == membership.RoleVoter && now.Sub(probes.Streams(x.ID).LastReceived) >= failAfter {
			p.interrupted = true
		}
	}
}

func (m *Monitor) every(ctx context.Context, period time.Duration, do func()) {
	pulse := m.opts.Beat.Every(period)
	defer pulse.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-pulse.C:
			pulse.Took()
			do()
		}
	}
}

// Judge assesses the members immediately. A nil Monitor considers all members healthy.
func (m *Monitor) Judge() *Judgement {
	if m == nil {
		return &Judgement{}
	}

	self, roster, own := m.opts.Self(), m.opts.Roster(), m.Measure()
	_, leader := m.opts.Replica()
	j := &Judgement{self: self, members: map[ident.MemberID]Member{}, progress: map[ident.MemberID]api.MemberProgress{}}

	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.peers, func(id ident.MemberID, _ *peerRecord) bool { return roster.Removed(id) })

	members, names := make([]Member, len(roster.Members)), map[string]string{}
	for i, x := range roster.Members {
		names[x.ID.String()] = x.Name
		members[i] = Member{ID: x.ID.String(), Voter: x.Role == membership.RoleVoter, Leader: x.ID == leader}
		if p := m.peers[x.ID]; p != nil && !p.reportedAt.IsZero() {
			members[i].Measured, members[i].Silent = p.measured, time.Since(p.reportedAt) > silentAfter
		}
		if x.ID == self {
			members[i].Measured = &own
		}
		j.members[x.ID] = members[i]
		j.order = append(j.order, x.ID)
	}

	assessed := Judge(members)
	for i, p := range assessed.Progress {
		j.progress[roster.Members[i].ID] = p
	}
	if ms := m.installStallMS.Load(); ms > 0 {
		j.progress[self] = api.MemberProgress{Condition: api.ConditionStuck, Stage: api.StageSync, Sync: api.Timing{WaitingMS: float64(ms)}}
	}
	j.links, j.saturated = assessed.Links, assessed.cluster.load.saturates()

	j.withdrawn = j.chooseWithdrawn(names)
	j.isHearsay = m.hearsay.follow(time.Now(), own, j.isChosen(), j.withdrawn == self.String())
	m.judged.Store(j)

	// A stall ends only when the wait is well below the limit, so that one that hovers around it counts once.
	limitMS := milliseconds(failAfter)
	if m.stalled {
		limitMS /= 2
	}
	stalled := assessed.cluster.stalls(j.members[self], limitMS) && !m.gaining.Load()
	if m.stalled && !stalled {
		m.stalls.add(false)
	}
	m.stalled = stalled

	switch {
	case m.unwellAt.IsZero():
	case j.Unwell(self):
		m.unwellAt = time.Now()
	case time.Since(m.unwellAt) >= recoverAfter:
		m.unwellAt = time.Time{}
	}
	return j
}

// Measure returns this member's current measurements.
func (m *Monitor) Measure() api.Measurements {
	own, leader := m.opts.Replica()
	own.Boot, own.Stopping = m.opts.Boot, m.stopping.Load()
	own.Draining = m.draining.Load()
	own.CatchUp = m.catchUp.Load()
	if m.opts.Availability != nil {
		own.Availability = m.opts.Availability()
	}
	self, roster := m.opts.Self(), m.opts.Roster()
	own.NextID = roster.NextID
	own.Slow = m.Judged().Own().Condition == api.ConditionSlow
	if leader == self {
		own.Withdrawn = m.Judged().withdrawn
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	own.Drilled = m.drilled()
	own.Full = bits.OnesCount8(m.full) >= 4 // Even at the limit, a connection slot is occasionally free.
	own.Stalls = m.stalls.count()
	if latest := m.troubles.latest; latest.Number > 0 {
		own.Trouble = &latest
	}
	own.Recovering = !m.unwellAt.IsZero()
	m.transfers = within(m.transfers, transferWindow)
	for _, at := range m.transfers {
		own.TransfersAgoMS = append(own.TransfersAgoMS, time.Since(at).Milliseconds())
	}

	if m.measuresLinks() {
		own.Links = map[string]api.LinkMeasurements{}
	}

	var roundTrips []time.Duration
	voters := 0
	own.Restarts = map[string]int{}
	for _, x := range roster.Members {
		p := cmp.Or(m.peers[x.ID], &peerRecord{})
		if p.failures.count() > 0 && p.failures.crashes() > 0 {
			own.Restarts[x.ID.String()] = p.failures.crashes()
		}
		if x.Role != membership.RoleVoter {
			continue
		}

		voters++
		if x.ID != self {
			m.measureLink(&own, x.ID, p)
		}
		if p.roundTrip > 0 {
			roundTrips = append(roundTrips, p.roundTrip)
		}
	}
	own.Forward = own.Links[leader.String()].Forward

	if n := min(voters/2, len(roundTrips)); n > 0 {
		slices.Sort(roundTrips)
		own.RoundTripMS = rounded(milliseconds(roundTrips[n-1]))
	}
	return own
}

// measureLink adds the link with a voter to the measurements of this member. REQUIRES: m.mu held.
func (m *Monitor) measureLink(own *api.Measurements, id ident.MemberID, p *peerRecord) {
	heardAt := p.reportedAt
	if m.measuresLinks() {
		streams := m.opts.Probes.Streams(id)
		heardAt = streams.LastReceived // A report may queue behind entries.

		link := api.LinkMeasurements{Closed: !streams.Open, Forward: p.forward.Timing(time.Since(m.started)), NewFailure: p.newFailure}
		link.DropsLarge = p.dropsLarge
		if time.Since(p.widthAt) < 2*testEvery {
			link.BytesPerSecond = math.Round(p.width)
		}
		if p.failures.crashes() == 0 {
			link.Failures = p.failures.recent()
		}
		own.Links[id.String()] = link
	}

	if time.Since(heardAt) > silentAfter {
		own.Unheard = append(own.Unheard, id.String())
	}
}

// drilled reports whether this member recently had an injected fault. REQUIRES: m.mu held.
func (m *Monitor) drilled() bool { return time.Since(m.drilledAt) < drilledFor }

// within drops the times that are older than age.
func within(times []time.Time, age time.Duration) []time.Time {
	return slices.DeleteFunc(times, func(at time.Time) bool { return time.Since(at) > age })
}

// Report returns this member's encoded measurements, which its peers pass to Reported.
func (m *Monitor) Report() []byte {
	report, _ := json.Marshal(m.Measure()) // All its numbers are finite.
	return report
}

// Reported records a peer's report and the round-trip time of the last ping to it.
func (m *Monitor) Reported(from ident.MemberID, report []byte, roundTrip time.Duration) {
	measured := &api.Measurements{}
	if json.Unmarshal(report, measured) != nil {
		measured = nil
	}

	before := m.take(from, measured, roundTrip)
	if m.opts.Record != nil && newTrouble(before, measured) {
		m.opts.Record(Change{Trouble: *measured.Trouble, Member: from, Boot: measured.Boot})
	}

	if m.opts.OnAvailability != nil && measured != nil && measured.Availability != nil {
		m.opts.OnAvailability(from, *measured.Availability)
	}

	stopping := measured != nil && measured.Stopping
	repeated := stopping && before != nil && before.Stopping && before.Boot == measured.Boot
	if m.opts.OnStopping != nil && stopping && !repeated {
		m.opts.OnStopping(from, measured.Boot)
	}
}

// IsStopping reports whether the last report from peer id announced its shutdown.
func (m *Monitor) IsStopping(id ident.MemberID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	p := m.peers[id]
	return p != nil && p.measured != nil && p.measured.Stopping
}

// take stores a peer's measurements, and returns its previous ones.
func (m *Monitor) take(from ident.MemberID, measured *api.Measurements, roundTrip time.Duration) (before *api.Measurements) {
	var breaks uint64
	if m.measuresLinks() {
		breaks = m.opts.Probes.Streams(from).Breaks
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.record(from)

	// On a congested link, a process's last reports can be interleaved with its successor's.
	var restarts uint64
	if measured != nil && measured.Boot > p.boot {
		restarts = measured.Boot - p.boot
		p.boot = measured.Boot
	}

	interrupted := (p.interrupted || breaks > p.breaks) && !m.excuses(measured)
	announced := p.measured == nil || p.measured.Stopping
	switch {
	case announced:
	case restarts > 0:
		// A peer that is partitioned, or that crashes before it connects, restarts several times between two reports.
		for range recentRestarts(restarts, time.Since(p.reportedAt)) {
			p.failures.add(true)
		}
	case interrupted:
		p.failures.add(false)
	}

	p.interrupted, p.breaks = false, breaks
	before = p.measured
	p.measured, p.reportedAt, p.roundTrip = measured, time.Now(), roundTrip
	return before
}

// excuses reports whether the interruption that ended with report should not count as a failure. That is the
// case if a drill or the load may have caused it, or if the peer's version is too old to report drills.
// REQUIRES: m.mu held.
func (m *Monitor) excuses(report *api.Measurements) bool {
	return report == nil || report.Links == nil || report.Drilled || m.drilled() || m.Judged().saturated
}

// Stopping announces in future reports that this process is shutting down, so that peers do not count it as a
// crash.
func (m *Monitor) Stopping() { m.stopping.Store(true) }

// Draining announces in future reports that this process will stop soon, so that it no longer counts as a
// spare voter.
func (m *Monitor) Draining() { m.draining.Store(true) }

// HandedOver records that this member gave up leadership in term because it was unhealthy. Each term is
// counted once.
func (m *Monitor) HandedOver(term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unwellAt = time.Now()
	if term != m.givenUp {
		m.transfers, m.givenUp = append(m.transfers, m.unwellAt), term
	}
}
