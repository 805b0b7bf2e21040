package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

const (
	// entryOverhead is what the payload of an entry costs beside its writes, and writeOverhead what
	// one write costs beside its bytes; both at most (command.EncodeWrites).
	entryOverhead = 32
	writeOverhead = 5
)

// batch is one entry proposed and the callers that wait for it.
type batch struct {
	writes []*write
	term   uint64 // of the leader that proposed it
	at     time.Time
	change bool // proposed by Propose: one write, no outcome
	// clients: it has writes of clients. They count as load while they wait.
	clients bool
}

// settle answers every caller of b with err.
func (b *batch) settle(err error) {
	for _, w := range b.writes {
		w.settle(Result{}, err)
	}
}

// proposeBatches turns what waits into entries: each takes everything up to its size, so batches
// grow with the load by themselves and a lone write waits for nothing. While leadership moves nothing
// is proposed.
func (l *loop) proposeBatches() {
	if l.queue.bytes() == 0 {
		return
	}
	if err := l.leads(); err != nil {
		l.queue.refuse(err)
		return
	}
	if l.full(false) != nil {
		l.queue.refuseSome(l.full)
	}
	if l.moving = l.moving && l.machine.Transferee() != 0; l.moving { // raft would refuse: they wait, or go to the new leader
		return
	}
	for l.inflight < l.opts.Limits.InflightBatches && l.failed.Load() == nil {
		room := l.nextEntryRoom()
		if room.alone <= 0 || l.pacer.holds(l.machine.Uncommitted(), l.queue.bytes()) {
			return
		}
		b := l.newBatch()
		var work int
		b.writes, work = l.queue.take(b.writes, room)
		if len(b.writes) == 0 {
			l.recycle(b)
			return
		}
		if b.writes = slices.DeleteFunc(b.writes, l.refuseOutdated); len(b.writes) == 0 {
			l.recycle(b)
			continue
		}
		for _, w := range b.writes {
			l.payloads = append(l.payloads, w.data)
		}
		payload := command.EncodeWrites(l.clock.NextInDoubt(l.opts.LogTime(l.clock.Last())), l.payloads)
		clear(l.payloads)
		l.payloads = l.payloads[:0]
		l.metrics.batchWrites.Observe(float64(len(b.writes)))
		l.metrics.batchBytes.Observe(float64(len(payload)))
		l.inflight++
		l.pacer.noteProposal(len(b.writes))
		l.propose(b, &consensus.Proposal{Data: payload, Ack: b.writes[0].ack})
		l.backlog.add(l.machine.Last(), work)
	}
}

// refuseOutdated answers a write that is bound to another term than the present one, and reports whether it did.
func (l *loop) refuseOutdated(w *write) bool {
	if w.term == 0 {
		return false
	}
	role := l.role.Load()
	if w.term == role.Term {
		return false
	}
	w.settle(Result{}, &command.NotLeaderError{Term: role.Term, Leader: role.Leader})
	return true
}

// propose steps one proposal, answered through b.
func (l *loop) propose(b *batch, p *consensus.Proposal) {
	l.token++
	p.Token, b.term, b.at = l.token, l.role.Load().Term, time.Now()
	l.pending[p.Token] = b
	if b.clients = command.OfClients(p.Data); b.clients {
		l.load.waiting.Add(1)
	}
	l.metrics.proposals.Inc()
	l.step(consensus.Input{Propose: p})
}

// answer completes the requests of one token. Tokens without a waiting request are ignored.
func (l *loop) answer(a consensus.Answer) {
	if l.reads.current != nil && l.reads.token == a.Token {
		l.reads.answer(a.ID.Index)
		return
	}
	b := l.pending[a.Token]
	if b == nil {
		return
	}
	delete(l.pending, a.Token)
	if b.clients {
		l.load.answered.Add(1)
		l.load.took.Add(int64(time.Since(b.at)))
	}
	if !b.change && b.term == l.role.Load().Term {
		l.inflight--
		if b.clients {
			l.load.waiting.Add(-1)
		}
	}
	switch {
	case a.Err != nil:
		b.settle(errorOf(a.Err, l.role.Load()))
	case b.change:
		b.writes[0].settle(Result{ID: a.ID, Replicated: a.Replicated}, l.applying.refused(a.ID))
	case b.writes[0].ack == consensus.AckLeader && l.applying == nil: // durable here, and not applied
		for _, w := range b.writes {
			w.settle(Result{ID: a.ID, Ack: consensus.AckLeader}, nil)
		}
	default:
		outcomes := l.applying.outcomes(a.ID.Index)
		if len(outcomes) != len(b.writes) {
			l.fail(StageMachine, fmt.Errorf("entry %s of %d writes has %d outcomes", a.ID, len(b.writes), len(outcomes)))
			b.settle(&command.UnknownOutcomeError{Cause: l.cause()})
			return
		}
		for i, w := range b.writes {
			w.settle(Result{ID: a.ID, Outcome: outcomes[i], Replicated: a.Replicated}, nil)
		}
	}
	l.recycle(b)
}

// errorOf translates an error of the machine into one of this package.
func errorOf(err error, role *consensus.Role) error {
	switch {
	case errors.Is(err, consensus.ErrNotLeader):
		return &command.NotLeaderError{Term: role.Term, Leader: role.Leader}
	case errors.Is(err, consensus.ErrDropped):
		return &command.OverloadedError{Queue: QueueUncommitted, RetryAfter: retryAfter}
	case errors.Is(err, consensus.ErrConfBusy):
		return ErrChangeInProgress
	case errors.Is(err, consensus.ErrLost):
		return ErrLost
	default:
		return &command.UnknownOutcomeError{Cause: err}
	}
}

func (l *loop) newBatch() *batch {
	n := len(l.free)
	if n == 0 {
		return &batch{}
	}
	b := l.free[n-1]
	l.free = l.free[:n-1]
	return b
}

func (l *loop) recycle(b *batch) {
	if b.change {
		return
	}
	clear(b.writes)
	b.writes = b.writes[:0]
	l.free = append(l.free, b)
}
