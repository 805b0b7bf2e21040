package replica

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/replica/progress"
)

// meters time the stages of the writes. Only the loop uses them; at each tick it publishes a reading.
type meters struct {
	started time.Time
	ticked  time.Duration // since started

	appliedBytes uint64 // at the last tick
	// recentBytes are those of each recent second, by its number. They reach further back than the times that they explain.
	recentBytes [12]uint64
	// commits has the commit index at the beginning of each recent second in which this member led, by its number.
	commits [behindSeconds + 1]uint64

	tick, sync, apply progress.Meter
	acks              map[ident.MemberID]*ackMeter // of the other members, on the leader
}

type ackMeter struct {
	progress.Meter
	responded time.Duration // when the voter was last active
}

// away reports whether the member stores nothing for a reason that has its own report.
func (a *ackMeter) away(now time.Duration, p consensus.Progress) bool {
	return p.Full || now-a.responded > absentAfter
}

// absentAfter is how long a voter may not respond before it is away rather than slow. Its time starts anew when it returns.
const absentAfter = progress.StuckMS * time.Millisecond

// behindSeconds is how long a member may lack a committed entry.
const behindSeconds = progress.StuckMS / 1000

// reading is what the meters showed at one tick. It is never changed.
type reading struct {
	api.Measurements
	at time.Time
}

func newMeters() *meters {
	return &meters{started: time.Now(), acks: map[ident.MemberID]*ackMeter{}}
}

// follow takes the positions after a turn of the loop. Of the frames that were handed to the disk, durable are finished.
func (m *meters) follow(s *Status, durable, frames uint64) {
	now := time.Since(m.started)
	m.sync.Follow(now, durable, frames)
	m.apply.Follow(now, s.Applied, min(s.Commit, s.Durable)) // An entry is applied only after its sync.

	if s.State != raft.StateLeader {
		clear(m.acks)
		clear(m.commits[:])
	}
	for _, p := range s.Progress {
		if !p.Learner {
			m.followAcks(now, p, s.Last)
		}
	}
}

func (m *meters) followAcks(now time.Duration, p consensus.Progress, last uint64) {
	ack := m.acks[p.ID]
	if ack == nil {
		ack = &ackMeter{responded: now}
		m.acks[p.ID] = ack
	}
	if p.Active {
		ack.responded = now
	}

	if ack.away(now, p) {
		ack.Meter = progress.Meter{}
	} else {
		ack.Follow(now, p.Match, last)
	}
}

// read records a tick, which was due one period after the last, and returns what the meters show.
func (m *meters) read(s *Status, period time.Duration, appliedBytes uint64) *reading {
	now := time.Since(m.started)
	m.tick.Add(now, max(now-m.ticked-period, 0))

	second, seconds := int(now/time.Second), len(m.recentBytes)
	for begun := max(int(m.ticked/time.Second), second-seconds) + 1; begun <= second; begun++ {
		m.recentBytes[begun%seconds] = 0
		m.commits[begun%len(m.commits)] = s.Commit
	}
	m.recentBytes[second%seconds] += appliedBytes - m.appliedBytes
	m.ticked, m.appliedBytes = now, appliedBytes

	r := &reading{at: time.Now()}
	r.BytesPerSecond = float64(slices.Max(m.recentBytes[:]))
	r.Tick, r.Sync, r.Apply = m.tick.Timing(now), m.sync.Timing(now), m.apply.Timing(now)

	maps.DeleteFunc(m.acks, func(id ident.MemberID, _ *ackMeter) bool { return s.ProgressOf(id).ID == 0 })
	if len(s.Progress) > 0 {
		r.Acks = map[string]api.Timing{}
	}
	oldCommit := m.commits[(second+1)%len(m.commits)]
	for _, p := range s.Progress {
		behind := p.Match < oldCommit && !p.Full
		if behind {
			r.Behind = append(r.Behind, p.ID.String())
		}

		// A cluster may have hundreds of non-voters, so each is timed only here, and only while it is behind.
		if p.Learner && !behind {
			delete(m.acks, p.ID)
			continue
		}
		m.followAcks(now, p, s.Last)
		if ack := m.acks[p.ID]; !ack.away(now, p) {
			r.Acks[p.ID.String()] = ack.Timing(now)
		}
	}
	return r
}

// Measured returns the times of the stages that the replica measures: Tick, Sync, Apply, BytesPerSecond, Acks and Behind, which are
// read-only. It takes no lock. If the loop is blocked, the wait of Tick grows. Under a Driver, all times are 0.
func (r *Replica) Measured() api.Measurements {
	last := r.reading.Load()
	if last == nil {
		return api.Measurements{}
	}

	m := last.Measurements
	m.Tick.WaitingMS = float64(max(time.Since(last.at)-r.opts.Tick, 0).Milliseconds())
	if r.stateless.Load() != nil { // It applies nothing on purpose, and its quarantine says so.
		m.Apply = api.Timing{}
	}
	return m
}
