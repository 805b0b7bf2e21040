package progress

import (
	"context"
	"encoding/json"
	"maps"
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
	// recoverAfter is how long a member must be well after a handover, or run after repeated crashes, to be relied on again.
	recoverAfter = time.Minute
	// A member is in a crash loop after loopCrashes within loopWindow.
	loopCrashes = 4
	loopWindow  = 5 * time.Minute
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
	// Forward sends an empty write to the leader at addr. nil: forwarding is not measured.
	Forward func(ctx context.Context, addr string) error
	Beat    beat.Beat
	Metrics prometheus.Registerer // nil: none are exported
}

// Monitor collects the measurements of all members, and judges them twice a second. Its lock is never held during I/O, or
// by the work that it measures. It is safe for concurrent use.
type Monitor struct {
	opts     Options
	started  time.Time
	judged   atomic.Pointer[Judgement]
	stopping atomic.Bool

	mu        sync.Mutex
	peers     map[ident.MemberID]*peerRecord
	forward   Meter
	transfers []time.Time // of this member's handovers, oldest first
	givenUp   uint64      // the term of the last one
	// unwellAt is when this member was last not well since its last handover; zero: it has recovered.
	unwellAt time.Time
}

// peerRecord is what a Monitor knows of another member.
type peerRecord struct {
	measured   *api.Measurements // nil: it reports none
	boot       uint64            // the highest that it has reported
	reportedAt time.Time
	roundTrip  time.Duration
	crashes    []time.Time // oldest first
}

// Judgement is the result of one round of a Monitor. It is never changed.
type Judgement struct {
	self     ident.MemberID
	members  map[ident.MemberID]Member
	progress map[ident.MemberID]api.MemberProgress
}

// Own returns the progress of the member that has judged.
func (j *Judgement) Own() api.MemberProgress { return j.Of(j.self) }

// Late reports whether writes would not continue in time with a member. If its reports have stopped, its acknowledgements decide,
// because they show sooner whether it has returned.
func (j *Judgement) Late(id ident.MemberID) bool {
	if j.members[id].Silent {
		return j.Of(id).Replicate.LongestMS() >= inTimeMS
	}
	return !j.Of(id).InTime
}

// Of returns the progress of a member, which is Well if nothing is known of it.
func (j *Judgement) Of(id ident.MemberID) api.MemberProgress {
	if p, ok := j.progress[id]; ok {
		return p
	}
	return Well()
}

// Unwell reports whether a member reports, and is slow, stuck or in a crash loop. Its silence may be the fault of this member's link.
func (j *Judgement) Unwell(id ident.MemberID) bool {
	p := j.Of(id)
	return !j.members[id].Silent && (p.Condition != api.ConditionWell || p.Restarts > 0)
}

// Apart reports whether the messages of one of two members do not reach the other one.
func (j *Judgement) Apart(a, b ident.MemberID) bool {
	misses := func(m api.Measurements, other ident.MemberID) bool {
		return slices.Contains(m.Unheard, other.String()) || RosterLacks(m, other)
	}
	return misses(j.Measured(a), b) || misses(j.Measured(b), a)
}

// RosterLacks reports whether the member that has measured m has yet to apply the admission of another one.
func RosterLacks(m api.Measurements, other ident.MemberID) bool {
	return m.NextID != 0 && uint64(other) >= m.NextID
}

// Measured returns the last measurements of a member, which are zero if it reports none.
func (j *Judgement) Measured(id ident.MemberID) api.Measurements {
	if m := j.members[id].Measured; m != nil {
		return *m
	}
	return api.Measurements{}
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

// Run judges the members and measures the forwarding until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var probing sync.WaitGroup
	defer probing.Wait()
	if m.opts.Forward != nil {
		probing.Go(func() { m.probeForwarding(ctx) })
	}

	m.every(ctx, judgeEvery, func() { m.Judge() })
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

	members := make([]Member, len(roster.Members))
	for i, x := range roster.Members {
		members[i] = Member{ID: x.ID.String(), Voter: x.Role == membership.RoleVoter, Leader: x.ID == leader}
		if p := m.peers[x.ID]; p != nil {
			members[i].Measured, members[i].Silent = p.measured, time.Since(p.reportedAt) > silentAfter
		}
		if x.ID == self {
			members[i].Measured = &own
		}
		j.members[x.ID] = members[i]
	}
	for i, p := range Judge(members) {
		j.progress[roster.Members[i].ID] = p
	}
	m.judged.Store(j)

	switch {
	case m.unwellAt.IsZero():
	case j.Own().Condition != api.ConditionWell:
		m.unwellAt = time.Now()
	case time.Since(m.unwellAt) >= recoverAfter:
		m.unwellAt = time.Time{}
	}
	return j
}

// Measure returns the present measurements of this member.
func (m *Monitor) Measure() api.Measurements {
	own, _ := m.opts.Replica()
	own.Boot, own.Stopping = m.opts.Boot, m.stopping.Load()
	self, roster := m.opts.Self(), m.opts.Roster()
	own.NextID = roster.NextID

	m.mu.Lock()
	defer m.mu.Unlock()
	own.Forward = m.forward.Timing(time.Since(m.started))
	own.Recovering = !m.unwellAt.IsZero()
	m.transfers = within(m.transfers, transferWindow)
	for _, at := range m.transfers {
		own.TransfersAgoMS = append(own.TransfersAgoMS, time.Since(at).Milliseconds())
	}

	var roundTrips []time.Duration
	voters := 0
	own.Restarts = map[string]int{}
	for _, x := range roster.Members {
		p := m.peers[x.ID]
		if x.Role == membership.RoleVoter {
			voters++
			if silent := p == nil || time.Since(p.reportedAt) > silentAfter; silent && x.ID != self {
				own.Unheard = append(own.Unheard, x.ID.String())
			}
		}
		if p == nil {
			continue
		}
		if x.Role == membership.RoleVoter && p.roundTrip > 0 {
			roundTrips = append(roundTrips, p.roundTrip)
		}
		if n := len(p.crashes); n >= loopCrashes && time.Since(p.crashes[n-1]) < recoverAfter {
			own.Restarts[x.ID.String()] = n
		}
	}
	if n := min(voters/2, len(roundTrips)); n > 0 {
		slices.Sort(roundTrips)
		own.RoundTripMS = rounded(milliseconds(roundTrips[n-1]))
	}
	return own
}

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

	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[from]
	if p == nil {
		p = &peerRecord{}
		m.peers[from] = p
	}

	// On a thin link, the last reports of a process can arrive between those of the next one.
	if measured != nil && measured.Boot > p.boot {
		if p.measured != nil && !p.measured.Stopping {
			p.crashes = append(within(p.crashes, loopWindow), time.Now())
		}
		p.boot = measured.Boot
	}
	p.measured, p.reportedAt, p.roundTrip = measured, time.Now(), roundTrip
}

// Stopping makes the reports announce the end of this process, so that the peers do not count it as a crash.
func (m *Monitor) Stopping() { m.stopping.Store(true) }

// HandedOver records that this member has given up the leadership of a term because it is not well. A term counts once.
func (m *Monitor) HandedOver(term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unwellAt = time.Now()
	if term != m.givenUp {
		m.transfers, m.givenUp = append(m.transfers, m.unwellAt), term
	}
}
