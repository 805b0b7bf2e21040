package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

// ReseedPhase is how far a reseed is.
type ReseedPhase string

// The phases, in their order.
const (
	PhaseFindSource ReseedPhase = "find_source" // find the leader, or another member with the data
	PhaseFetch      ReseedPhase = "fetch"
	PhasePermit     ReseedPhase = "permit" // the leader is asked whether the replica may be closed
	PhaseInstall    ReseedPhase = "install"
)

// ReseedPhases lists them in their order.
func ReseedPhases() []ReseedPhase {
	return []ReseedPhase{PhaseFindSource, PhaseFetch, PhasePermit, PhaseInstall}
}

var (
	// errManual: with replication.reseed: manual nothing is installed without a request.
	errManual = errors.New("it waits for the command tidalctl reseed, because replication.reseed is manual")
	// errLeads: a leader does not close its own replica; the next leader is the source.
	errLeads = errors.New("this member is the leader, and transfers leadership first")

	// ErrNoSource refuses a reseed where no other member could be the source.
	ErrNoSource = api.NewError(api.CodeNoSource, "no other member has this data")

	numbers = regexp.MustCompile(`[0-9]+`)
)

// ReseedRefusedError refuses a reseed, or makes it wait.
type ReseedRefusedError struct{ Why string }

func (e *ReseedRefusedError) Error() string {
	return "the leader does not allow it at the moment: " + e.Why
}

// reseeder replaces the data of the replica with a snapshot of another member. One goroutine at a time makes
// attempts; the fields above mu are its own.
type reseeder struct {
	m *Maintainer

	// barrier was given for a replica that is closed since. Any opening makes it void. nil: none.
	barrier *ident.EntryID
	// stuck counts the attempts in a row that brought no byte of a snapshot, or one that was not sound and was thrown
	// away; unfit the snapshots in a row that were installed and did not open. Each attempt is one of them at most:
	// counted twice, the turn would pass over every other member.
	stuck, unfit int
	// compacted is set if the leader has reported, during this reseed, that its log no longer reaches back to this member.
	compacted bool
	// tail is fetched after a snapshot that replaces the log.
	tail tail
	// tailEntries counts the fetched entries of all tails. Any goroutine may read it.
	tailEntries atomic.Uint64
	// failed: the last attempt did, since the last round.
	failed bool
	// complained is the last failure that was logged, without numbers: free bytes differ at every attempt.
	complained string

	mu struct {
		sync.Mutex
		happened bool   // something that a reseed may depend on, and that was not looked at yet
		asked    bool   // the leader sent a snapshot message that was not looked at yet
		inARow   int    // reseeds since the state was verified last
		installs uint64 // since the process started
		fetcher  *snapshot.Fetcher
		since    time.Time // when fetcher began
	}
}

// news: something happened that a reseed may depend on.
func (r *reseeder) news() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.happened = true
}

// ask records that the leader has compacted entries that this replica needs. It does not block.
func (r *reseeder) ask(consensus.Reseed) {
	r.mu.Lock()
	r.mu.asked = true
	r.mu.Unlock()
	r.m.poke()
}

// due reports whether it is time for an attempt. After one that failed the next round is waited for, unless something
// happened since: every member reports once a second, and an attempt may cost its source a new snapshot.
func (r *reseeder) due() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	happened := r.mu.happened
	r.mu.happened = false
	return happened || !r.failed
}

// try makes one attempt at the pending reseed, and records its outcome.
func (r *reseeder) try(ctx context.Context) {
	err := r.reseed(ctx)
	r.failed = err != nil
	r.m.decision.attempted(err)
	if text := numbers.ReplaceAllString(fmt.Sprint(err), ""); err != nil && ctx.Err() == nil && text != r.complained {
		r.complained = text
		r.m.log.Warn("reseed not completed", slog.Any("err", err))
	}
}

