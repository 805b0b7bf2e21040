package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/daemon/api"
)

// checks is the number of existing files that are verified concurrently before reuse.
const checks = 4

// Save is Saver.Save for a caller that needs only the backup.
func Save(ctx context.Context, to Store, s api.Snapshot, from Source, now time.Time, progress func(Progress)) (Backup, error) {
	saved, err := (&Saver{To: to, Progress: progress}).Save(ctx, s, from, now)
	return saved.Backup, err
}

// Saver saves backups in a store, one at a time.
type Saver struct {
	To Store
	// Progress, unless it is nil, is called for each file that was copied or checked, by one goroutine at a time.
	Progress func(Progress)
	// Waiting, unless it is nil, is called with the name of a prune's lock before Save waits for it.
	Waiting func(lock string)
	// Supersedes is stored as Backup.Supersedes. See Catalog.Takeover.
	Supersedes time.Time

	mu   sync.Mutex
	done Progress
	// copiedFiles and copiedBytes count what all calls of Save have put into the store.
	copiedFiles int
	copiedBytes int64
	// unusable holds the checksums of stored files that failed verification and have not been replaced yet.
	// The value is true for corruption and false for a store error. If the snapshot expires during
	// verification, the next call copies these files first.
	unusable map[string]bool
}

// Saved is a backup, and what it took to save it.
type Saved struct {
	Backup
	// CheckedBytes is the size of the files that were already in the store and passed verification.
	CheckedBytes int64
	// Repaired lists the corrupt files in the store that were replaced from the source.
	Repaired []string
}

// Save stores snapshot s as a backup. On success, every file's checksum has been verified: new files during
// upload, and existing files by reading them back. Intact files are not transferred again, so after an error
// another call resumes where this one stopped. Save waits for any running prune.
func (v *Saver) Save(ctx context.Context, s api.Snapshot, from Source, now time.Time) (Saved, error) {
	if err := check(s); err != nil {
		return Saved{}, err
	}
	var files []api.SnapshotFile
	var names []string
	var sums []byte
	v.done = Progress{Bytes: s.Bytes, Total: s.Bytes}
	seen := map[string]bool{} // A snapshot may have two files of the same content.
	for _, f := range s.Files {
		if f.Bytes > 0 && !seen[f.Sum] {
			seen[f.Sum] = true
			files, names, sums = append(files, f), append(names, ObjectName(f.Sum)), append(sums, f.Sum+"\n"...)
			v.done.Bytes -= f.Bytes
		}
	}
	l, err := acquire(ctx, v.To, lockWrite, sums)
	if err != nil {
		return Saved{}, err
	}
	defer l.release(ctx)
	if err := l.awaitPrunes(ctx, v.Waiting); err != nil {
		return Saved{}, err
	}
	out := Saved{Backup: Backup{Snapshot: s, TakenAt: now.UTC().Truncate(time.Millisecond), MissingShards: MissingShards(s), Supersedes: v.Supersedes}}
	if err := v.store(ctx, from, files, &out); err != nil {
		return Saved{}, err
	}
	// All files are synced: an earlier command may have copied one and ended before Sync.
	if err := v.To.Sync(ctx, names); err != nil {
		return Saved{}, err
	}
	// Older versions ignore locks when they prune.
	has, err := contents(ctx, v.To)
	if err != nil {
		return Saved{}, err
	}
	if !complete(out.Backup, has) {
		return Saved{}, errors.New("some of the backup's files were removed from the store while it was being saved; run the command again")
	}
	out.Backup, err = describe(ctx, l, out.Backup)
	if err != nil {
		return Saved{}, err
	}
	return out, nil
}

