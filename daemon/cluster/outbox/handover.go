package outbox

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// This file lets the leader take over the outbox of a member that is leaving.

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
