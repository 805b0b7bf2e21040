package status

import (
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// justNow is how recent the leader's last message must be to show that its messages are not being delayed in
// a queue.
const justNow = 2 * time.Second

// firstBatchTime is how long after a restart or a reconnect the first entries may still be in transit.
const firstBatchTime = 15 * time.Second

// leastAbsence is the shortest loss of contact with the leader after which a backlog counts as a catch-up.
// Without an absence, a backlog means that the member cannot keep up.
const leastAbsence = 3 * time.Second

// pursuit tracks this member's progress relative to the leader over time.
type pursuit struct {
	mu      sync.Mutex
	catchUp progress.CatchUp
	growth  progress.Growth

	contactAt     time.Time // the last observation at which the member had contact with a leader
	reconnectedAt time.Time // when its last absence ended
	reconnects    bool      // the last result of observeBacklog
}

// observeBacklog reports whether the member is working through a backlog from an absence. Call it only while the
// member has contact with a leader: any gap between calls counts as an absence, which covers a paused process
// too. lacksEntries and trails are the evidence of a backlog.
func (p *pursuit) observeBacklog(now time.Time, lacksEntries, trails bool) bool {
	if !p.contactAt.IsZero() && now.Sub(p.contactAt) >= leastAbsence {
		p.reconnectedAt = now
	}
	p.contactAt = now

	// If the connection survived, the queued entries carry an old commit index, and only the leader's reports
	// reveal the backlog. Even on a fast link, those take a moment to become current.
	elapsed := now.Sub(p.reconnectedAt)
	hasBacklog := lacksEntries || trails && elapsed >= justNow
	p.reconnects = hasBacklog && (p.reconnects || elapsed < firstBatchTime)
	return p.reconnects
}

// catchUp returns the progress of this member's catch-up, or nil, and the entries that the leader appends per second. It must be
// called every second.
func (s *Self) catchUp() (report *api.CatchUp, growth float64) {
	s.pursuit.mu.Lock()
	defer s.pursuit.mu.Unlock()

	// Read the status under the lock, because positions observed out of order would count as a setback.
	m := s.opts.Member.Status()
	var last uint64
	if m.Data != nil {
		if index, _ := LastContact(m.Data.Replica, s.opts.Now()); index != nil {
			last = *index
		}
	}

	now := time.Now()
	growth = s.pursuit.growth.Observe(now, last)
	position := positionOf(m, s.Progress(), s.pursuit.catchUp.Phase(), s.opts.Now())
	if position.InContact && !m.Disk.Full {
		if position.Returns && s.pursuit.contactAt.IsZero() {
			s.pursuit.reconnectedAt = now // A restart is an absence too.
		}
		trails := s.opts.Progress != nil && s.opts.Progress.Judged().Trails(m.Data.Replica.Leader)
		position.Reconnects = s.pursuit.observeBacklog(now, last > m.Data.Replica.Last, trails)
	}
	if position.Reconnects {
		position.Goal = max(position.Goal, position.At+1)
		position.InStep = false
	}
	report = s.pursuit.catchUp.Observe(now, position, growth)

	if s.opts.Progress == nil {
		return report, growth
	}

	if report != nil && m.Data != nil && m.Data.Replica.Leader != 0 {
		judged := s.opts.Progress.Judged()
		*report = progress.ByVolume(*report, judged.Measured(m.ID), judged.Measured(m.Data.Replica.Leader))
	}
	s.opts.Progress.SetGaining(report.Gains())
	s.opts.Progress.SetCatchUp(report)
	s.opts.Progress.SetInstallStall(installStallMS(m.Data, report))
	return report, growth
}

// isReplacingData reports whether a reseed has closed the replica to install its snapshot. That step depends on no other member.
func isReplacingData(data *lifecycle.Status) bool {
	return data != nil && data.Closed && data.Reseed != nil && data.Reseed.Phase == lifecycle.PhaseInstall
}

// installStallMS returns for how long the replacement of data has made no progress, or 0 unless c has stalled at that step.
func installStallMS(data *lifecycle.Status, c *api.CatchUp) int64 {
	if !isReplacingData(data) || c == nil || c.Condition != api.CatchUpStalled {
		return 0
	}
	return c.IdleMS
}

// positionOf returns m's catch-up position. own is its health self-assessment, and before is its previous
// phase.
func positionOf(m member.Status, own api.MemberProgress, before string, now time.Time) progress.Position {
	joining := m.Phase == member.PhaseJoining && (m.Invited || m.ID != 0)
	p := progress.Position{Joins: joining || roleOf(m) == api.RoleLearner}
	data := m.Data

	switch {
	case data != nil && data.Install != nil:
		p.Goal = uint64(data.Install.Total)
		switch {
		case data.Install.Total == 0:
			p.Phase = api.CatchUpRequest
		case data.Install.Bytes < data.Install.Total:
			p.Phase = api.CatchUpSnapshot
			p.At = uint64(data.Install.Bytes)
		default:
			p.Phase = api.CatchUpInstall
			p.At = data.Install.Entries
			if isReplacingData(data) { // This counts as a step, because the wait for the leader's permit may have been long.
				p.At++
			}
		}
	case data != nil && data.Installing && (before == api.CatchUpSnapshot || before == api.CatchUpInstall):
		p.Phase = api.CatchUpInstall
		p.Opens = true
	case data != nil && !data.Closed && data.Quarantine == nil:
		p.Phase = api.CatchUpLog
		p.At = data.Replica.Applied

		last, ageMS := LastContact(data.Replica, now)
		if last != nil {
			p.Goal = *last
		}
		p.InContact = ageMS != nil && *ageMS < justNow.Milliseconds()

		follows := data.Replica.Leader != 0 && data.Replica.Leader != m.ID
		p.Returns = m.Returning && follows
		if p.Returns && now.Sub(m.StartedAt) < firstBatchTime {
			// Heartbeats do not reveal the leader's last index, but the record of this boot is still missing.
			p.Goal = max(p.Goal, p.At+1)
		}

		late := p.Goal > p.At+behindEvents || max(own.Replicate.WaitingMS, own.Apply.WaitingMS) >= progress.StuckMS
		p.InStep = m.Ready && !p.Joins && p.InContact && !late
	case joining:
		p.Phase = api.CatchUpRequest
	}
	return p
}
