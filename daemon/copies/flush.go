package copies

import (
	"time"

	"github.com/tidaldb/tidal/daemon/snapshot"
)

// The reserve of a disk is sized for one store. The copies together must therefore not hold more unflushed data than it can take,
// nor compact all at once when the disk is nearly full.
const (
	// flushShare is the part of Options.Reserve that the copies may apply between two flushes.
	flushShare = 4
	// tightReserves is how many times Options.Reserve must be free for copies to compact at the same time.
	tightReserves = 8
	// fullReserves is how many times Options.Reserve must be free for the disk to be certainly not full.
	fullReserves = 3
	// compactionTurn is how long the flush of the next copy waits for the compactions of one.
	compactionTurn = 2 * time.Second
)

// Flush makes durable what the copies have applied.
func (m *Manager) Flush() {
	m.flushing.Lock()
	defer m.flushing.Unlock()
	m.unflushed.Store(0)
	for _, h := range m.all() {
		if err := h.failed.Load(); err != nil {
			if !useless(*err) {
				m.failures.Store(true)
			}
			continue
		}
		if h.store.FlushedIndex() < h.applied() {
			_, _ = h.store.Flush() // an error fails the store, see open
			if m.opts.below(tightReserves) {
				h.store.AwaitCompactions(compactionTurn)
			}
			h.bytes.Store(m.opts.size(h.number))
		}
		h.stager.Pinned(snapshot.Following{Full: m.opts.below(fullReserves)}) // removes what no member has fetched for long
	}
}

// flushDue reports whether the copies have applied so much that they must flush before they go on.
func (m *Manager) flushDue() bool {
	limit := m.opts.Reserve() / flushShare
	var inMemory uint64 // with the terms of items, which the entries do not have
	for _, h := range m.all() {
		if h.alive() {
			inMemory += h.store.UnflushedBytes()
		}
	}
	return limit > 0 && (m.unflushed.Load() > limit || inMemory > limit && m.opts.below(tightReserves))
}