// reseed makes one attempt at what is pending, or was asked for; without either it does nothing. What has arrived
// stays for the next attempt.
func (r *reseeder) reseed(ctx context.Context) error {
	r.mu.Lock()
	asked := r.mu.asked
	r.mu.asked = false
	r.mu.Unlock()
	d, o := &r.m.decision, r.m.Current()
	if o == nil {
		return nil
	}
	if err := d.storeAgain(o.Quarantine); err != nil {
		if vfs.IsNoSpaceError(err) {
			return errors.Join(err, r.unblock(ctx, o))
		}
		return err
	}
	if ordered, _ := d.ordered(); ordered && d.now() == nil {
		if err := d.take(reasonOperator, "", o.durable()); err != nil {
			return err
		}
	}
	if err := d.expelled(); err != nil {
		return err
	}
	if r.m.reopener.goesFirst(o) {
		return errReopens
	}
	o, pending := r.m.Current(), d.now()
	r.compacted = asked || r.compacted && pending != nil
	starved := r.starved()
	if o == nil || !asked && !starved && pending == nil {
		return nil
	}
	if pending != nil && o.Quarantine == nil && r.m.opts.Cluster.Roster().Alone(r.m.opts.Self) {
		return d.end(pending) // the open data is sound, and no other member could provide better data
	}
	if o.Quarantine != nil && !o.Quarantine.Cause.Conduct().Heals {
		return fmt.Errorf("the replica is quarantined: %s", o.Quarantine.Cause)
	}
	if pending != nil && !d.allowed() {
		return errManual
	}
	d.enter(PhaseFindSource)
	src, err := r.source(ctx, o)
	if err == nil && pending == nil && !starved {
		q := r.request(o, reasonCompacted)
		q.Room = r.room() // so that the source stages no snapshot in vain
		var needed bool
		if needed, err = snapshot.Needed(ctx, src, q); err == nil && !needed {
			return nil // a message from before the last install, or a leader that has changed
		}
	}
	if pending == nil {
		if derr := d.take(reasonCompacted, "", o.durable()); derr != nil {
			return errors.Join(err, derr)
		}
		pending = d.now()
	}
	switch {
	case err != nil:
		return err
	case !d.allowed(): // it was decided just now
		return errManual
	}
	return r.carryOut(ctx, o, pending, src)
}

// carryOut fetches a snapshot and installs it.
//
// A replica with a sound log stays open during the transfer, and is only closed for the swap, with the leader's
// permit. If the log is not sound, it is unknown which entries the replica has acknowledged: it is closed, stays
// closed, and first needs a barrier from the leader.
func (r *reseeder) carryOut(ctx context.Context, o *Opening, pending *datadir.Reseed, src source) error {
	q := r.request(o, pending.Reason)
	forced := q.Always
	if r.m.opts.Space.Now().Exhausted {
		// The disk may not even take the vote for a barrier, so room comes first.
		return r.makeRoom(ctx, src, 0)
	}
	if !o.TakesPart() {
		if err := r.raiseBarrier(ctx, src); err != nil {
			return err
		}
		q.Always, q.Least = true, r.barrier.Index
	}
	from := src
	if other, ok := r.chosenSource(); ok && vain(r.stuck, r.unfit) < sourcePatience {
		from, q.Always = other, true
	} else if other, ok := r.otherSource(src); ok {
		from, q.Always = other, true // whether the leader has the entries, another one cannot say
	}
	r.m.decision.enter(PhaseFetch)
	a, err := r.fetch(ctx, from, q)
	if noRoom, ok := errors.AsType[*snapshot.NoRoomError](err); ok {
		return r.makeRoom(ctx, src, noRoom.Need)
	}
	if vfs.IsNoSpaceError(err) {
		return errors.Join(err, r.tidy())
	}
	if err != nil {
		return err
	}
	if a == nil || !forced && r.overtook(a) {
		r.endFetch()
		r.m.log.Info("reseed no longer needed")
		return r.m.decision.end(pending)
	}
	if o.TakesPart() {
		r.m.decision.enter(PhasePermit)
		if err := r.permitted(ctx, src); err != nil {
			return err
		}
	}
	r.m.decision.enter(PhaseInstall)
	return r.install(a, src)
}

