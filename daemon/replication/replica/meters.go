package replica

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// meters measures the latency of each write stage. Only the loop uses it, and publishes a reading at each
// tick.
type meters struct {
	started time.Time
	ticked  time.Duration // time of the last tick, relative to started

	appliedBytes uint64 // at the last tick
	// recentBytes is a ring buffer of the bytes applied in each recent second. It covers a longer window than
	// the latencies that it helps to explain.
	recentBytes [12]uint64
	// commits is a ring buffer of the commit index at the start of each recent second in which this member
	// was the leader.
	commits [behindSeconds + 1]uint64

	tick, sync, apply progress.Meter
	acks              map[ident.MemberID]*ackMeter // one per peer; only on the leader

	synced   uint64        // the number of frames up to the last real sync
	syncedAt time.Duration // when that number last changed, relative to started

	log sizedLog // nil if the log cannot measure itself
}

// sizedLog is a Log that can report its size from an index on without reading the disk.
type sizedLog interface {
	BytesFrom(index uint64) int64
}

type ackMeter struct {
	progress.Meter
	responded time.Duration // when the voter was last active
	backlog   progress.Backlog
	returning bool // set from an absence until the member has caught up
}

// away reports whether the member is not storing entries for a reason that is reported separately.
func (a *ackMeter) away(now time.Duration, p consensus.Progress) bool {
	return p.Full || now-a.responded > absentAfter
}

// absentAfter is how long a voter must be unresponsive to count as absent rather than slow. Its meter
// restarts when it returns.
const absentAfter = progress.StuckMS * time.Millisecond

// behindSeconds is how long a member may lack a committed entry.
const behindSeconds = progress.StuckMS / 1000

// reading is an immutable snapshot of the meters at one tick.
type reading struct {
	api.Measurements
	at time.Time
}

func newMeters() *meters {
	return &meters{started: time.Now(), acks: map[ident.MemberID]*ackMeter{}}
}

// follow updates the meters after a loop iteration. frames counts the frames submitted to the disk, and
// durable those that have been synced.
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

// followSyncs records when the disk last synced. synced counts the frames up to the last one that needed that.
func (m *meters) followSyncs(synced uint64) {
	if synced != m.synced {
		m.synced = synced
		m.syncedAt = time.Since(m.started)
	}
}

// sinceSync returns how long ago the disk last synced.
func (m *meters) sinceSync() time.Duration { return time.Since(m.started) - m.syncedAt }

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
	volumes := m.recentBytes
	slices.Sort(volumes[:])
	r.BytesPerSecond = float64(volumes[seconds-1])
	r.MedianBytesPerSecond = float64(volumes[seconds/2])
	r.Tick, r.Sync, r.Apply = m.tick.Timing(now), m.sync.Timing(now), m.apply.Timing(now)

	// Frames that need no sync are quick on any disk, so they alone must not look like a recovery.
	if now-m.syncedAt > progress.Window {
		r.Sync.LeastMS = 0
	}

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
		m.estimateCatchUp(r, p, behind)
	}
	return r
}

// estimateCatchUp adds to r the time that the follower p needs to catch up, if it is behind.
func (m *meters) estimateCatchUp(r *reading, p consensus.Progress, behind bool) {
	ack := m.acks[p.ID]
	away := ack.away(m.ticked, p)
	recentCommit := m.commits[int(m.ticked/time.Second)%len(m.commits)]
	switch {
	case away:
		ack.returning = true
	case ack.returning && p.Match >= recentCommit:
		// The backlog's latencies would make the member look slow for another ten seconds.
		ack.returning = false
		ack.Meter = progress.Meter{}
	}

	if lags := behind || ack.returning; !lags || away || m.log == nil {
		ack.backlog = progress.Backlog{}
		return
	}

	ack.backlog.Observe(r.at, p.Match, m.log.BytesFrom)
	if eta := ack.backlog.ETAMS(); eta != nil {
		if r.CatchUpETAMS == nil {
			r.CatchUpETAMS = map[string]int64{}
		}
		r.CatchUpETAMS[p.ID.String()] = *eta
	}
}

// Measured returns the replica's measurements: Tick, Sync, Apply, BytesPerSecond, Acks, Behind and
// CatchUpETAMS. The caller must not modify them. It takes no lock, and Tick.WaitingMS grows while the loop is
// blocked. Under a Driver, all timings are 0.
func (r *Replica) Measured() api.Measurements {
	last := r.reading.Load()
	if last == nil {
		return api.Measurements{}
	}

	m := last.Measurements
	m.Tick.WaitingMS = float64(max(time.Since(last.at)-r.opts.Tick, 0).Milliseconds())
	if r.stateless.Load() != nil { // It deliberately applies nothing, which its quarantine already reports.
		m.Apply = api.Timing{}
	}
	return m
}
