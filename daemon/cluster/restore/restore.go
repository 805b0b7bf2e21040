// Package restore makes the first data of a new cluster from a backup, and from the log that continues it.
//
// One voter restores the backup, with all shards, and creates a cluster that has an id and members of its own. What the
// backup says of its former cluster is left out. The other voters fetch the result; see package bootstrap.
package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// Gap is how far the indexes of the new cluster are above those of the backup, so that no cache takes older data for
// newer.
const Gap = 1_000_000_000

// Backup is the data that a cluster begins with: a full backup, and the log that continues it up to an index.
type Backup struct {
	backup.Backup
	// Upto is the last index of the former cluster that is restored. It is at least that of the full backup.
	Upto uint64

	from     backup.Store
	target   archive.Target
	segments []archive.Segment // of the store; none if the target is a full backup
	others   []backup.Backup   // from which the log leads to Upto too, the newest first
	warnings []string

	erasures    entity.Erasures // the user deletions that Create repeats
	erasedUntil time.Time       // the store knows of deletions up to this time
	histories   []string        // the histories that have data in the store
	knownSalt   *entity.Salt    // nil until salt has found it

	storedPolicies backup.Policies
	oldData        []OldData // of all voters
}

// Point returns the last log entry that the restore includes.
func (b *Backup) Point() api.RestorePoint {
	return api.RestorePoint{ClusterID: b.ClusterID, History: b.History, Index: b.Upto}
}

// TooNewError means that the data in a backup needs a newer tidald than a voter runs.
type TooNewError struct {
	Member string // empty for the member that restores
	Detail string
}

func (e *TooNewError) Error() string {
	return fmt.Sprintf("the backup needs a newer tidald than %s runs (%s): upgrade tidald on all voters, or restore an earlier backup",
		cmp.Or(e.Member, "this member"), e.Detail)
}

// Create makes a state from the backup in o.Dir, with the members of g, and a copy of each shard N in shardsDir/N. It returns the
// position of all of them, which are durable then. After an error the caller must remove the contents of both directories.
//
// If the target is in the log and the full backup is of no use, Create tries the earlier ones that the log continues.
func (b *Backup) Create(ctx context.Context, o state.Options, g membership.Genesis, shardsDir string) (at state.Position, err error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	var failures []error
	for bases := b.bases(); ; bases = bases[1:] {
		a := attempt{Backup: bases[0], of: b, earlier: bases[1:], log: &archive.LogReader{From: b.from, Base: bases[0], Segments: b.segments}}
		o.Logger.Info("restore is copying a full backup", "backup", a.Short(), "index", a.Index, "bytes", a.Bytes)
		at, err = a.createUndoingResets(ctx, o, g, shardsDir)
		if err == nil {
			o.Logger.Info("restored", "backup", a.Short(), "index", b.Upto, "last_write", timeOf(at.Stamp), "first_index", at.Applied.Index)
			return at, nil
		}
		if unknown, ok := errors.AsType[*command.UnknownKindError](err); ok {
			return at, &TooNewError{Detail: fmt.Sprintf("unknown %s %d", unknown.What, unknown.Number)}
		}
		failures = append(failures, fmt.Errorf("restore backup %s: %w", a.Short(), err))
		if len(a.earlier) == 0 || !ofBase(err) {
			return at, errors.Join(failures...)
		}
		o.Logger.Warn("restore is trying an earlier full backup", "backup", a.Short(), "error", err)
		if err := o.FS.RemoveAll(o.Dir); err != nil {
			return at, errors.Join(append(failures, err)...)
		}
	}
}

// ofBase reports whether err is a fault of one full backup, which another one may not have.
func ofBase(err error) bool {
	_, log := errors.AsType[*archive.UnreadableError](err) // an earlier backup needs the same entries
	_, damaged := errors.AsType[*backup.DamagedError](err)
	_, differs := errors.AsType[*apply.MismatchError](err)
	_, lacks := errors.AsType[*lacksShardError](err)
	return !log && (damaged || differs || lacks)
}

