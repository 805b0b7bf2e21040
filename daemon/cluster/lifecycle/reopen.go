package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A reopener counts its backoff in maintainer rounds, one per second, so that setting the wall clock back
// does not prolong it.
const (
	// MaxReopenRounds is the maximum backoff between attempts to reopen a replica after a disk failure.
	MaxReopenRounds = 16
	// calmRounds is how many rounds a replica must stay healthy before the backoff is reset.
	calmRounds = 60
	// reopenPatience is the number of reopen attempts after which a reseed is tried as well. A reseed writes
	// new files, so it can succeed when part of an old file is unreadable.
	reopenPatience = 4
	// permitPatience is how many rounds a replica stays open because the leader needs its log. After that it
	// reopens even though writes pause, because no membership change can complete without this member's
	// state, and a lost voter would never be replaced.
	permitPatience = 5
)

// errReopens means that a reseed is deferred because reopening the replica will probably be enough.
var errReopens = errors.New("the member first tries to open its own data again, as soon as its disk works")

// reopener reopens the replica after a disk failure, just as a process restart would. Nothing in memory is
// reused: the log continues on a copy of its tail and must contain every entry that was durable, and the
// state is read in full. It needs no other member, so a cluster recovers even if a majority has failed.
//
// Only the maintainer's goroutine uses it.
type reopener struct {
	m *Maintainer

	attempts int    // attempts since the replica last worked for calmRounds
	wait     int    // rounds until the next attempt
	refused  int    // consecutive rounds in which the leader denied the permit
	calm     int    // rounds since the last failure
	fetched  int64  // snapshot bytes received when the last attempt was due
	failure  string // last error logged, to suppress duplicates
}

// reopenBackoff returns the number of rounds to skip after the given number of attempts.
func reopenBackoff(attempts int) int { return min(1<<min(attempts, 16), MaxReopenRounds) - 1 }

// goesFirst reports whether more reopen attempts should be made before o is reseeded.
func (r *reopener) goesFirst(o *Opening) bool {
	ordered, _ := r.m.decision.ordered()
	return o.Quarantine != nil && o.Quarantine.Reopens && r.attempts < reopenPatience && !ordered
}

// round tries to reopen the replica if it has failed and the backoff has expired.
func (r *reopener) round(ctx context.Context) {
	o := r.m.Current()
	if o == nil || o.Quarantine == nil || !o.Quarantine.Reopens {
		r.calm++
		if r.calm >= calmRounds {
			r.attempts, r.wait = 0, 0
		}
		r.wait = max(r.wait-1, 0)
		return
	}
	r.calm = 0
	if r.wait > 0 {
		r.wait--
		return
	}
	if r.reseedAdvances() { // Reopening would discard the partial snapshot.
		r.wait = MaxReopenRounds - 1
		return
	}
	err := r.prepare(ctx, o)
	if err == nil {
		r.attempts++
		r.wait = reopenBackoff(r.attempts)
		err = r.reopen()
	}
	if text := numbers.ReplaceAllString(fmt.Sprint(err), ""); text != r.failure {
		r.failure = text
		if err != nil && ctx.Err() == nil {
			r.m.log.Warn("replica not opened again", slog.Any("err", err))
		}
	}
}

// reseedAdvances reports whether more of an incomplete snapshot has arrived since the last call. A complete
// snapshot that is still here could not be installed, for example without the leader's permit. Each attempt
// then fetches a new one, which does not count as progress even if it is larger.
func (r *reopener) reseedAdvances() bool {
	was := r.fetched
	r.fetched = 0
	if s, _ := r.m.Status(); s.Install != nil && s.Install.Bytes < s.Install.Total {
		r.fetched = s.Install.Bytes
	}
	return r.fetched > was
}

// prepare returns an error if the replica should not be reopened yet, because the disk cannot even store a
// small file, or because the cluster needs this member's acknowledgements.
func (r *reopener) prepare(ctx context.Context, o *Opening) error {
	d, dir := &r.m.decision, r.m.opts.Dir
	if err := d.expelled(); err != nil {
		return err
	}
	if err := d.storeAgain(o.Quarantine); err != nil {
		return err
	}
	if err := d.rewrite(); err != nil {
		return err
	}
	if err := dir.SetVote(0, dir.Vote(0)); err != nil { // after a failed write, this replaces the file
		return err
	}
	if !o.TakesPart() {
		return nil
	}
	if leader := o.Replica.Status().Leader; leader == 0 || leader == r.m.opts.Self {
		return nil
	}
	leader, err := r.m.reseeder.source(ctx, o)
	if err == nil {
		err = r.m.reseeder.permitted(ctx, leader)
	}
	if is[*ReseedRefusedError](err) && r.refused < permitPatience {
		r.refused++
		return err
	}
	r.refused = 0
	return nil // An unreachable leader cannot be relying on this member to commit.
}

// reopen closes the replica and its files, and opens them again.
func (r *reopener) reopen() error {
	m := r.m
	if _, err := m.closeReplica(nil); err != nil {
		return err
	}
	m.reseeder.barrier = nil
	m.Open(nil)
	o := m.Current()
	if o == nil {
		return ErrNoData
	}
	if o.TakesPart() { // Announcing the open replica releases the leader's permit.
		at := []peer.GroupPosition{m.position(o.Replica)}
		for _, x := range m.opts.Cluster.Others() {
			m.opts.Network.Opened(x.ID, at)
		}
	}
	if o.Quarantine != nil {
		return &QuarantinedError{Quarantine: *o.Quarantine}
	}
	return nil
}