// overtook reports whether the replica came further by the log, of a new leader, while the snapshot was fetched.
func (r *reseeder) overtook(a *snapshot.Artifact) bool {
	o := r.m.Sound()
	return o != nil && o.Replica.Status().Applied >= a.Manifest.Position.Applied.Index
}

// request asks for what the replica needs: everything after the last entry that it knows to be committed, up to which
// its log agrees with every leader's.
func (r *reseeder) request(o *Opening, reason string) snapshot.Request {
	ordered, _ := r.m.decision.ordered()
	q := snapshot.Request{Always: reason != reasonCompacted || ordered}
	if o.TakesPart() {
		q.From = o.Replica.Status().Commit + 1
		q.Least = o.Log.FirstIndex() - 1 // the log stays, and must reach back to the snapshot
		if o.Store.IsStandIn() {
			// From an older snapshot, the member would replay the entries that have filled its disk, and give up its state again.
			q.Least = max(q.Least, o.Store.Position().Applied.Index)
		}
	}
	return q
}

// raiseBarrier gets a barrier, once in each term while the replica stays closed. The log of a later leader may end
// before the barrier of an earlier one, because entries that the earlier one could not commit are gone. That barrier
// would never be reached.
func (r *reseeder) raiseBarrier(ctx context.Context, src source) error {
	if r.barrier != nil && src.term <= r.barrier.Term {
		return nil
	}
	// It is quarantined. It must not send anything after the leader has answered.
	if _, err := r.m.closeReplica(nil); err != nil {
		return err
	}
	dir := r.m.opts.Dir
	term := dir.Vote(0).Term
	reply, err := r.m.opts.Network.Barrier(ctx, src.Addr, peer.BarrierRequest{Hello: r.m.opts.Cluster.Hello(), Term: term})
	if err != nil {
		return fmt.Errorf("ask for a barrier: %w", err)
	}
	if reply.Term < term || reply.Index == 0 {
		return fmt.Errorf("barrier at index %d of term %d, votes here are of term %d", reply.Index, reply.Term, term)
	}
	if err := r.m.decision.giveUpLog(); err != nil {
		return err
	}
	// No snapshot is worth its transfer while the disk takes no vote.
	vote := dir.Vote(0)
	if reply.Term > vote.Term {
		vote = datadir.Vote{Term: reply.Term}
	}
	if err := dir.SetVote(0, vote); err != nil {
		return err
	}
	r.barrier = &ident.EntryID{Term: reply.Term, Index: reply.Index}
	return nil
}

// fetch fetches a snapshot, or continues the transfer that it has begun; nil: none is needed.
func (r *reseeder) fetch(ctx context.Context, from source, q snapshot.Request) (*snapshot.Artifact, error) {
	f := r.startFetch()
	before, _ := f.Progress()
	logged := r.tail
	a, err := f.Fetch(ctx, from, q)
	if err == nil && a != nil {
		err = r.fetchTail(ctx, from, a)
	}

	after, _ := f.Progress()
	switch {
	case err == nil, after > before, r.tail.last > logged.last:
		r.stuck = 0
	case errors.As(err, new(*snapshot.NoRoomError)): // The source works, and any other one has the same data.
	default:
		r.stuck++
	}
	return a, err
}

// startFetch returns the fetcher under way, or a new one.
func (r *reseeder) startFetch() *snapshot.Fetcher {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.fetcher == nil {
		o := r.m.opts
		r.mu.since = time.Now()
		r.mu.fetcher = snapshot.NewFetcher(snapshot.FetcherOptions{
			FS: o.FS, Dir: r.m.files.IncomingDir, Cluster: o.ClusterID, Reserve: o.Space.FollowingRoom,
			Prove: func(dir string, m *snapshot.Manifest) error {
				return integrity.VerifyArtifact(o.FS, dir, m, o.Foreground)
			},
			Foreground: o.Foreground,
		})
	}
	return r.mu.fetcher
}

// endFetch forgets the fetcher and what it brought, unless that was installed.
func (r *reseeder) endFetch() {
	r.mu.Lock()
	f := r.mu.fetcher
	r.mu.fetcher = nil
	r.mu.Unlock()
	if f == nil {
		return
	}
	if err := errors.Join(f.Discard(), r.dropTail()); err != nil {
		r.m.log.Warn("snapshot not deleted", slog.Any("err", err))
	}
}

