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
	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
)

const (
	judgeEvery = 500 * time.Millisecond
	// silentAfter is when the reports of a member, which come every second, have stopped.
	silentAfter = 3 * time.Second
	// drilledFor is how long after the fault of a drill the end of an interruption is still its doing.
	drilledFor = 5 * time.Second
	// transferWindow is how long a handover lengthens the pause before the next one.
	transferWindow = time.Hour
)

// Options configures NewMonitor. Every field without a remark is required.
type Options struct {
	Self   func() ident.MemberID
	Boot   uint64 // grows at every start of the process
	Roster func() membership.Roster
	// Replica returns what the replica has measured, and the leader that it knows, or zero values. It must not block.
	Replica func() (api.Measurements, ident.MemberID)
	Probes  Probes
	// Record gets each change of a member's condition; nil: they are not recorded. DiskFull is needed for that. They must not block.
	Record   func(Change)
	DiskFull func() bool
	// OnStopping is called when a peer first announces the end of its process. It may be nil, and must not block.
	OnStopping func(peer ident.MemberID, boot uint64)
	Beat       beat.Beat
	Metrics    prometheus.Registerer // nil: none are exported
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

	mu        sync.Mutex
	peers     map[ident.MemberID]*peerRecord
	hearsay   hearsay
	transfers []time.Time // of this member's handovers, oldest first
	givenUp   uint64      // the term of the last one
	// unwellAt is when this member was last not well since its last handover; zero: it has recovered.
	unwellAt time.Time

	watchedAt time.Time // when the last round of watch began
	awakeAt   time.Time // since when these rounds have not been late
	drilledAt time.Time // when this member last applied the fault of a drill
	full      uint8     // has a bit for each of the last rounds in which a new client would have been refused
	stalled   bool      // its disk or its state
	stalls    relapses
	troubles  troubles
}

// peerRecord is what a Monitor knows of another member.
type peerRecord struct {
	measured   *api.Measurements // nil: it reports none
	boot       uint64            // the highest that it has reported
	reportedAt time.Time
	roundTrip  time.Duration

	failures    relapses
	interrupted bool   // its messages have stopped since its last report
	breaks      uint64 // of its streams, at its last report
	// unnoticed are the troubles of the peer that it cannot see itself.
	unnoticed troubles

	// The probes of a voter have found these.
	forward    Meter
	dropsLarge bool
	newFailure string
	width      float64 // in bytes a second
	widthAt    time.Time
}

// NewMonitor returns a monitor for which all members are well until it runs.
func NewMonitor(o Options) *Monitor {
	m := &Monitor{opts: o, started: time.Now(), peers: map[ident.MemberID]*peerRecord{}}
	m.judged.Store(&Judgement{})
	m.export()
	return m
}

// Judged returns the newest judgement. It takes no lock.
func (m *Monitor) Judged() *Judgement { return m.judged.Load() }

// SetGaining records whether this member works off the backlog of a join or a reseed, and gains on the leader. The waits that a backlog
// causes are no failures of its links or its state.
func (m *Monitor) SetGaining(gaining bool) { m.gaining.Store(gaining) }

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

// record returns what is known of a peer. REQUIRES: m.mu held.
func (m *Monitor) record(id ident.MemberID) *peerRecord {
	p := m.peers[id]
	if p == nil {
		p = &peerRecord{}
		m.peers[id] = p
	}
	return p
}

