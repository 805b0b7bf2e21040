package leadership

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

const (
	// deposeAfter is how long followers wait for an unreachable leader to transfer leadership on its own.
	deposeAfter = 3 * time.Second
	// ignoreTimeouts is the number of election timeouts for which followers ignore a deposed leader. It is
	// enough for an election with a split vote.
	ignoreTimeouts = 5
)

// deposal forces an election when a majority cannot forward to the leader. Such a leader may have stepped
// down long ago, while its queued heartbeats still trickle out of a congested link and stop the followers
// from campaigning.
type deposal struct {
	ignored atomic.Uint64 // the member whose messages are dropped, or 0

	// Only Run uses these.
	since   time.Time   // when a majority was first seen to be stuck, or zero
	deposed []time.Time // times at which this member started ignoring a leader, oldest first
}

// Ignores reports whether Raft messages from member id must be dropped. It is lock-free.
func (l *Leadership) Ignores(id ident.MemberID) bool { return l.deposal.ignored.Load() == uint64(id) }

// watchLeader decides whether to start or stop ignoring the leader. leader is 0 if there is no known leader.
func (l *Leadership) watchLeader(leader ident.MemberID) {
	d := &l.deposal
	if ignored := ident.MemberID(d.ignored.Load()); ignored != 0 {
		replaced := leader != 0 && leader != ignored
		limit := ignoreTimeouts * time.Duration(l.opts.ElectionTicks) * l.opts.Tick
		if replaced || time.Since(d.deposed[len(d.deposed)-1]) > limit {
			d.ignored.Store(0)
		}
		return
	}

	judged := l.opts.Monitor.Judged()
	stuck := func(id ident.MemberID) bool { return judged.Measured(id).Forward.WaitingMS >= progress.StuckMS }
	if leader == 0 || !stuck(l.opts.Self()) || !mostVoters(l.opts.Roster(), stuck) {
		d.since = time.Time{}
		return
	}
	if d.since.IsZero() {
		d.since = time.Now()
	}

	d.deposed = slices.DeleteFunc(d.deposed, func(at time.Time) bool { return time.Since(at) > time.Hour })
	var agoMS []int64
	for _, at := range d.deposed {
		agoMS = append(agoMS, time.Since(at).Milliseconds())
	}
	if time.Since(d.since) < deposeAfter || paused(agoMS) {
		return
	}

	l.opts.Logger.Warn("leader is ignored, because a majority cannot forward to it", slog.Any("leader", leader))
	l.opts.Journal.Add(journal.LeaderIgnored{ID: leader, Name: l.opts.Roster().NameOf(leader)})
	d.since, d.deposed = time.Time{}, append(d.deposed, time.Now())
	d.ignored.Store(uint64(leader))
}

// mostVoters reports whether has is true for a majority of the voters in r.
func mostVoters(r membership.Roster, has func(ident.MemberID) bool) bool {
	voters, with := 0, 0
	for _, m := range r.Members {
		if m.Role != membership.RoleVoter {
			continue
		}

		voters++
		if has(m.ID) {
			with++
		}
	}
	return with > voters/2
}
