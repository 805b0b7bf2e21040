package stores

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/tidaldb/tidal/ctl/data/bucket"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
)

const (
	// lookEvery is how often a Watch checks that the base backup and the recipients file still exist.
	lookEvery = 20 * time.Second
	// confirmWithin limits the final listing of the store, since a service manager is waiting for the process
	// to exit.
	confirmWithin = 15 * time.Second
)

// errReplaced means that the store changed underneath the backup follower, which cannot continue.
var errReplaced = errors.New("the backup store was emptied, moved or replaced")

// Watch implements follow.Watch. It notices that a store was emptied, moved or replaced, with two requests for each segment and
// a few more every 20 seconds. It is not safe for concurrent use.
type Watch struct {
	place   string
	store   backup.Store
	reached func(time.Time)

	mount   api.BackupDirectory // the directory's mount point at the first check
	root    backup.Store        // nil until the first check
	looked  time.Time           // when the store was last listed, or zero
	markers []string            // the recipients files seen at the last check
	last    string              // the most recently stored segment, if known
	changed bool                // a file has vanished, and Changed has not reported that yet
}

// NewWatch returns a Watch for store, which was opened at place. reached is called with the latest restorable
// time, or with the zero time if there is none.
func NewWatch(place string, store backup.Store, reached func(time.Time)) *Watch {
	return &Watch{place: place, store: store, reached: reached}
}

// Stored implements follow.Watch. If the store was replaced at any point before s was written, the previous
// segment will be missing.
func (w *Watch) Stored(ctx context.Context, s archive.Segment, r archive.Range) {
	if w.lostLast(ctx) {
		// In another cluster's store, this segment would look like the latest data. If the removal fails, a
		// prune cleans it up.
		_ = w.store.Remove(ctx, s.Name())
		return
	}
	w.last = s.Name()
	w.reached(r.To)
}

// lostLast reports whether the last segment has vanished, and records that.
func (w *Watch) lostLast(ctx context.Context) bool {
	if w.last == "" || !w.lacks(ctx, func(kept backup.Store) (io.ReadCloser, error) { return kept.Open(ctx, w.last) }) {
		return false
	}
	w.changed, w.last = true, ""
	w.reached(time.Time{})
	return true
}

// Changed implements follow.Watch.
func (w *Watch) Changed(ctx context.Context, base backup.Backup) (bool, error) {
	w.lostLast(ctx)
	if !w.changed && time.Since(w.looked) < lookEvery {
		return false, nil
	}
	names, err := w.look(ctx)
	if err != nil {
		return false, err
	}
	changed := w.changed || base.ID != "" && !w.has(ctx, names, base)
	w.changed = false
	return changed, nil
}

// Confirm implements follow.Watch. It locates the latest data the same way a restore would.
func (w *Watch) Confirm(ctx context.Context, r archive.Range) error {
	ctx, cancel := context.WithTimeout(ctx, confirmWithin)
	defer cancel()
	if err := w.restorable(ctx, r); err != nil {
		return fmt.Errorf("confirm that the store can be restored up to index %d: %w", r.LastIndex, err)
	}
	return nil
}

func (w *Watch) restorable(ctx context.Context, r archive.Range) error {
	if _, err := w.look(ctx); err != nil {
		return err
	}
	l, err := archive.Locate(ctx, w.store, archive.Target{Latest: true, History: r.History})
	if err != nil {
		return err
	}
	if l.Range.History != r.History || l.Range.LastIndex < r.LastIndex {
		return fmt.Errorf("its latest range is %s", l.Range)
	}
	whole, err := backup.Complete(ctx, w.store, l.Backup)
	if err == nil && !whole {
		return fmt.Errorf("it is missing files from backup %s", l.Backup.Short())
	}
	return err
}

// has reports whether b's manifest is in names and b's first non-empty file is in the store.
func (w *Watch) has(ctx context.Context, names []string, b backup.Backup) bool {
	if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, b.ID) }) {
		return false
	}
	i := slices.IndexFunc(b.Files, func(f api.SnapshotFile) bool { return f.Bytes > 0 })
	return i < 0 || !w.lacks(ctx, func(kept backup.Store) (io.ReadCloser, error) { return backup.Stored(kept).Open(ctx, b.Files[i]) })
}

// lacks reports whether open fails because a file is missing. open is given the raw store, since the follower
// has no identity to decrypt with.
func (w *Watch) lacks(ctx context.Context, open func(kept backup.Store) (io.ReadCloser, error)) bool {
	kept, err := backup.Beneath(ctx, w.store)
	if err != nil {
		return false
	}
	r, err := open(kept)
	if err == nil {
		_ = r.Close() // Nothing was read.
	}
	_, missing := errors.AsType[*backup.DamagedError](err)
	return missing || errors.Is(err, fs.ErrNotExist)
}

// look lists the backup manifests and recipients files.
//
// It returns a fatal error if the bucket or directory is gone for good, or if an encrypted store has lost its
// recipients file. The open store reads that file only once, and would keep writing files that no command can
// find. An unencrypted store detects on its own that it has become encrypted.
func (w *Watch) look(ctx context.Context) ([]string, error) {
	if err := w.checkMount(); err != nil {
		return nil, &follow.FatalError{Err: err}
	}
	names, err := w.list(ctx)
	if code, _ := bucket.Refusal(err); !w.looked.IsZero() && (code == minio.NoSuchBucket || errors.Is(err, syscall.ENOTDIR)) {
		return nil, &follow.FatalError{Err: fmt.Errorf("%w: %w", errReplaced, err)}
	}
	if err != nil {
		return nil, err
	}
	markers := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !strings.HasPrefix(name, backup.EncryptedMarker) && !strings.HasPrefix(name, "encrypted/backups/recipients-")
	})
	if len(w.markers) > 0 && !slices.ContainsFunc(markers, func(name string) bool { return slices.Contains(w.markers, name) }) {
		return nil, &follow.FatalError{Err: fmt.Errorf("%w: it no longer has %s, which lists its recipients", errReplaced, w.markers[0])}
	}
	w.looked, w.markers = time.Now(), markers
	return names, nil
}

// checkMount returns an error if the store's file system was unmounted, in which case the follower would
// start a new store on the underlying disk.
func (w *Watch) checkMount() error {
	d, err := Locate(w.place)
	if err != nil {
		return err
	}
	if w.looked.IsZero() {
		w.mount = d.Mount()
	}
	_, err = d.Check(w.mount) // The warnings were already printed at startup.
	return err
}

func (w *Watch) list(ctx context.Context) (names []string, err error) {
	if w.root == nil {
		root, err := OpenRoot(w.place)
		if err != nil {
			return nil, err
		}
		w.root = root
	}
	// Write a new store's recipients before the first check, so that there is no window in which their loss
	// would go unnoticed.
	if e, ok := w.store.(backup.Encrypting); ok && w.looked.IsZero() {
		if err := e.Prepare(ctx, true); err != nil {
			return nil, err
		}
	}
	for _, dir := range []string{"backups/", "encrypted/backups/"} {
		all, err := w.root.List(ctx, dir)
		if err != nil {
			return nil, err
		}
		for _, e := range all {
			names = append(names, e.Name)
		}
	}
	return names, nil
}