// install closes the replica, replaces its data and opens it again. Whatever goes wrong before the marker moves, the
// old data is opened again as it was.
func (r *reseeder) install(a *snapshot.Artifact, src source) error {
	was := r.m.Current()
	err := r.replace(a)
	r.barrier = nil
	r.m.Open(func(store *state.Store) error {
		if err != nil {
			return nil // it is the old data
		}
		return a.Verify(store.Position())
	})
	o := r.m.Current()
	if o == nil { // this member has been removed
		return errors.Join(err, ErrNoData)
	}
	if o.TakesPart() { // also where it is the old data: the leader's permit ends
		r.m.opts.Network.Opened(src.ID, []peer.GroupPosition{r.m.position(o.Replica)})
	}
	if err != nil {
		return fmt.Errorf("install artifact %s: %w", a.ID, err)
	}
	if q := o.Quarantine; q != nil {
		r.unfit++
		return fmt.Errorf("open installed artifact %s: quarantined: %s", a.ID, q.Detail)
	}
	if was != nil && was.Quarantine != nil && was.Quarantine.Cause == CauseDivergent && r.m.opts.Copies != nil {
		r.m.opts.Copies.Distrust()
	}
	at := a.Manifest.Position.Applied
	r.m.opts.Metrics.installs.Inc()
	r.m.opts.Journal.Add(journal.Installed{Index: at.Index, Bytes: a.Manifest.Bytes(), From: a.Manifest.Source})
	r.complained, r.unfit = "", 0
	r.installed()
	return nil
}

// replace closes the replica, checks its log, to which nothing is written from then on, and makes the snapshot
// current.
func (r *reseeder) replace(a *snapshot.Artifact) error {
	var keepLog bool
	old := r.m.Current()
	sound, err := r.m.closeReplica(func(log *wal.Log) (err error) {
		if keepLog, err = snapshot.Contains(log, a.Manifest.Position.Applied); err != nil || !keepLog {
			return err
		}
		return r.commitInLog(log, old.Replica.Status().Applied)
	})
	if err != nil {
		return err
	}
	i := snapshot.Install{Files: r.m.files, Votes: r.m.opts.Dir, Artifact: a}
	if !sound {
		if r.barrier == nil {
			return errors.New("the log is no longer sound, so a barrier is needed")
		}
		i.Term = r.barrier.Term
	}
	if !keepLog {
		o := r.m.LogOptions("")
		i.NewLog, i.Tail = &o, r.tailOf(a)
	}
	_, err = i.Run()
	return err
}

// commitInLog has a log that stays know as committed what the state that goes had applied: it may have been the only
// one to know, and others count on it that this member does. A state that failed long ago knew less than the log,
// which went on.
func (r *reseeder) commitInLog(log *wal.Log, applied uint64) error {
	vote := r.m.opts.Dir.Vote(0)
	hs := &pb.HardState{Term: new(vote.Term), Vote: new(vote.Vote), Commit: new(max(log.Commit(), min(applied, log.LastIndex())))}
	if err := log.Append([]wal.Frame{{HardState: hs}}, true); err != nil {
		return fmt.Errorf("keep in the log what is applied: %w", err)
	}
	return nil
}

// permitted asks the leader whether this replica may be closed. Only a voter has to ask.
func (r *reseeder) permitted(ctx context.Context, leader source) error {
	o := r.m.Participating()
	if o == nil {
		return errNoLeader
	}
	s, self := o.Replica.Status(), uint64(r.m.opts.Self)
	if !slices.Contains(s.Conf.GetVoters(), self) && !slices.Contains(s.Conf.GetVotersOutgoing(), self) {
		return nil
	}
	if s.Leader == r.m.opts.Self {
		return r.yield(ctx, o)
	}

	// A stand-in soon accepts no more entries, see maxEntryBytes. A refusal would therefore only delay the pause of writes, and the
	// leader might have the only state meanwhile. The stand-in still asks, so that other members wait for their turn.
	err := r.permit(ctx, leader, false)
	if refused := errors.As(err, new(*ReseedRefusedError)); refused && o.Store.IsStandIn() {
		return nil
	}
	return err
}