// attempt is a restore from one full backup.
type attempt struct {
	backup.Backup
	of      *Backup
	earlier []backup.Backup // which are tried if this one fails
	log     *archive.LogReader
	// undone has the numbers of the shards whose resets keep all writes in this attempt; see undoResets.
	undone []int
}

// stateFiles returns the files of the replicated state.
func (b attempt) stateFiles() []api.SnapshotFile {
	if files := b.Part(backup.PartState); len(files) > 0 {
		return files
	}
	return b.Files
}

func (b attempt) create(ctx context.Context, o state.Options, g membership.Genesis, shardsDir string) (at state.Position, err error) {
	store, err := b.open(ctx, o, b.stateFiles())
	if err != nil {
		return at, err
	}
	defer closing.Into(&err, store)
	if err := checkCapabilities(store, g); err != nil { // before a long replay
		return at, err
	}
	saved, err := b.advance(ctx, store, o.Logger)
	if err != nil {
		return at, err
	}
	if err := checkCapabilities(store, g); err != nil {
		return at, err
	}
	erase, err := b.of.erase(store, o.Logger)
	if err != nil {
		return at, err
	}
	was := store.Position()
	at = state.Position{Applied: ident.EntryID{Term: 1, Index: was.Applied.Index + Gap}, Stamp: was.Stamp, Conf: g.ConfState()}
	atTarget := store.NewView()
	defer closing.Into(&err, atTarget)
	p, err := placeEverywhere(atTarget, g)
	if err != nil {
		return at, err
	}
	if err := (shards{from: b, replicated: atTarget, saved: saved, placement: p, erase: erase, at: at}).create(ctx, o, shardsDir); err != nil {
		return at, err
	}
	if err := b.of.keepPolicies(store, o.Logger); err != nil {
		return at, err
	}
	view := store.NewView()
	defer closing.Into(&err, view)
	batch := store.NewBatch()
	defer closing.Into(&err, batch)
	if at.Digest, err = replaceCluster(view, batch, g.Roster(), p); err != nil {
		return at, err
	}
	if err := apply.AddLostIndexes(view, batch, entity.IndexRange{After: was.Applied.Index, Before: at.Applied.Index}); err != nil {
		return at, err
	}
	if err := batch.Commit(at); err != nil {
		return at, err
	}
	_, err = store.Flush()
	return at, err
}

// checkCapabilities returns a *TooNewError unless this binary and all members of g can serve the state in store.
func checkCapabilities(store *state.Store, g membership.Genesis) error {
	view := store.NewView()
	used, err := apply.Features(view)
	if err := errors.Join(err, view.Close()); err != nil {
		return err
	}

	if missing := used &^ ident.Supported; missing != 0 {
		return &TooNewError{Detail: "it lacks the capabilities " + missing.String()}
	}
	for _, m := range g.Members[1:] {
		if missing := used &^ m.Capabilities; missing != 0 {
			return &TooNewError{Member: m.Name, Detail: "it lacks the capabilities " + missing.String()}
		}
	}
	return nil
}

// advance brings the replicated state to the target. It returns the placement that the state had before.
func (b attempt) advance(ctx context.Context, store *state.Store, log *slog.Logger) (saved shard.Placement, err error) {
	at := store.Position().Applied.Index
	if len(b.Part(backup.PartState)) > 0 {
		files := b.Part(backup.PartLog)
		if len(files) != 1 {
			return saved, fmt.Errorf("it has %d files of the log, expected 1", len(files))
		}
		if own, ok := archive.ParseEntries(files[0].Name); !ok || at < own.After || at > own.Last || own.Last != b.Index {
			return saved, fmt.Errorf("its log, %s, does not lead from index %d to %d", files[0].Name, at, b.Index)
		}
	}
	view := store.NewView()
	saved, err = apply.Placement(view)
	if err := errors.Join(err, view.Close()); err != nil || at >= b.of.Upto {
		return saved, err
	}
	// The machine has no LogFirst, so the state keeps the void records of all these entries for the shards.
	m, err := apply.New(store)
	if err != nil {
		return saved, err
	}
	log.Info("restore is applying the log", "to", "state", "index", at, "entries_left", b.of.Upto-at)
	return saved, b.log.Read(ctx, at, b.of.Upto, withProgress(log, "state", b.of.Upto, func(entries []*pb.Entry) error {
		if err := undoResets(entries, b.undone, saved); err != nil {
			return err
		}
		return m.Apply([]*apply.Run{{Entries: entries}})
	}))
}

