// Package leadership moves the leadership where Raft would do it late, or never: away from a leader
// that is slow or stuck, whose links, disk, clock or state are bad, or which is about to stop,
// and to a voter at once when the leader's process is gone,
// or when there cannot be a leader yet. Raft alone decides who leads: this package only transfers and campaigns.
//
// Callers: member.
package leadership

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Clocks says which voters' clocks agree at one moment.
type Clocks interface {
	Wrong(ident.MemberID) bool // surely
	Right(ident.MemberID) bool // surely
}

// Options configures New. Every field without a remark is required.
type Options struct {
	Self   func() ident.MemberID
	Roster func() membership.Roster
	// Participating returns the replica, with its data, if it takes part in raft; nil: it does not.
	Participating func() *lifecycle.Opening
	Clocks        func() Clocks
	// Probe asks members what they are; a member that does not respond is absent.
	Probe func(context.Context, membership.Roster, []ident.MemberID) map[ident.MemberID]peer.ProbeReply
	Space *space.Space
	// Monitor judges the progress of the members. With StaysWhenSlow, a leader hands over only if it is stuck.
	Monitor       *progress.Monitor
	StaysWhenSlow bool
	// Connected returns the peers that are connected, in any order.
	Connected func() []ident.MemberID
	// Connect and Distance measure the bandwidth and the latency to a member. Only RunBandwidthTests needs them.
	Connect  func(ctx context.Context, addr string, bytes int) (bytesPerSecond float64, failure string)
	Distance func(addr string) peer.Distance

	Tick          time.Duration // of the raft clock
	ElectionTicks int
	Beat          beat.Beat
	Now           func() time.Time
	Logger        *slog.Logger
	Journal       *journal.Journal
	Metrics       prometheus.Registerer // nil: kept, not exported
}

// Leadership watches the leadership for one member. It is safe for concurrent use.
type Leadership struct {
	opts      Options
	transfers *prometheus.CounterVec // {reason}
	first     atomic.Bool            // there cannot be a leader yet, see First

	// spell is the time in which this member leads and is not well. Only Run and Check use it.
	spell   spell
	blame   blame
	deposal deposal

	handovers handovers
	bandwidth bandwidthTests
}

// spell is a time in which a leader is not well, or only for less than relapseWithin.
type spell struct {
	term  uint64 // 0: there is none
	began time.Time
	last  time.Time // when it was last not well
	tried bool      // see health
}

// New makes the Leadership of a member. It starts nothing.
func New(o Options) *Leadership {
	set := metric.Set{Registerer: o.Metrics}
	l := &Leadership{opts: o, transfers: set.Counters("tidal_member_handovers_total", "Leadership transfers that this member started automatically.", "reason")}
	l.bandwidth.requests = make(chan peer.Bypass, 1)
	for _, reason := range []string{becauseQuarantined, becauseDiskFull, becauseDiskSlow, becauseClock, becauseReseed, becauseStuck, becauseSlow, becauseLinks} {
		l.transfers.WithLabelValues(reason)
	}
	return l
}

// Patience is how long an append may take on a leader: two election timeouts, as long as a leader that
// is gone would be missed, and never less than a second, which a busy disk may well take.
func (l *Leadership) Patience() time.Duration {
	return max(2*time.Duration(l.opts.ElectionTicks)*l.opts.Tick, time.Second)
}

// Run transfers the leadership whenever this member leads and should not. It returns when ctx ends.
func (l *Leadership) Run(ctx context.Context) {
	pulse := l.opts.Beat.Every(checkEvery)
	defer pulse.Stop()
	var again time.Time
	reluctant := false
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-pulse.C:
			pulse.Took()
			pace := checkEvery
			if o := l.Leads(); o != nil {
				isAppending := !o.Replica.Status().UnsyncedSince.IsZero()

				// A leader that is short of CPU runs only now and then, so a late check costs its clients a whole stall.
				staysUnhealthy := l.spell.term != 0 && now.Sub(l.spell.began) >= lateFor
				if l.opts.Space.Now().Full || isAppending || staysUnhealthy {
					pace = checkBusy
				}
				if !now.Before(again) && l.Check(ctx) {
					again = now.Add(checkAgain)
				}
			} else if l.spell.term != 0 {
				// A sick leader that has lost its majority has the longest log, and would be elected again.
				l.opts.Monitor.HandedOver(l.spell.term)
				l.spell = spell{}
			}
			pulse.Every(pace)

			// This repeats while it holds, because a replica that is opened again has forgotten it.
			judged := l.opts.Monitor.Judged()
			untrusted := judged.Own().Relapses > 0 && !judged.Own().InTime
			recovering := judged.Measured(l.opts.Self()).Recovering || untrusted
			var leader ident.MemberID
			if o := l.opts.Participating(); o != nil {
				leader = o.Replica.Status().Leader
				if recovering || reluctant {
					o.Replica.Reluctant(recovering)
					reluctant = recovering
				}
			}
			l.watchLeader(leader)
		}
	}
}

