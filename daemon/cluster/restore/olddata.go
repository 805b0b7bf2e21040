package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/aside"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// tombstones are the user deletions in a state, with the salt that identifies the state's lineage.
type tombstones struct {
	salt  entity.Salt
	users entity.Erasures
}

func tombstonesIn(view *state.View) (t tombstones, err error) {
	t.salt, _, err = apply.Salt(view)
	if err != nil {
		return t, err
	}
	t.users, err = apply.Erasures(view, 0)
	return t, err
}

// AddOldErasures adds the user deletions in the old data that was set aside on this host, which may have some that never
// reached the store. It must follow ReadErasures, and uses scratch.Dir in the same way.
//
// Old data that cannot be read causes only a warning, because it may be the reason for the restore.
func (b *Backup) AddOldErasures(ctx context.Context, dirs []aside.Dir, scratch state.Options) {
	for _, dir := range dirs {
		if dir.SetAside.IsZero() {
			continue
		}
		if err := b.addErasuresOf(ctx, dir.Path, scratch); err != nil {
			b.warnings = append(b.warnings, fmt.Sprintf("users come back if only the old data in %s has their deletion: %v", dir.Path, err))
		}
	}
}

// addErasuresOf adds as many of the deletions in a data directory as it can read, even if it returns an error.
func (b *Backup) addErasuresOf(ctx context.Context, dir string, scratch state.Options) error {
	old, err := datadir.Examine(scratch.FS, dir)
	if err != nil {
		return err
	}
	if len(old.Groups) == 0 {
		return errors.Join(old.Problems...)
	}

	found, readErr := readOldData(old.Groups[0], scratch)
	unknown := found.users.Without(b.erasures.get())
	if len(unknown) == 0 {
		return readErr
	}

	// Without the record, the salt decides.
	record, _ := datadir.BackupRecordOf(scratch.FS, dir)
	isRelated := old.Member.Cluster.String() == b.ClusterID || record.RestoredFrom.ClusterID == b.ClusterID
	if !isRelated && found.salt != (entity.Salt{}) {
		salt, err := b.salt(ctx, scratch)
		if err != nil {
			return errors.Join(readErr, err)
		}
		isRelated = salt == found.salt
	}

	// Erasures.For is not enough here: it would give an unrelated cluster's tombstones to a backup that has no salt yet.
	if !isRelated {
		scratch.Logger.Info("restore ignores the deleted users of an unrelated cluster", slog.String("path", dir))
		return readErr
	}

	scratch.Logger.Info("restore found deleted users in the old data", slog.String("path", dir), slog.Int("users", unknown.Users()))
	b.erasures.set(entity.MergeErasures(b.erasures.get(), unknown))
	return readErr
}

// salt returns the salt of the data that is restored. It has to restore the replicated state into scratch.Dir for that.
func (b *Backup) salt(ctx context.Context, scratch state.Options) (entity.Salt, error) {
	var failures []error
	for _, base := range b.bases() {
		p := archive.Plan{Backup: base, Segments: b.segments}
		p.Range.LastIndex = b.Upto

		found, err := replay(ctx, b.from, p, scratch)
		if err == nil {
			return found.salt, nil
		}
		failures = append(failures, err)
	}
	return entity.Salt{}, errors.Join(failures...)
}

// readOldData returns the tombstones in a stopped member's state and log, without changing either. Along with an error,
// it returns those that it could read.
func readOldData(g datadir.GroupContents, scratch state.Options) (tombstones, error) {
	var flushed tombstones
	var applied uint64
	err := state.Inspect(scratch.FS, g.StateDir, func(view *state.View) (err error) {
		applied = view.Position().Applied.Index
		flushed, err = tombstonesIn(view)
		return err
	})
	if err != nil {
		return tombstones{}, err
	}

	entries, logErr := entriesAfter(scratch.FS, g, applied)
	if len(entries) == 0 {
		return flushed, logErr
	}

	all, err := applyToCopy(g.StateDir, entries, scratch)
	if err != nil {
		return flushed, errors.Join(logErr, err)
	}
	return all, logErr
}

// entriesAfter returns the entries of a stopped member's log that follow the index applied, up to any corruption.
//
// It does not stop at the commit index, which is not synced, and so can be below a deletion that was acknowledged.
func entriesAfter(fs vfs.FS, g datadir.GroupContents, applied uint64) (entries []*pb.Entry, _ error) {
	_, err := wal.Scan(fs, g.LogDir, g.Group, func(frame wal.FrameInfo) error {
		for _, e := range frame.Entries {
			if e.ID.Index <= applied {
				entries = nil // The entry overwrites all later ones.
				continue
			}

			position := e.ID.Index - applied - 1
			if position > uint64(len(entries)) {
				return fmt.Errorf("the log lacks the entries before index %d", e.ID.Index)
			}
			entry := &pb.Entry{Term: new(e.ID.Term), Index: new(e.ID.Index), Type: new(e.Type), Data: slices.Clone(e.Data)}
			entries = append(entries[:position], entry)
		}
		return nil
	})
	return entries, err
}

// applyToCopy returns the tombstones that the state in dir has after entries. An entry is only a request, which may
// have been refused, so the entries are applied to a copy in scratch.Dir.
func applyToCopy(dir string, entries []*pb.Entry, scratch state.Options) (_ tombstones, err error) {
	if err := scratch.FS.RemoveAll(scratch.Dir); err != nil {
		return tombstones{}, err
	}
	defer func() { err = errors.Join(err, scratch.FS.RemoveAll(scratch.Dir)) }()

	if _, err := vfs.Clone(scratch.FS, scratch.FS, dir, scratch.Dir); err != nil {
		return tombstones{}, err
	}
	store, err := state.Open(scratch)
	if err != nil {
		return tombstones{}, err
	}
	defer closing.Into(&err, store)

	m, err := apply.New(store)
	if err != nil {
		return tombstones{}, err
	}
	if err := m.Apply([]*apply.Run{{Entries: entries}}); err != nil {
		return tombstones{}, err
	}

	view := store.NewView()
	defer closing.Into(&err, view)
	return tombstonesIn(view)
}
