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
		h.stager.Pinned(snapshot.Following{}) // removes what no member has fetched for long
	}
}

// flushDue reports whether the copies have applied so much that they must flush before they go on.
func (m *Manager) flushDue() bool {
	limit := m.opts.Reserve() / flushShare
	return limit > 0 && m.unflushed.Load() > limit
}

// below reports whether the disk has less than so many times Options.Reserve free.
func (o *Options) below(reserves uint64) bool {
	disk, err := o.FS.GetDiskUsage(o.FS.PathDir(o.Dir))
	return err == nil && disk.TotalBytes > 0 && disk.AvailBytes < reserves*o.Reserve()
}