// describe commits the backup by writing its description, and returns the backup as stored.
//
// An idle cluster offers the same snapshot again. The description then keeps the earliest Until, since a
// later one would drop the time in between from the backup's recovery window. If the store forbids
// overwriting, the old description is kept unchanged.
func describe(ctx context.Context, l *lock, b Backup) (Backup, error) {
	name := descriptionName(b.ID)
	text, err := readText(ctx, l.store, name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !b.Until.IsZero() {
		return b, err
	}
	old, err := decodeDescription(text)
	described := err == nil && old.History == b.History && slices.Equal(old.Files, b.Files)
	if err == nil && old.History == b.History && !old.Until.IsZero() && old.Until.Before(b.Until) {
		b.Until = old.Until
	}
	text, err = encodeDescription(b)
	if err != nil {
		return b, err
	}
	if err := l.held(); err != nil {
		return b, err
	}
	if err := l.store.Put(ctx, name, bytes.NewReader(text), int64(len(text))); err != nil {
		if _, gone := readText(ctx, l.store, name); !described || gone != nil {
			return b, err
		}
		b.TakenAt, b.Until = old.TakenAt, old.Until
	}
	if err := l.store.Sync(ctx, []string{name}); err != nil {
		return b, err
	}
	return b, l.held()
}

// store ensures that the store contains an intact copy of each file.
func (v *Saver) store(ctx context.Context, from Source, files []api.SnapshotFile, out *Saved) error {
	has, err := contents(ctx, v.To)
	if err != nil {
		return err
	}
	if v.unusable == nil {
		v.unusable = map[string]bool{}
	}
	var missing, present, failed []api.SnapshotFile
	for _, f := range files {
		e, stored := has[f.Sum]
		if stored && e.Bytes != f.Bytes {
			v.unusable[f.Sum] = true
		}
		if _, unusable := v.unusable[f.Sum]; unusable || !stored {
			missing = append(missing, f)
		} else {
			present = append(present, f)
		}
	}
	// The missing files are first, because a member keeps a snapshot only while it is read.
	if err := v.transfer(ctx, from, missing, out); err != nil {
		return err
	}
	var checking errgroup.Group
	checking.SetLimit(checks)
	for _, f := range present {
		checking.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			err := Read(ctx, v.To, f, io.Discard)
			v.mu.Lock()
			defer v.mu.Unlock()
			if err != nil { // A file that cannot be read is of no more use than one with a wrong sum.
				_, v.unusable[f.Sum] = errors.AsType[*DamagedError](err)
				failed = append(failed, f)
				return nil
			}
			out.CheckedBytes += f.Bytes
			v.advance(f)
			return nil
		})
	}
	if err := checking.Wait(); err != nil {
		return err
	}
	if err := v.transfer(ctx, from, failed, out); err != nil {
		return fmt.Errorf("replace a damaged or unreadable file in the store: %w", err)
	}
	return nil
}

func (v *Saver) transfer(ctx context.Context, from Source, files []api.SnapshotFile, out *Saved) error {
	copied := func(f api.SnapshotFile) {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.unusable[f.Sum] {
			out.Repaired = append(out.Repaired, ObjectName(f.Sum))
		}
		delete(v.unusable, f.Sum)
		out.NewBytes += f.Bytes
		v.copiedFiles, v.copiedBytes = v.copiedFiles+1, v.copiedBytes+f.Bytes
		v.advance(f)
	}
	if source, ok := from.(stored); ok {
		for len(files) > 0 {
			adopted, err := Adopt(ctx, v.To, source.from, ObjectName(files[0].Sum), files[0].Bytes)
			if err != nil {
				return fmt.Errorf("copy %s: %w", files[0].Name, err)
			}
			if !adopted {
				break
			}
			copied(files[0])
			files = files[1:]
		}
	}
	return Transfer(ctx, from, files, func(ctx context.Context, f api.SnapshotFile, r io.Reader) error {
		if err := v.To.Put(ctx, ObjectName(f.Sum), r, f.Bytes); err != nil {
			return err
		}
		copied(f)
		return nil
	})
}

// Copied returns the number and total size of the files that all calls to Save have uploaded. They remain in
// the store after a failure.
func (v *Saver) Copied() (files int, bytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.copiedFiles, v.copiedBytes
}

// advance reports that a file is done. The caller holds mu.
func (v *Saver) advance(f api.SnapshotFile) {
	v.done.Bytes += f.Bytes
	if v.Progress != nil {
		v.Progress(v.done)
	}
}
