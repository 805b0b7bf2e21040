package copies

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// backupPatience is how long a backup waits until a copy has applied what it needs.
const backupPatience = time.Minute

// Backups offers the copies of a member, and the log that they follow, to backups.
type Backups struct{ Of *Manager }

// Stage makes a snapshot of the copy of a shard, once that reflects index least. Errors: *NoCopyError, those of a wait that
// took too long, and those of snapshot.Stager.LendErased.
func (b Backups) Stage(ctx context.Context, number int, least uint64) (*snapshot.Lease, error) {
	ctx, cancel := context.WithTimeout(ctx, backupPatience)
	defer cancel()
	h, err := b.Of.at(ctx, number, least)
	if err != nil {
		return nil, err
	}
	return h.stager.LendErased(least)
}

// Staged returns a snapshot that Stage has made. Errors: snapshot.ErrGone, snapshot.ErrBusy.
func (b Backups) Staged(id snapshot.ID) (*snapshot.Lease, error) {
	for _, h := range b.Of.all() {
		if !h.alive() {
			continue
		}
		if lease, err := h.stager.Staged(id); err == nil || errors.Is(err, snapshot.ErrBusy) {
			return lease, err
		}
	}
	return nil, snapshot.ErrGone
}

// Replica returns the replica whose log the copies follow.
func (b Backups) Replica() (Replica, error) { return b.Of.opts.Replica() }

// SnapshotFailure returns the snapshot.Stager.Failure of the first copy that has one; nil: none has.
func (m *Manager) SnapshotFailure() error {
	for _, h := range m.all() {
		if !h.alive() {
			continue
		}
		if err := h.stager.Failure(); err != nil {
			return err
		}
	}
	return nil
}