// watch notes what lasts too briefly for a report to show: voters whose messages have stopped, drills, and a full table of connections.
func (m *Monitor) watch() {
	roster, probes := m.opts.Roster(), m.opts.Probes
	drilled, full := probes.Drilled(), probes.Full()

	m.mu.Lock()
	defer m.mu.Unlock()

	// A member that has not run itself does not hold the silence against its peers, as in Lifeguard. They hold it against this one.
	now := time.Now()
	if now.Sub(m.watchedAt) > 2*judgeEvery {
		m.awakeAt = now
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

// Judge judges the members now. For a nil monitor, all are well.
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
	j.links, j.saturated = assessed.Links, assessed.cluster.load.saturates()

	j.withdrawn = j.chooseWithdrawn(names)
	j.isHearsay = m.hearsay.follow(time.Now(), own, j.isChosen())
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

// Measure returns the present measurements of this member.
func (m *Monitor) Measure() api.Measurements {
	own, leader := m.opts.Replica()
	own.Boot, own.Stopping = m.opts.Boot, m.stopping.Load()
	own.Draining = m.draining.Load()
	self, roster := m.opts.Self(), m.opts.Roster()
	own.NextID = roster.NextID
	own.Slow = m.Judged().Own().Condition == api.ConditionSlow
	if leader == self {
		own.Withdrawn = m.Judged().withdrawn
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	own.Drilled = m.drilled()
	own.Full = bits.OnesCount8(m.full) >= 4 // Under a load that fills the table, a place is free now and then.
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

// drilled reports whether this member has lately applied the fault of a drill. REQUIRES: m.mu held.
func (m *Monitor) drilled() bool { return time.Since(m.drilledAt) < drilledFor }

// within drops the times that are older than age.
func within(times []time.Time, age time.Duration) []time.Time {
	return slices.DeleteFunc(times, func(at time.Time) bool { return time.Since(at) > age })
}

// Report returns the measurements of this member for Reported of its peers.
func (m *Monitor) Report() []byte {
	report, _ := json.Marshal(m.Measure()) // All its numbers are finite.
	return report
}

// Reported takes the report of a peer, which is empty if the peer runs an earlier version, and the time of the last ping to it.
func (m *Monitor) Reported(from ident.MemberID, report []byte, roundTrip time.Duration) {
	measured := &api.Measurements{}
	if json.Unmarshal(report, measured) != nil {
		measured = nil
	}

	before := m.take(from, measured, roundTrip)
	if m.opts.Record != nil && newTrouble(before, measured) {
		m.opts.Record(Change{Trouble: *measured.Trouble, Member: from, Boot: measured.Boot})
	}

	stopping := measured != nil && measured.Stopping
	repeated := stopping && before != nil && before.Stopping && before.Boot == measured.Boot
	if m.opts.OnStopping != nil && stopping && !repeated {
		m.opts.OnStopping(from, measured.Boot)
	}
}

// take stores the measurements of a peer, and returns those before them.
func (m *Monitor) take(from ident.MemberID, measured *api.Measurements, roundTrip time.Duration) (before *api.Measurements) {
	var breaks uint64
	if m.measuresLinks() {
		breaks = m.opts.Probes.Streams(from).Breaks
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.record(from)

	// On a thin link, the last reports of a process can arrive between those of the next one.
	restarted := measured != nil && measured.Boot > p.boot
	if restarted {
		p.boot = measured.Boot
	}

	interrupted := (p.interrupted || breaks > p.breaks) && !m.excuses(measured)
	announced := p.measured == nil || p.measured.Stopping
	if (restarted || interrupted) && !announced {
		p.failures.add(restarted)
	}

	p.interrupted, p.breaks = false, breaks
	before = p.measured
	p.measured, p.reportedAt, p.roundTrip = measured, time.Now(), roundTrip
	return before
}

// excuses reports whether an interruption that a report ends is no failure: a drill or the load may be the cause, or the peer runs an
// earlier version, which does not say. REQUIRES: m.mu held.
func (m *Monitor) excuses(report *api.Measurements) bool {
	return report == nil || report.Links == nil || report.Drilled || m.drilled() || m.Judged().saturated
}

// Stopping makes the reports announce the end of this process, so that the peers do not count it as a crash.
func (m *Monitor) Stopping() { m.stopping.Store(true) }

// Draining makes the reports say that this process will end soon, so that nobody counts on it.
func (m *Monitor) Draining() { m.draining.Store(true) }

// HandedOver records that this member has given up the leadership of a term because it is not well. A term counts once.
func (m *Monitor) HandedOver(term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unwellAt = time.Now()
	if term != m.givenUp {
		m.transfers, m.givenUp = append(m.transfers, m.unwellAt), term
	}
}
