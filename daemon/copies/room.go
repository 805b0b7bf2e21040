package copies

import (
	"errors"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/ident"
)

// Copies apply entries after these were accepted, and index their items at once. So they stop before the disk overflows; the log keeps
// what they need meanwhile.
const (
	// deletionBytes is the free space for each deletion of an item in a batch: the index notes the removal of each of its terms.
	deletionBytes = 2 << 20
	// indexReserves is how many times Options.Reserve must be free for indexing that no entry waits for. Clients need as much to write.
	indexReserves = 2
)

var errNoRoom = errors.New("the disk is almost full")

// LagBytes returns about the size of the entries that the replica has applied and the copies have not.
func (m *Manager) LagBytes() uint64 {
	if !slices.ContainsFunc(m.all(), (*held).alive) {
		return 0
	}
	r, err := m.opts.Replica()
	if err != nil {
		return 0
	}
	applied := r.AppliedBytes()
	return applied - min(applied, m.stored.Load())
}

// Bytes returns the size of the copies on this member.
func (m *Manager) Bytes() (bytes uint64) {
	for _, h := range m.all() {
		bytes += uint64(m.opts.size(h.number))
	}
	return bytes
}

// GiveUp deletes the copies on this member. Those that the placement names are fetched again. REQUIRES: the replica is closed.
func (m *Manager) GiveUp() (err error) {
	m.turn.Lock()
	defer m.turn.Unlock()
	all := m.all()
	m.keep(nil)
	for _, h := range all {
		err = errors.Join(err, h.close(), m.attempt(h.number, func() error { return m.opts.discard(h.number) }))
	}
	return err
}

// Awaited reports whether another member has no room for a copy that it wants from this one, see snapshot.Stager.Awaited.
func (m *Manager) Awaited() bool {
	return slices.ContainsFunc(m.all(), func(h *held) bool { return h.alive() && h.stager.Awaited() })
}

// Covered reports whether each shard has a copy on a sound member that can continue with a log that begins at first. Copies that
// were given up could not, or the placement no longer names them, so their last reports do not count.
func (m *Manager) Covered(sound map[ident.MemberID]bool, first uint64) bool {
	p := m.Placement()
	for i := range p.Shards {
		if !slices.ContainsFunc(m.Holders(p, i+1), func(h Holder) bool { return sound[h.Member] && !h.Late && h.Applied+1 >= first }) {
			return false
		}
	}
	return true
}

// free returns the free space of the disk in bytes; math.MaxUint64 if the file system does not say.
func (o *Options) free() uint64 {
	disk, err := o.FS.GetDiskUsage(o.FS.PathDir(o.Dir))
	if err != nil || disk.TotalBytes == 0 {
		return math.MaxUint64
	}
	return disk.AvailBytes
}

// below reports whether the disk has less than so many times Options.Reserve free.
func (o *Options) below(reserves uint64) bool { return o.free() < reserves*o.Reserve() }
