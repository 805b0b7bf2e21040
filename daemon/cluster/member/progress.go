package member

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// announceTime is the maximum time that a member keeps its streams open after announcing its shutdown.
const announceTime = 50 * time.Millisecond

func (m *Member) newMonitor() *progress.Monitor {
	dir := m.opts.Dir
	return progress.NewMonitor(progress.Options{
		Self: func() ident.MemberID { return dir.Member().ID }, Boot: dir.Member().BootEpoch, Roster: m.Roster, Replica: m.measured,
		Probes: m.opts.Probes, Beat: m.opts.Beat, Metrics: m.opts.Metrics,
		DiskFull:       func() bool { return m.space.Now().Full },
		Record:         func(c progress.Change) { m.opts.Journal.Add(troubleFact(m.Roster(), c)) },
		Availability:   func() *api.Availability { return m.commits.Report(time.Now()) },
		OnAvailability: func(id ident.MemberID, a api.Availability) { m.recordOutage(m.commits.Reported(time.Now(), id, a)) },
		OnResume: func(suspended time.Duration) {
			m.opts.Journal.Add(journal.Resumed{DurationMS: suspended.Milliseconds()})
		},
		OnStopping: func(id ident.MemberID, boot uint64) {
			m.opts.Journal.Add(journal.PeerStopping{ID: id, Name: m.Roster().NameOf(id), Boot: boot})
		},
	})
}

// measured returns the replica's measurements and its current leader.
func (l *Local) measured() (api.Measurements, ident.MemberID) {
	o := l.participating()
	if o == nil {
		return api.Measurements{Closed: true}, 0
	}

	measured := o.Replica.Measured()
	measured.Quarantined = o.Quarantine != nil
	if k := l.maintainer(); k != nil {
		measured.Reseeds = k.ReseedPending()
	}

	status := o.Replica.Status()
	measured.Unconfirmed = l.failedProbes.unconfirmed(status)
	return measured, status.Leader
}

// Monitor returns the monitor that assesses the health of this member and its peers.
func (m *Member) Monitor() *progress.Monitor { return m.monitor }

// Progress returns this member's assessment of its own health. It takes no lock.
func (m *Member) Progress() api.MemberProgress { return m.monitor.Judged().Own() }

// ProgressOf returns this member's assessment of member id, which counts as healthy if it sends no reports.
// It takes no lock.
func (m *Member) ProgressOf(id ident.MemberID) api.MemberProgress { return m.monitor.Judged().Of(id) }

// Resign announces this member's shutdown to its peers, and transfers leadership if it is the leader.
func (m *Member) Resign(ctx context.Context) {
	m.monitor.Stopping()
	m.net.Report()
	announced := time.Now()

	m.leadership.Resign(ctx)

	// Closing the streams immediately could lose the announcement, and the peers would then record a crash.
	if !m.opts.Foreground && len(m.handler.connected.all()) > 0 {
		beat.Sleep(ctx, min(m.opts.Tick, announceTime)-time.Since(announced))
	}
}