// Leads returns the replica with its data if it leads; nil: it does not.
func (l *Leadership) Leads() *lifecycle.Opening {
	if o := l.opts.Participating(); o != nil && o.Replica.Status().State == raft.StateLeader {
		return o
	}
	return nil
}

// Check transfers the leadership if this member leads and there is a reason, and reports whether there was one. It must not
// be called concurrently.
func (l *Leadership) Check(ctx context.Context) bool {
	o := l.Leads()
	if o == nil {
		return false
	}
	s := o.Replica.Status()
	d := decision{quarantined: o.Quarantine != nil, full: l.opts.Space.Now().Full, patience: l.Patience(), durable: s.Durable, commit: s.Commit}
	d.spent = l.opts.Space.Now().Room().Spent != nil
	d.clockWrong = l.opts.Clocks().Wrong(l.opts.Self())
	if !s.UnsyncedSince.IsZero() {
		d.unsynced = l.opts.Now().Sub(s.UnsyncedSince)
	}
	d.health = l.health(s)
	d.relief = l.relief(s)
	reason := d.reason()
	if reason == "" || s.Transferee != 0 {
		return false
	}
	if d.overNetwork() {
		// A question would time out on the links that are the cause, so the last reports have to do.
		d.voters = voters(s.Progress, l.opts.Clocks().Right, l.opts.Monitor.Judged())
	} else {
		d.voters = l.candidates(ctx, s)
	}
	to := d.target()
	l.opts.Logger.Warn("leader should transfer its leadership", slog.String("reason", reason), slog.Duration("unsynced", d.unsynced), slog.Any("to", to))
	switch {
	case d.stepsDown():
		l.opts.Logger.Warn("leader steps down, because a transfer does not arrive", slog.String("stage", d.health.progress.Stage))
		if !d.health.tried {
			l.noteTransfer(reason, s.Term)
		}
		l.record(d, s.Term, 0)
		o.Replica.Reluctant(true)
		o.Replica.StepDown()
	case to != 0:
		l.record(d, s.Term, to)
		l.noteTransfer(reason, s.Term)
		o.Replica.Transfer(to, api.Succession{Reason: api.SuccessionUnhealthy, Cause: reason})
	}
	return true
}

// health returns the progress of this member, which leads with the status s.
func (l *Leadership) health(s replica.Status) health {
	judged := l.opts.Monitor.Judged()
	own := judged.Own()
	if own.Condition == api.ConditionWell {
		if time.Since(l.spell.last) > relapseWithin {
			l.spell = spell{}
		}
		return health{}
	}

	if l.spell.term != s.Term {
		l.spell = spell{term: s.Term, began: time.Now()}
	}
	l.spell.last = time.Now()

	h := health{progress: own, lasted: time.Since(l.spell.began), tried: l.spell.tried, staysWhenSlow: l.opts.StaysWhenSlow}
	h.transfersAgoMS, h.returned = l.transfersAgoMS(judged)
	return h
}

// transfersAgoMS returns the times since the recent handovers of all voters, and whether the last one was this member's own.
func (l *Leadership) transfersAgoMS(judged *progress.Judgement) (all []int64, own bool) {
	for _, m := range l.opts.Roster().Members {
		all = append(all, judged.Measured(m.ID).TransfersAgoMS...)
	}

	mine := judged.Measured(l.opts.Self()).TransfersAgoMS
	return all, len(mine) > 0 && slices.Min(mine) <= slices.Min(all)
}

