package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// loop is the one goroutine that uses the consensus machine. It takes what is in the inbox, steps the machine, and
// carries out the effects.
type loop struct {
	*shared
	machine *consensus.Machine
	clock   stampClock
	token   consensus.Token // the last one given

	// pending are the proposals that the machine has not answered; inflight of them are batches of the
	// present term. One of an earlier term may be answered late or never: the log may have become
	// shorter than its index.
	//
	// Invariant: inflight <= Limits.InflightBatches.
	pending  map[consensus.Token]*batch
	inflight int
	backlog  backlog // of the present term
	// stampAtOpen is Status.StampAtOpen.
	stampAtOpen ident.Stamp
	// rooms is Status.Rooms.
	rooms map[ident.MemberID]space.Room
	// lastAppends holds, for each follower, the index that precedes the entries last sent to it in this term.
	lastAppends map[ident.MemberID]uint64
	// entryBytes counts the entries that leaders have sent while there was room, for Options.MaxEntryBytes.
	entryBytes int64
	// pacer and meters are nil under a Driver, which has no timers.
	pacer  *pacer
	meters *meters

	// standIn counts the ticks until this replica campaigns to replace a lost leader; 0: it does not.
	standIn int

	// commitAtTick is the commit index at the previous tick.
	commitAtTick uint64

	succession succession

	// transfer is the call of TransferLeader under way; nil: none.
	transfer *transfer
	// moving says that leadership may be moving; the machine knows.
	moving bool

	// applying is the run that is being handed back: its outcomes go to the writes in it.
	applying *run

	// reported counts the frames handed back to the machine; unsynced are those that were not yet.
	reported uint64
	unsynced unsynced

	// confReported is the newest configuration that was passed to OnConf.
	confReported uint64

	// leaderLast is the highest index that the newest leader has, as far as its messages show; leaderContact is when
	// the last of them arrived.
	leaderLast    uint64
	leaderContact time.Time

	events   []any    // the buffer of inbox.take
	payloads [][]byte // the buffer of proposeBatch
	free     []*batch // settled batches, for their memory; as many as were pending at once
	ended    sync.Once
}

// run is the goroutine of the loop.
func (l *loop) run() {
	defer l.end()
	pulse := l.opts.Beat.Every(l.opts.Tick)
	defer pulse.Stop()
	l.pacer = newPacer()
	defer l.pacer.stop()
	l.meters = newMeters()
	l.meters.log, _ = l.opts.Log.(sizedLog)
	for {
		select {
		case <-l.stop:
			return
		case <-pulse.C:
			pulse.Took()
			l.reading.Store(l.meters.read(l.status.Load(), l.opts.Tick, l.appliedBytes.Load()))
			l.tick()
			l.testIdleDisk()
		case <-l.pacer.timer.C:
		case <-l.pacer.ride.C:
		case <-l.wake:
		}
		l.turn()
		l.meters.follow(l.status.Load(), l.reported, l.reported+uint64(len(l.unsynced)))
		l.meters.followSyncs(l.synced.Load())
	}
}

// turn takes what is in the inbox and does what follows from it.
func (l *loop) turn() {
	l.events = l.inbox.take(l.events)
	for _, e := range l.events {
		l.handle(e)
	}
	l.watchTransfer()
	l.startReads()
	l.proposeBatches()
	l.flushMessages()
	l.publish()
}

// The reports of the workers, as they come through the inbox.
type (
	appendReport []*consensus.Append
	applyReport  []*run
)

// handle takes one thing out of the inbox.
func (l *loop) handle(e any) {
	switch e := e.(type) {
	case appendReport:
		for _, f := range e {
			l.frameDurable(f)
		}
	case applyReport:
		for _, a := range e {
			l.applying = a
			l.step(consensus.Input{Applied: a.apply})
			l.applying = nil
		}
	case delivery:
		l.received.Add(-e.bytes)
		for _, m := range e.msgs {
			l.noteRoom(m)
			// Raft sends dropped entries again. Heartbeats are always accepted, so there is no election.
			if l.accepts(m) {
				l.receive(m)
			} else {
				l.metrics.noRoom.Inc()
			}
			l.noteLeader(m)
		}
	case *Change:
		l.propose(&batch{writes: []*write{e.write}, change: true}, &consensus.Proposal{Data: e.write.data, Conf: e.conf})
	case consensus.Input:
		l.step(e)
	case leaderLost:
		l.leaderLost(e)
	case *transfer:
		l.beginTransfer(e)
	case transferRequest:
		l.succession.offer(e.why)
		l.step(consensus.Input{Transfer: e.to})
	case stateFailed:
		l.endState()
	case checkNow:
		l.token++ // no caller waits for the answer
		l.step(consensus.Input{Propose: &consensus.Proposal{Token: l.token, Data: command.EncodeCheck(e.trusted)}})
	case ask:
		e <- l.machine.Status()
	case endTransfer:
		l.endTransfer(e.t, e.cause)
	}
}