// permit asks the leader for a permit. giveUp is as in peer.PermitRequest.
func (r *reseeder) permit(ctx context.Context, leader source, giveUp bool) error {
	reply, err := r.m.opts.Network.Permit(ctx, leader.Addr, peer.PermitRequest{Hello: r.m.opts.Cluster.Hello(), GiveUp: giveUp})
	if err != nil {
		return fmt.Errorf("ask for a permit: %w", err)
	}
	if !reply.Granted {
		return &ReseedRefusedError{Why: reply.Refused}
	}
	return nil
}

// yield transfers the leadership, and returns that as the reason why nothing else is done. If no other member can
// lead, this one continues, and gives permits for the reseeds of the others: one of them can lead afterwards.
func (r *reseeder) yield(ctx context.Context, o *Opening) error {
	s := o.Replica.Status()
	if len(s.Progress) == 0 {
		return ErrNoSource
	}
	if to := r.m.opts.Cluster.Successor(ctx, s); to != 0 && s.Transferee == 0 {
		r.m.log.Info("leader transfers leadership to be reseeded", slog.Any("to", to))
		o.Replica.Transfer(to, api.Succession{Reason: api.SuccessionReseed})
	}
	return errLeads
}

// installed counts a reseed. More than one without a verified state in between is a loop that an operator should see.
func (r *reseeder) installed() {
	r.mu.Lock()
	r.mu.inARow++
	r.mu.installs++
	n := r.mu.inARow
	r.mu.Unlock()
	r.m.opts.Metrics.reseedsInARow.Set(float64(n))
	if n > 1 {
		r.m.opts.Journal.Add(journal.ReseededAgain{InRow: n})
	}
}

// verified ends the count of reseeds in a row.
func (r *reseeder) verified() {
	r.mu.Lock()
	was := r.mu.inARow
	r.mu.inARow = 0
	r.mu.Unlock()
	if was > 0 {
		r.m.opts.Metrics.reseedsInARow.Set(0)
	}
}

// settle completes a reseed after its new generation was opened and verified: it keeps the old data if that was
// damaged, and removes the decision. It is safe to repeat after a crash at any point.
func (m *Maintainer) settle(gen datadir.Generation) error {
	d := m.decision.now()
	if d == nil || d.Obsolete == gen {
		return nil
	}

	// A write that has failed on a full disk is no evidence of damage, and the old data would keep that disk full.
	failedWrite := d.Reason == string(CauseLogWrite) || d.Reason == string(CauseStateError)
	m.opts.Space.Measure()
	overflowed := failedWrite && m.opts.Space.Now().Full
	if d.Keep && !overflowed {
		if err := m.kept.add(d.Obsolete, fmt.Sprintf("%d-%s", d.Since, d.Reason)); err != nil {
			return err
		}
	}
	return m.decision.end(d)
}

// Reseed has the data of the replica replaced by that of another member, of `from` if it is not 0. It does not wait:
// Status says how far it is. A reseed that is pending is carried out now, also if ManualReseed.
func (m *Maintainer) Reseed(from ident.MemberID) error {
	o := m.Current()
	switch {
	case o == nil:
		return ErrNoData
	case !m.hasSource():
		return ErrNoSource
	case o.Quarantine != nil && !o.Quarantine.Cause.Conduct().Heals:
		return &QuarantinedError{Quarantine: *o.Quarantine}
	}
	m.decision.order(from)
	m.poke()
	return nil
}

// hasSource reports whether there is another member that could provide the data.
func (m *Maintainer) hasSource() bool {
	roster := m.opts.Cluster.Roster()
	if roster.Version == 0 { // The roster is part of the data that could not be opened.
		return len(m.opts.Cluster.Others()) > 0
	}
	return len(roster.Members) > 1 && !roster.Alone(m.opts.Self)
}
