package outbox

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// This file moves the operations of a member that is leaving, or has left, to another member.

// maxSpans bounds the size of a Status. An outbox only gets a new chain with each restart and from each member that
// it exchanges with.
const maxSpans = 32

// ErrSealed is returned by Take while the outbox is sealed.
var ErrSealed = api.NewError(api.CodeNotReady, "this member is leaving the cluster; send the write to another one")

// Seal makes Take refuse operations for the duration d, or ends that if d is 0. When Seal returns, every operation
// that was accepted is stored, so that a Snapshot is complete.
func (b *Box) Seal(d time.Duration) {
	b.mu.Lock()
	b.mu.sealed = time.Now().Add(d)
	b.mu.Unlock()

	b.io.Lock()
	defer b.io.Unlock()
	b.takeQueue()
}

// Span summarizes the operations that an outbox holds of one chain.
type Span struct {
	Origin ident.Incarnation
	Last   uint64 // the highest place
	Ops    int
}

// DeliveredOf returns how many of the operations in spans this member's state is known to contain. The spans may come from
// another member's outbox.
func (b *Box) DeliveredOf(spans []Span) (delivered int) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	for _, s := range spans {
		later := s.Last - min(s.Last, b.mu.delivered[s.Origin].Seq)
		if s.Ops > 0 && later < uint64(s.Ops) {
			delivered += s.Ops - int(later)
		}
	}
	return delivered
}

// Deliverable is Snapshot without the forked chains.
func (b *Box) Deliverable() []command.Outbox {
	forked := b.Status().Forked
	return slices.DeleteFunc(b.Snapshot(), func(run command.Outbox) bool { return slices.Contains(forked, run.Origin) })
}

// HandedOver drops the chains that another member has delivered. That member has merged sent, and afterwards still held
// remaining. An outbox only drops the operations that its member's state contains, so the other chains are in the log.
func (b *Box) HandedOver(sent, remaining []command.Outbox) {
	for _, c := range gather(sent) {
		if slices.ContainsFunc(remaining, func(run command.Outbox) bool { return run.Origin == c.origin }) {
			continue
		}

		last := c.ops[len(c.ops)-1]
		b.Delivered(c.origin, entity.Delivered{Seq: last.seq, Hash: last.hash, Owner: c.owner})
	}
}
