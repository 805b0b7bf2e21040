package copies

import (
	"time"

	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// The disk's reserved space is sized for one store. The shard copies must therefore keep their combined
// unflushed data within it, and must not all compact at once when the disk is nearly full.
const (
	// flushShare limits what the copies apply between flushes to Options.Reserve divided by this value.
	flushShare = 4
	// tightReserves is how many times Options.Reserve must be free for copies to compact at the same time.
	tightReserves = 8
	// fullReserves is the multiple of Options.Reserve above which the disk is certainly not full.
	fullReserves = 3
	// compactionTurn is how long a copy's flush waits for the previous copy's compactions.
	compactionTurn = 2 * time.Second
)

// restEvery is how often the copies are checked for having become idle.
const restEvery = 30 * time.Second

// rest releases the row caches of the copies that have had no writes since the last call.
func (m *Manager) rest() {
	for _, h := range m.all() {
		if h.alive() {
			h.copy.Rest()
		}
	}
}

// Flush makes everything that the copies have applied durable.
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
		h.stager.Pinned(snapshot.Following{Full: m.opts.below(fullReserves)}) // removes snapshots that have not been fetched for a long time
	}
}

// flushDue reports whether the copies must flush before they apply more.
func (m *Manager) flushDue() bool {
	limit := m.opts.Reserve() / flushShare
	var inMemory uint64 // includes index terms, which the log entries do not contain
	for _, h := range m.all() {
		if h.alive() {
			inMemory += h.store.UnflushedBytes()
		}
	}
	return limit > 0 && (m.unflushed.Load() > limit || inMemory > limit && m.opts.below(tightReserves))
}