// receive passes a peer's message to Raft.
func (l *loop) receive(m *pb.Message) {
	termBefore := l.role.Load().Term
	l.succession.receive(m)
	l.step(consensus.Input{Receive: m})

	role := l.role.Load()
	campaigns := role.State == raft.StateCandidate && role.Term > termBefore
	if campaigns && m.GetType() == pb.MsgTimeoutNow {
		l.succession.accept(m, role.Term)
	}
}

// tick is one tick of the raft clock.
func (l *loop) tick() {
	l.watchCommit() // before the tick's heartbeats leave, because they report the result
	l.step(consensus.Input{Tick: true})
	if l.standIn > 0 {
		if l.standIn--; l.standIn == 0 {
			l.step(consensus.Input{Campaign: true})
		}
	}
}

// leaderLost is what LeaderLost puts into the inbox.
type leaderLost struct {
	leader ident.MemberID
	ticks  int
}

// leaderLost forgets a leader that is gone, and campaigns at once or after the given number of ticks.
func (l *loop) leaderLost(lost leaderLost) {
	if l.role.Load().Leader != lost.leader {
		return
	}
	l.step(consensus.Input{LostLead: lost.leader})
	if l.standIn = lost.ticks; lost.ticks == 0 {
		l.step(consensus.Input{Campaign: true})
	}
}

// frameDurable hands one frame back: what rests on it is spoken now. The order token: frames come
// back in the order they were handed out, so the n-th report is the n-th frame, and the append
// worker must have synced that many.
func (l *loop) frameDurable(f *consensus.Append) {
	l.reported++
	l.unsynced.done()
	if f == diskTest {
		return
	}
	if synced := l.synced.Load(); f.Sync() && l.reported > synced {
		l.fail(StageMachine, fmt.Errorf("frame %d was reported durable, a sync covers %d", l.reported, synced))
		return
	}
	if n := len(f.Entries); n > 0 {
		l.durable.Lock() // before anything that rests on it is said
		l.durable.last = ident.EntryID{Term: f.Entries[n-1].GetTerm(), Index: f.Entries[n-1].GetIndex()}
		l.durable.Unlock()
	}
	l.step(consensus.Input{Appended: f})
}

// step carries out the effects of one input, in the order that package consensus gives. After a
// failure it does nothing.
func (l *loop) step(in consensus.Input) {
	if l.failed.Load() != nil {
		return
	}
	l.moving = l.moving || in.Transfer != 0
	fx := l.machine.Step(in)
	if fx.Fatal != nil {
		stage := StageMachine
		if _, ok := errors.AsType[*consensus.LogError](fx.Fatal); ok {
			stage = StageLog
		}
		l.fail(stage, fx.Fatal)
		return
	}
	if fx.Role != nil {
		l.succession.observe(*fx.Role) // A new leader needs its reason for the messages below.
	}
	if len(fx.Append) > 0 {
		l.clock.follow(fx.Append)
		l.unsynced.add(len(fx.Append), l.opts.Now())
		l.appends.put(fx.Append...)
	}
	if len(fx.Send) > 0 {
		if l.transfer != nil {
			l.transfer.note(fx.Send)
		}
		for _, m := range fx.Send {
			l.dropResentEntries(m)
			l.succession.attach(m)
			reportRoom(m, l.roomForEntries())
		}
		l.send(fx.Send)
	}
	if len(fx.Apply) > 0 {
		l.applies.put(fx.Apply...)
	}
	for _, a := range fx.Answer {
		l.answer(a)
	}
	if fx.Role != nil {
		l.newRole(*fx.Role)
	}
	if fx.Reseed != nil && l.opts.Observe.OnReseed != nil {
		l.opts.Observe.OnReseed(*fx.Reseed)
	}
	if len(fx.Stage) > 0 && l.opts.Observe.OnStage != nil {
		l.opts.Observe.OnStage(fx.Stage)
	}
	if fx.Refused != nil {
		l.metrics.refused.Inc()
		l.logger.Debug("message refused", slog.Any("group", l.opts.Group), slog.Any("err", fx.Refused))
	}
}

