package copies

import (
	"errors"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Shard copies apply entries that have already been accepted, and index their items immediately. They
// therefore pause before the disk fills up, and the log retains the entries that they still need.
const (
	// deletionBytes is the free space required per item deletion in a batch, because the index records the
	// removal of each term.
	deletionBytes = 2 << 20
	// indexReserves is the multiple of Options.Reserve that must be free for background indexing. Client
	// writes need the same amount.
	indexReserves = 2
)

var errNoRoom = errors.New("the disk is almost full")

// LagBytes returns the approximate size of the entries that the replica has applied but the shard copies have
// not.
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

// GiveUp deletes this member's shard copies. Any that are still assigned to it are fetched again. REQUIRES:
// the replica is closed.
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

// Awaited reports whether a peer lacks the disk space for a copy that it wants from this member. See
// snapshot.Stager.Awaited.
func (m *Manager) Awaited() bool {
	return slices.ContainsFunc(m.all(), func(h *held) bool { return h.alive() && h.stager.Awaited() })
}

// Covered reports whether every shard has a copy, on a member in sound, that can catch up from a log starting
// at first. Stale reports of deleted copies do not count, because such copies are either too far behind or no
// longer in the placement.
func (m *Manager) Covered(sound map[ident.MemberID]bool, first uint64) bool {
	p := m.Placement()
	for i := range p.Shards {
		if !slices.ContainsFunc(m.Holders(p, i+1), func(h Holder) bool { return sound[h.Member] && !h.Late && h.Applied+1 >= first }) {
			return false
		}
	}
	return true
}

// free returns the free disk space in bytes, or math.MaxUint64 if the file system does not report it.
func (o *Options) free() uint64 {
	disk, err := o.FS.GetDiskUsage(o.FS.PathDir(o.Dir))
	if err != nil || disk.TotalBytes == 0 {
		return math.MaxUint64
	}
	return disk.AvailBytes
}

// below reports whether the free disk space is less than reserves times Options.Reserve.
func (o *Options) below(reserves uint64) bool { return o.free() < reserves*o.Reserve() }