// open makes a store of files in o.Dir, and opens it.
func (b attempt) open(ctx context.Context, o state.Options, files []api.SnapshotFile) (*state.Store, error) {
	if err := durable.MkdirAll(o.FS, o.Dir, 0o700); err != nil {
		return nil, err
	}
	if err := b.copy(ctx, o, files); err != nil {
		return nil, err
	}
	return state.Open(o)
}

// replaceCluster replaces, in batch, the roster and the placement of the former cluster by those of the new one, and removes what
// outboxes of the former members delivered. It returns the digest of the state after that, so that no member has to read all
// data for it.
func replaceCluster(view *state.View, batch *state.Batch, r membership.Roster, p shard.Placement) (d state.Digest, err error) {
	d = view.Position().Digest
	d.Sums = slices.Clone(d.Sums)
	var summer state.Summer
	change := func(key, value []byte, by func(state.Sum, state.Sum) state.Sum) {
		if i, primary := entity.SumOf(key); primary && i < len(d.Sums) {
			d.Sums[i] = by(d.Sums[i], summer.Pair(key, value))
		}
	}
	replace := func(key, value []byte) error {
		former, ok, err := view.Get(key)
		if ok {
			change(key, former, state.Sum.Minus)
		}
		change(key, value, state.Sum.Plus)
		batch.Set(key, value)
		return err
	}
	if err = replace(entity.RosterKey(), r.Encode()); err == nil && p.Version > 0 {
		err = replace(entity.PlacementKey(), p.Encode())
	}
	if err != nil {
		return d, err
	}

	delivered := entity.ForgottenKey()
	end := []byte{delivered[0] + 1}
	it := view.Iter(delivered, end)
	for ok := it.First(); ok; ok = it.Next() {
		change(it.Key(), it.Value(), state.Sum.Minus)
	}
	batch.DeleteRange(delivered, end)
	return d, it.Close()
}

// copy copies files of b to o.Dir. While the disk writes them, it compares the data with their digest: the blocks of
// the tables were verified when the backup was saved, and the checksums of the files show that they are the same.
func (b attempt) copy(ctx context.Context, o state.Options, all []api.SnapshotFile) error {
	var syncs errgroup.Group
	atOnce := len(all)
	if o.Foreground { // file operations have a fixed order
		atOnce = 1
	}
	put := func(_ context.Context, f api.SnapshotFile, r io.Reader) error {
		w, err := o.FS.Create(o.FS.PathJoin(o.Dir, f.Name), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		if _, err := io.Copy(w, r); err != nil {
			return errors.Join(err, w.Close())
		}
		sync := func() error { return errors.Join(w.Sync(), w.Close()) }
		if o.Foreground {
			return sync()
		}
		syncs.Go(sync)
		return nil
	}
	var err error
	for files := range slices.Chunk(all, atOnce) {
		if err = backup.Transfer(ctx, backup.Stored(b.of.from), files, put); err != nil {
			break
		}
	}
	if err == nil {
		err = state.Inspect(o.FS, o.Dir, func(v *state.View) error { return apply.Scrub(v, nil) })
	}
	if err := errors.Join(err, syncs.Wait()); err != nil {
		return err
	}
	return durable.SyncDir(o.FS, o.Dir)
}
