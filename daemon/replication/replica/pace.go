package replica

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Every entry costs each member a sync and several messages, regardless of its size. While one entry waits to
// commit, new writes are therefore batched into the next (group commit).
const (
	// Writes are batched for gatherEach per write in the in-flight entry, up to gatherLongest. Within one
	// region, a large entry commits sooner than that. Over a slower link, entries are pipelined at this
	// interval, and a write to an idle cluster takes one round trip.
	gatherEach    = time.Millisecond
	gatherLongest = 16 * time.Millisecond
	// gatherBytes is the queue size beyond which further batching saves nothing.
	gatherBytes = 128 << 10
)

// rideLongest is how long a commit notification waits to piggyback on the next entry. It only waits if the
// previous entry followed a commit that quickly. This halves the number of messages for a busy client.
const rideLongest = 2 * time.Millisecond

// pacer batches a real-time loop's entries and messages. A nil pacer delays nothing.
type pacer struct {
	until  time.Time   // deadline for batching writes behind the newest entry
	timer  *time.Timer // wakes the loop then
	armed  bool        // the timer is set for the newest batch
	unsent []*pb.Message

	announced time.Time   // when unsent last came to hold only commit notifications
	waiting   bool        // whether it still holds them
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

// holds reports whether a queue of queued bytes should wait for more writes. uncommitted is whether the log
// has uncommitted entries.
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

// noteProposal records that a batch with the given number of writes is being proposed.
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

// send sends msgs, or buffers them until the end of the loop iteration.
func (l *loop) send(msgs []*pb.Message) {
	if l.pacer == nil {
		l.opts.Net.Send(l.opts.Group, msgs)
		return
	}
	for _, m := range msgs {
		l.pacer.unsent = appendMessage(l.pacer.unsent, m)
	}
}

// flushMessages sends the buffered messages, unless the replica has failed in the meantime.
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

// announces reports whether m is only a commit notification: an append message with no entries.
func announces(m *pb.Message) bool { return m.GetType() == pb.MsgApp && len(m.GetEntries()) == 0 }

// appendMessage appends m to unsent. It drops the last message to the same peer if that is only a commit
// notification which m supersedes. Raft sends one after every commit, and the peer would respond to each.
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
