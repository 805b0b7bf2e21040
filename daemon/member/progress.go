package member

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/journal"
	"github.com/tidaldb/tidal/daemon/replica/progress"
)

// announceTime is the most time for which a member keeps its streams open after it has announced its end.
const announceTime = 50 * time.Millisecond

func (m *Member) newMonitor() *progress.Monitor {
	dir := m.opts.Dir
	return progress.NewMonitor(progress.Options{
		Self: func() ident.MemberID { return dir.Member().ID }, Boot: dir.Member().BootEpoch, Roster: m.Roster, Replica: m.measured,
		Probes: m.opts.Probes, Beat: m.opts.Beat, Metrics: m.opts.Metrics,
		DiskFull: func() bool { return m.space.Now().Full },
		Record:   func(c progress.Change) { m.opts.Journal.Add(troubleFact(m.Roster(), c)) },
		OnStopping: func(id ident.MemberID, boot uint64) {
			m.opts.Journal.Add(journal.PeerStopping{ID: id, Name: m.Roster().NameOf(id), Boot: boot})
		},
	})
}

// measured returns the measurements of the replica, and the leader that it knows.
func (l *Local) measured() (api.Measurements, ident.MemberID) {
	r := l.Participating()
	if r == nil {
		return api.Measurements{Closed: true}, 0
	}

	measured := r.Measured()
	if k := l.maintainer(); k != nil {
		measured.Reseeds = k.ReseedPending()
	}
	return measured, r.Status().Leader
}

// Monitor judges the progress of this member and of its peers.
func (m *Member) Monitor() *progress.Monitor { return m.monitor }

// Progress returns how this member judges itself. It takes no lock.
func (m *Member) Progress() api.MemberProgress { return m.monitor.Judged().Own() }

// ProgressOf returns how this member judges any member. One that reports nothing is well. It takes no lock.
func (m *Member) ProgressOf(id ident.MemberID) api.MemberProgress { return m.monitor.Judged().Of(id) }

// Resign announces the end of this process to the peers, and transfers the leadership if this member has it.
func (m *Member) Resign(ctx context.Context) {
	m.monitor.Stopping()
	m.net.Report()
	announced := time.Now()

	m.leadership.Resign(ctx)

	// A stream that is closed right away can lose its last frame at either end, and the peers would then record a crash.
	if !m.opts.Foreground && len(m.handler.connected.all()) > 0 {
		beat.Sleep(ctx, min(m.opts.Tick, announceTime)-time.Since(announced))
	}
}
