package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/aside"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/cluster/policyitem"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// retained is the part of a later state that a restore keeps, with the salt that identifies the state's lineage.
type retained struct {
	salt     entity.Salt
	users    entity.Erasures
	policies api.BackupPolicies
}

func retainedIn(view *state.View) (r retained, err error) {
	r.salt, _, err = apply.Salt(view)
	if err != nil {
		return r, err
	}
	r.users, err = apply.Erasures(view, 0)
	if err != nil {
		return r, err
	}
	r.policies, err = policyitem.Read(view)
	return r, err
}

// OldData describes a data directory that a restore has set aside. It may have user deletions and backup policies that
// never reached the store.
type OldData struct {
	Path string `json:"path"`
	// Cluster, RestoredFrom and Salt show whether the data is related to a backup.
	Cluster      string      `json:"cluster"`
	RestoredFrom string      `json:"restored_from"`
	Salt         entity.Salt `json:"salt"`
	// RestoredAt is zero unless the cluster began with a restore.
	RestoredAt time.Time `json:"restored_at,omitzero"`
	// Erasures is an encoded entity.Erasures. It is incomplete if Failure is set.
	Erasures []byte             `json:"erasures"`
	Policies api.BackupPolicies `json:"policies,omitzero"`
	Failure  string             `json:"failure"`
}

// ReadOldData reads the old data among dirs, without changing it. It uses scratch.Dir, which it removes again.
func ReadOldData(dirs []aside.Dir, scratch state.Options) (all []OldData) {
	for _, dir := range dirs {
		if dir.SetAside.IsZero() {
			continue
		}

		old, err := readDirectory(dir.Path, scratch)
		if err != nil {
			old.Failure = err.Error()
		}
		all = append(all, old)
	}
	return all
}

// readDirectory returns as much of a data directory as it can read, even along with an error.
func readDirectory(dir string, scratch state.Options) (OldData, error) {
	old := OldData{Path: dir}
	examined, err := datadir.Examine(scratch.FS, dir)
	if err != nil {
		return old, err
	}
	if len(examined.Groups) == 0 {
		return old, errors.Join(examined.Problems...)
	}

	record, _ := datadir.BackupRecordOf(scratch.FS, dir) // Without the record, the salt decides.
	old.Cluster = examined.Member.Cluster.String()
	old.RestoredFrom = record.RestoredFrom.ClusterID
	old.RestoredAt = record.RestoredAt

	found, err := readRetained(examined.Groups[0], scratch)
	old.Salt = found.salt
	old.Erasures = found.users.Encode()
	old.Policies = found.policies
	return old, err
}

// AddOldData adds the user deletions and backup policies in a member's old data. It must follow ReadErasures, and uses
// scratch.Dir in the same way.
//
// Old data that cannot be read causes only a warning, because it may be the reason for the restore.
func (b *Backup) AddOldData(ctx context.Context, member string, all []OldData, scratch state.Options) {
	b.oldData = append(b.oldData, all...)
	for _, old := range all {
		err := b.addErasuresOf(ctx, member, old, scratch)
		if old.Failure != "" {
			err = errors.Join(errors.New(old.Failure), err)
		}
		if err != nil {
			b.warnings = append(b.warnings, fmt.Sprintf("users come back if only the old data in %s on %s has their deletion: %v", old.Path, member, err))
		}
	}
}

func (b *Backup) addErasuresOf(ctx context.Context, member string, old OldData, scratch state.Options) error {
	if len(old.Erasures) == 0 {
		return nil
	}
	users, err := entity.DecodeErasures(old.Erasures)
	if err != nil {
		return err
	}
	unknown := users.Without(b.erasures)
	if len(unknown) == 0 {
		return nil
	}

	log := scratch.Logger.With(slog.String("on", member), slog.String("path", old.Path))
	if b.isCopy(old) {
		log.Info("restore ignores the deleted users of a copy that ran beside the backed-up cluster", slog.Int("users", unknown.Users()))
		return nil
	}

	isRelated := old.Cluster == b.ClusterID || old.RestoredFrom == b.ClusterID
	if !isRelated && old.Salt != (entity.Salt{}) {
		salt, err := b.salt(ctx, scratch)
		if err != nil {
			return err
		}
		isRelated = salt == old.Salt
	}

	// Erasures.For is not enough here: it would give an unrelated cluster's tombstones to a backup that has no salt yet.
	if !isRelated {
		log.Info("restore ignores the deleted users of an unrelated cluster")
		return nil
	}

	log.Info("restore found deleted users in the old data", slog.Int("users", unknown.Users()))
	b.erasures = entity.MergeErasures(b.erasures, unknown)
	return nil
}

// isCopy reports whether old belongs to a copy, such as staging, rather than to a successor of the cluster that it was
// restored from. A copy has never used the store, and the original went on writing there after the copy was made.
func (b *Backup) isCopy(old OldData) bool {
	ranBeside := !old.RestoredAt.IsZero() && b.erasedUntil.After(old.RestoredAt)
	return ranBeside && b.storeHas(old.RestoredFrom) && !b.storeHas(old.Cluster)
}

// storeHas reports whether the store has data of a cluster.
func (b *Backup) storeHas(cluster string) bool {
	isOfCluster := func(history string) bool { return strings.HasPrefix(history, cluster) }
	return cluster != "" && (cluster == b.ClusterID || slices.ContainsFunc(b.histories, isOfCluster))
}

// salt returns the salt of the data that is restored. It has to restore the replicated state into scratch.Dir for that, once.
func (b *Backup) salt(ctx context.Context, scratch state.Options) (entity.Salt, error) {
	if b.knownSalt != nil {
		return *b.knownSalt, nil
	}

	var failures []error
	for _, base := range b.bases() {
		p := archive.Plan{Backup: base, Segments: b.segments}
		p.Range.LastIndex = b.Upto

		found, err := replay(ctx, b.from, p, scratch)
		if err == nil {
			b.knownSalt = &found.salt
			return found.salt, nil
		}
		failures = append(failures, err)
	}
	return entity.Salt{}, errors.Join(failures...)
}

// readRetained reads a stopped member's state and log, without changing either. Along with an error, it returns as much
// as it could read.
func readRetained(g datadir.GroupContents, scratch state.Options) (retained, error) {
	var flushed retained
	var applied uint64
	err := state.Inspect(scratch.FS, g.StateDir, func(view *state.View) (err error) {
		applied = view.Position().Applied.Index
		flushed, err = retainedIn(view)
		return err
	})
	if err != nil {
		return retained{}, err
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

// applyToCopy reads the state in dir as it is after entries. An entry is only a request, which may
// have been refused, so the entries are applied to a copy in scratch.Dir.
func applyToCopy(dir string, entries []*pb.Entry, scratch state.Options) (_ retained, err error) {
	if err := scratch.FS.RemoveAll(scratch.Dir); err != nil {
		return retained{}, err
	}
	defer func() { err = errors.Join(err, scratch.FS.RemoveAll(scratch.Dir)) }()

	if _, err := vfs.Clone(scratch.FS, scratch.FS, dir, scratch.Dir); err != nil {
		return retained{}, err
	}
	store, err := state.Open(scratch)
	if err != nil {
		return retained{}, err
	}
	defer closing.Into(&err, store)

	m, err := apply.New(store)
	if err != nil {
		return retained{}, err
	}
	if err := m.Apply([]*apply.Run{{Entries: entries}}); err != nil {
		return retained{}, err
	}

	view := store.NewView()
	defer closing.Into(&err, view)
	return retainedIn(view)
}