// noteTransfer records that this member begins to transfer the leadership of a term.
func (l *Leadership) noteTransfer(reason string, term uint64) {
	l.transfers.WithLabelValues(reason).Inc()
	if reason == becauseStuck || reason == becauseSlow || reason == becauseDiskSlow {
		l.spell.tried = true
		l.opts.Monitor.HandedOver(term)
	}
	if reason == becauseLinks {
		l.blame = blame{} // A transfer that does not arrive holds writes up, so the next attempt has to wait again.
		l.opts.Monitor.HandedOver(term)
	}
}

// ForReseed returns the voter that has most of the log and does not need a reseed, as this leader does; 0: there is none.
func (l *Leadership) ForReseed(ctx context.Context, s replica.Status) ident.MemberID {
	d := decision{reseeds: true, commit: s.Commit, voters: l.candidates(ctx, s)}
	to := d.target()
	if to != 0 {
		l.record(d, s.Term, to)
	}
	return to
}

// candidates asks the other voters whether they have room. One that does not say has none.
func (l *Leadership) candidates(ctx context.Context, s replica.Status) []candidate {
	all := voters(s.Progress, l.opts.Clocks().Right, l.opts.Monitor.Judged())
	var active []ident.MemberID
	for _, c := range all {
		if c.active {
			active = append(active, c.id)
		}
	}
	replies := l.opts.Probe(ctx, l.opts.Roster(), active)
	for i := range all {
		reply, ok := replies[all[i].id]
		all[i].room = ok && !reply.DiskFull && !reply.Quarantined
		all[i].deletes = ok && reply.TakesDeletions && !reply.Quarantined
		all[i].reseeds = reply.Reseeds
	}
	return all
}

// Successors returns the voters to which this leader could transfer its leadership, the best first; none on a follower.
func (l *Leadership) Successors(s replica.Status) []ident.MemberID {
	if s.State != raft.StateLeader {
		return nil
	}
	return successors(s.Progress, l.opts.Clocks().Right, l.opts.Monitor.Judged())
}

// Resign transfers the leadership, if this member has it, to another voter before this member stops, so that clients see a
// pause and not an election. It returns when that is done or impossible, at the latest after two election timeouts or at
// the end of ctx.
func (l *Leadership) Resign(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Duration(l.opts.ElectionTicks)*l.opts.Tick)
	defer cancel()
	o := l.opts.Participating()
	if o == nil {
		return
	}
	for _, to := range l.Successors(o.Replica.Status()) {
		h, err := l.transferWhileConnected(ctx, o.Replica, to)
		if err == nil {
			l.opts.Logger.Info("leadership transferred", slog.Any("to", to), slog.Duration("pause", h.Pause))
			return
		}
		l.opts.Logger.Warn("leadership not transferred", slog.Any("to", to), slog.Any("err", err))
		if e, ok := errors.AsType[*replica.TransferError](err); !ok || e.Asked && !errors.Is(err, errDisconnected) || ctx.Err() != nil {
			return
		}
	}
}

var errDisconnected = errors.New("the member is not connected")

// transferWhileConnected is TransferLeader, but ends with errDisconnected if the target is gone. Raft counts a member as active
// for up to two election timeouts after its end, and would wait for it to campaign.
func (l *Leadership) transferWhileConnected(ctx context.Context, r *replica.Replica, to ident.MemberID) (replica.Transferred, error) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() {
		for slices.Contains(l.opts.Connected(), to) {
			if !beat.Sleep(ctx, l.opts.Tick) {
				return
			}
		}
		cancel(errDisconnected)
	})
	return r.TransferLeader(ctx, to, api.Succession{Reason: api.SuccessionShutdown})
}

// PeerGone reports that the process of a peer is gone: its stream broke, and then its port refused the connection. If
// that was the leader, this member campaigns without waiting for the election timeout: the voter with the lowest id
// at once, each other one a little later.
func (l *Leadership) PeerGone(id ident.MemberID) {
	if o := l.opts.Participating(); o != nil {
		o.Replica.LeaderLost(id, campaignDelay(l.opts.Roster(), l.opts.Self(), id, l.opts.ElectionTicks))
	}
}
