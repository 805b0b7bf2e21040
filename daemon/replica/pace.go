package replica

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// An entry costs every member a sync and several messages, whatever its size. So while one entry waits for its commit, the writes for
// the next one gather.
const (
	// They gather for gatherEach for each write in that entry, and at most for gatherLongest. Members in one region commit a large
	// entry sooner. Over a slower link, entries are pipelined at this distance, and a write at a quiet cluster takes one round trip.
	gatherEach    = time.Millisecond
	gatherLongest = 16 * time.Millisecond
	// gatherBytes is the size of the queue from which on waiting saves nothing.
	gatherBytes = 128 << 10
)

// rideLongest is how long the announcement of a commit waits for the next entry, which makes the same announcement. It waits only
// if the last entry has followed a commit that fast, and so saves half of the messages of a busy client.
const rideLongest = 2 * time.Millisecond

// pacer lets a loop that runs in real time make fewer entries and messages. A nil pacer delays nothing.
type pacer struct {
	until  time.Time   // up to when writes gather behind the newest batch
	timer  *time.Timer // wakes the loop then
	armed  bool        // the timer is set for the newest batch
	unsent []*pb.Message

	announced time.Time   // when unsent last began to have only announcements
	waiting   bool        // it still has them
	busy      bool        // the newest batch came within rideLongest of that time
	ride      *time.Timer // wakes the loop when they have waited long enough
	riding    time.Time   // when that timer fires
}

func newPacer() *pacer {
	p := &pacer{timer: time.NewTimer(time.Hour), ride: time.NewTimer(time.Hour)}
	p.stop()
	return p
}

func (p *pacer) stop() {
	p.timer.Stop()
	p.ride.Stop()
}

// holds reports whether the queued bytes wait for more. uncommitted: the log has entries that are not committed.
func (p *pacer) holds(uncommitted bool, queued int64) bool {
	if p == nil || !uncommitted || queued >= gatherBytes {
		return false
	}
	left := time.Until(p.until)
	if left > 0 && queued > 0 && !p.armed {
		p.timer.Reset(left)
		p.armed = true
	}
	return left > 0
}

// noteProposal records that a batch of so many writes is proposed now.
func (p *pacer) noteProposal(writes int) {
	if p == nil {
		return
	}
	now := time.Now()
	p.busy = now.Sub(p.announced) < rideLongest
	p.until = now.Add(min(time.Duration(writes)*gatherEach, gatherLongest))
	if p.armed {
		p.timer.Stop()
		p.armed = false
	}
}

// send sends messages, or keeps them until the end of the turn.
func (l *loop) send(msgs []*pb.Message) {
	if l.pacer == nil {
		l.opts.Net.Send(l.opts.Group, msgs)
		return
	}
	for _, m := range msgs {
		l.pacer.unsent = appendMessage(l.pacer.unsent, m)
	}
}

// flushMessages sends the messages of a turn, unless the replica has failed meanwhile.
func (l *loop) flushMessages() {
	if l.pacer == nil || len(l.pacer.unsent) == 0 || l.pacer.rides(time.Now()) {
		return
	}
	if l.failed.Load() == nil {
		l.opts.Net.Send(l.opts.Group, l.pacer.unsent)
	}
	clear(l.pacer.unsent)
	l.pacer.unsent, l.pacer.waiting = l.pacer.unsent[:0], false
}

// rides reports whether the unsent messages wait for the next entry, and sets the timer if so.
func (p *pacer) rides(now time.Time) bool {
	if slices.ContainsFunc(p.unsent, func(m *pb.Message) bool { return !announces(m) }) {
		return false
	}
	if !p.waiting {
		p.announced, p.waiting = now, true
	}
	end := p.announced.Add(rideLongest)
	if !p.busy || !now.Before(end) {
		return false
	}
	if !now.Before(p.riding) { // A timer that fires earlier is left alone, because setting it costs a wake-up.
		p.ride.Reset(end.Sub(now))
		p.riding = end
	}
	return true
}

// announces reports whether m has no other news than a commit.
func announces(m *pb.Message) bool { return m.GetType() == pb.MsgApp && len(m.GetEntries()) == 0 }

// appendMessage appends m to unsent messages. It drops the last one to the same peer if that only announces a commit, and m says the
// same and more. Raft sends such a message after each commit, and the peer would answer it.
func appendMessage(unsent []*pb.Message, m *pb.Message) []*pb.Message {
	for i, last := range slices.Backward(unsent) {
		if last.GetTo() != m.GetTo() {
			continue
		}
		if announces(last) && m.GetType() == pb.MsgApp &&
			last.GetTerm() == m.GetTerm() && last.GetIndex() == m.GetIndex() && last.GetCommit() <= m.GetCommit() {
			unsent = slices.Delete(unsent, i, i+1)
		}
		break
	}
	return append(unsent, m)
}