func (l *loop) newRole(role consensus.Role) {
	was := l.role.Load()
	if was.Term != role.Term {
		l.inflight, l.backlog = 0, backlog{}
		l.load.waiting.Store(0)
		clear(l.lastAppends)
	}
	if role.Leader != 0 && (was.Term != role.Term || was.Leader != role.Leader) { // during an election, that of the last leader is kept
		l.leaderLast = 0
	}
	if was.State == raft.StateLeader && role.State != raft.StateLeader { // its last contact with a leader was with itself
		l.leaderContact = l.opts.Now()
		if role.Leader == 0 {
			l.leaderLast = l.machine.Status().Last
		}
	}
	l.role.Store(&role)
	if l.opts.Observe.OnRole != nil {
		l.opts.Observe.OnRole(role, l.succession.of(role))
	}
}

// noteLeader records the leader's position from one of its messages.
func (l *loop) noteLeader(m *pb.Message) {
	role := l.role.Load()
	if ident.MemberID(m.GetFrom()) != role.Leader || m.GetTerm() != role.Term {
		return
	}
	switch m.GetType() {
	case pb.MsgApp:
		l.leaderLast = max(l.leaderLast, m.GetCommit(), m.GetIndex()+uint64(len(m.GetEntries())))
	case pb.MsgHeartbeat:
		l.leaderLast = max(l.leaderLast, m.GetCommit())
	case pb.MsgSnap:
		l.leaderLast = max(l.leaderLast, m.GetSnapshot().GetMetadata().GetIndex())
	default:
		return
	}
	l.leaderContact = l.opts.Now()
}

// startReads asks for the round that gathers, if none is under way. A single voter answers at once.
func (l *loop) startReads() {
	for l.failed.Load() == nil && l.reads.begin() {
		l.token++
		l.reads.token = l.token
		l.step(consensus.Input{Read: l.reads.token})
	}
}

// publish makes the present Status visible.
func (l *loop) publish() {
	s := &Status{
		Status:        l.machine.Status(),
		DurableTerm:   l.Durable().Term,
		LastAtOpen:    l.opts.Recovered.Last.Index,
		StampAtOpen:   l.stampAtOpen,
		LeaderLast:    l.leaderLast,
		LeaderContact: l.leaderContact,

		UnsyncedSince: l.unsynced.since(),
	}
	for i, p := range s.Progress {
		if p.Active && l.rooms[p.ID].Full != nil {
			s.Progress[i].Full, s.Rooms = true, l.rooms
		}
	}
	if l.role.Load() == nil {
		l.role.Store(&s.Role)
	}
	l.status.Store(s)
	if settled := min(s.Applied, s.DurableCommit); settled >= s.ConfIndex && s.ConfIndex > l.confReported {
		l.confReported = s.ConfIndex
		if l.opts.Observe.OnConf != nil {
			l.opts.Observe.OnConf()
		}
	}
}

// stateFailed signals the loop that stateless is set.
type stateFailed struct{}

// endState answers all callers that wait for something that needs the state.
func (l *loop) endState() {
	cause := l.stateless.Load()
	l.queue.close(cause)
	l.settlePending(cause)
	l.reads.close(cause)
	l.applied.close(cause)
	l.step(consensus.Input{LastResort: true})
}

// settlePending answers all callers that wait for an entry that was proposed here.
func (l *loop) settlePending(cause error) {
	for token, b := range l.pending {
		delete(l.pending, token)
		b.settle(&command.UnknownOutcomeError{Cause: cause})
	}
}

// end answers all waiting callers. REQUIRES: the loop has ended, or never ran.
func (l *loop) end() {
	l.ended.Do(func() {
		cause := l.cause()
		l.queue.close(cause)
		for _, e := range l.inbox.close() {
			switch e := e.(type) {
			case *Change:
				e.write.settle(Result{}, cause)
			case *transfer:
				e.settle(cause)
			case ask:
				close(e)
			}
		}
		l.settlePending(cause)
		if l.transfer != nil {
			l.endTransfer(l.transfer, cause)
		}
		l.reads.close(cause)
		l.applied.close(cause)
		l.publish()
	})
}
