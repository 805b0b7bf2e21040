// Package backup is the format of backups: what is in a backup store, and how it is read, verified and pruned.
//
//	objects/7c/7c1f20aa…     one file of a state, named by its BLAKE3; none for an empty file
//	backups/7c1f20aa….json   one backup: its files, by name and BLAKE3; written last
//
// A store keeps every file once, whatever the number of backups that contain it. So each backup is complete, and only
// new files are transferred: there are no increments that depend on each other.
//
// tidalctl writes backups, and a member that is restored reads one. The package links no storage engine.
package backup

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zeebo/blake3"
	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	objects = "objects"
	backups = "backups"
	suffix  = ".json"

	// maxBackupBytes bounds the JSON of one backup. It has about 150 bytes for each file.
	maxBackupBytes = 64 << 20
	// reads is how many files are read from the source at the same time, and puts how many are on their way into the
	// store: a disk syncs many files in little more time than one.
	reads, puts = 2, 16
	// copyBytes is how much of a file is read at once.
	copyBytes = 256 << 10
	// spareNew is how long a file stays that no backup contains: one that is being written may.
	spareNew = 24 * time.Hour
)

// Backup is one backup, as its JSON file has it.
type Backup struct {
	api.Snapshot
	TakenAt time.Time `json:"taken_at"`
	// NewBytes is the size of the files that no earlier backup had.
	NewBytes int64 `json:"new_bytes"`
}

// Entry is a file in a store.
type Entry struct {
	Name     string // with slashes
	Bytes    int64
	Modified time.Time
}

// Store keeps files by name. Dir implements it.
type Store interface {
	// Put stores size bytes of r under name, all or nothing, and replaces what is there. It may be called for several
	// files at the same time.
	Put(ctx context.Context, name string, r io.Reader, size int64) error
	// Sync returns when the files that were put under names survive a power loss.
	Sync(ctx context.Context, names []string) error
	// Open reads a file; an error that is fs.ErrNotExist: there is none.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List lists the files whose names begin with prefix.
	List(ctx context.Context, prefix string) ([]Entry, error)
	// Remove removes a file. That there is none is no error.
	Remove(ctx context.Context, name string) error
}

// Source gives the files of one snapshot.
type Source interface {
	Open(ctx context.Context, f api.SnapshotFile) (io.ReadCloser, error)
}

func objectName(sum string) string { return path.Join(objects, sum[:2], sum) }

// DamagedError reports a file of a store that is missing, or not what it was.
type DamagedError struct{ Name, Detail string }

func (e *DamagedError) Error() string { return e.Name + ": " + e.Detail }

// Progress is how far a transfer is.
type Progress struct{ Bytes, Total int64 }

// Save stores a snapshot as a backup and returns it. What is in the store already is not transferred again, so that
// after an error another call goes on where this one ended.
func Save(ctx context.Context, to Store, s api.Snapshot, from Source, now time.Time, progress func(Progress)) (Backup, error) {
	if err := check(s); err != nil {
		return Backup{}, err
	}
	b := Backup{Snapshot: s, TakenAt: now.UTC().Truncate(time.Millisecond)}
	// Twice: files that were there at first may have been pruned meanwhile.
	for range 2 {
		has, err := contents(ctx, to)
		if err != nil {
			return Backup{}, err
		}
		missing := slices.DeleteFunc(slices.Clone(s.Files), func(f api.SnapshotFile) bool {
			size, ok := has[f.Sum]
			has[f.Sum] = f.Bytes // a snapshot may have two files of the same content
			return f.Bytes == 0 || ok && size == f.Bytes
		})
		if err := transfer(ctx, to, from, missing, s.Bytes, progress); err != nil {
			return Backup{}, err
		}
		for _, f := range missing {
			b.NewBytes += f.Bytes
		}
	}
	var names []string // all: an earlier command may have copied a file and ended before Sync
	for _, f := range s.Files {
		if f.Bytes > 0 {
			names = append(names, objectName(f.Sum))
		}
	}
	if err := to.Sync(ctx, names); err != nil {
		return Backup{}, err
	}
	text, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		return Backup{}, err
	}
	name := path.Join(backups, s.ID+suffix)
	if err := to.Put(ctx, name, bytes.NewReader(text), int64(len(text))); err != nil {
		return Backup{}, err
	}
	return b, to.Sync(ctx, []string{name})
}

// contents returns the sizes of the objects in a store, by their sums.
func contents(ctx context.Context, s Store) (map[string]int64, error) {
	all, err := s.List(ctx, objects+"/")
	if err != nil {
		return nil, fmt.Errorf("list the files of the backup store: %w", err)
	}
	has := make(map[string]int64, len(all))
	for _, e := range all {
		has[path.Base(e.Name)] = e.Bytes
	}
	return has, nil
}

// transfer copies files. total is the size of the snapshot, of which the store has all other files.
func transfer(ctx context.Context, to Store, from Source, files []api.SnapshotFile, total int64, progress func(Progress)) error {
	done := Progress{Bytes: total, Total: total}
	for _, f := range files {
		done.Bytes -= f.Bytes
	}
	var mu sync.Mutex // of done, and progress is called by one at a time
	return Transfer(ctx, from, files, func(ctx context.Context, f api.SnapshotFile, r io.Reader) error {
		if err := to.Put(ctx, objectName(f.Sum), r, f.Bytes); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		done.Bytes += f.Bytes
		progress(done)
		return nil
	})
}

// Transfer calls put for every file, with what reads it, for several files at the same time. The reader returns a
// *DamagedError, at the last byte at the latest, if the file is not what it should be.
func Transfer(ctx context.Context, from Source, files []api.SnapshotFile, put func(context.Context, api.SnapshotFile, io.Reader) error) error {
	copies, copying := errgroup.WithContext(ctx)
	copies.SetLimit(puts)
	reading := make(chan struct{}, reads)
	for _, f := range files {
		reading <- struct{}{}
		read := sync.OnceFunc(func() { <-reading }) // which is before put has ended
		copies.Go(func() (err error) {
			defer read()
			r, err := from.Open(copying, f)
			if err != nil {
				return fmt.Errorf("copy %s: %w", f.Name, err)
			}
			defer func() { err = errors.Join(err, r.Close()) }()
			v := verified(r, f)
			v.end = read
			if err := put(copying, f, v); err != nil {
				return fmt.Errorf("copy %s: %w", f.Name, err)
			}
			return nil
		})
	}
	return copies.Wait()
}

// verifier reads a file and returns an error, at its last byte at the latest, if it is not the one that it should be.
type verifier struct {
	r    io.Reader
	h    *blake3.Hasher
	file api.SnapshotFile
	read int64
	end  func() // called when all of r was read; nil: no-op
}

func verified(r io.Reader, f api.SnapshotFile) *verifier {
	return &verifier{r: r, h: blake3.New(), file: f}
}

func (v *verifier) Read(b []byte) (int, error) {
	n, err := v.r.Read(b)
	_, _ = v.h.Write(b[:n]) // a hash never returns an error
	v.read += int64(n)
	switch {
	case v.read > v.file.Bytes, v.read < v.file.Bytes && errors.Is(err, io.EOF):
		return n, &DamagedError{v.file.Name, fmt.Sprintf("it has %d bytes, not %d", v.read, v.file.Bytes)}
	case v.read < v.file.Bytes || n == 0:
		return n, err
	}
	if v.end != nil {
		v.end()
	}
	if sum := hex.EncodeToString(v.h.Sum(nil)); sum != v.file.Sum {
		return n, &DamagedError{v.file.Name, fmt.Sprintf("its BLAKE3 is %.16s…, not %.16s…", sum, v.file.Sum)}
	}
	return n, err
}

// WriteTo implements io.WriterTo, with large pieces.
func (v *verifier) WriteTo(w io.Writer) (int64, error) { return copyAll(w, v) }

// check returns what is wrong with a snapshot, which comes from a network or a disk; nil: nothing.
func check(s api.Snapshot) error {
	isHex := func(text string, bytes int) bool {
		b, err := hex.DecodeString(text)
		return err == nil && len(b) == bytes
	}
	if !isHex(s.ID, 16) || len(s.Files) == 0 {
		return fmt.Errorf("invalid backup %q with %d files", s.ID, len(s.Files))
	}
	var total int64
	for _, f := range s.Files {
		if !isHex(f.Sum, 32) || f.Bytes < 0 || f.Name == "" || strings.ContainsAny(f.Name, `/\`) || strings.HasPrefix(f.Name, "..") {
			return fmt.Errorf("backup %s: invalid file %q of %d bytes with BLAKE3 %q", s.ID, f.Name, f.Bytes, f.Sum)
		}
		total += f.Bytes
	}
	if total != s.Bytes {
		return fmt.Errorf("backup %s: its files have %d bytes, not %d", s.ID, total, s.Bytes)
	}
	return nil
}

// List returns the backups of a store, the newest first.
func List(ctx context.Context, s Store) ([]Backup, error) {
	files, err := s.List(ctx, backups+"/")
	if err != nil {
		return nil, fmt.Errorf("list the backups: %w", err)
	}
	var all []Backup
	for _, e := range files {
		if !strings.HasSuffix(e.Name, suffix) {
			continue
		}
		b, err := read(ctx, s, e.Name)
		if errors.Is(err, fs.ErrNotExist) { // pruned meanwhile
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b Backup) int {
		if c := b.TakenAt.Compare(a.TakenAt); c != 0 {
			return c
		}
		return strings.Compare(a.ID, b.ID)
	})
	return all, nil
}

func read(ctx context.Context, s Store, name string) (b Backup, err error) {
	r, err := s.Open(ctx, name)
	if err != nil {
		return b, fmt.Errorf("read %s: %w", name, err)
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	text, err := io.ReadAll(io.LimitReader(r, maxBackupBytes))
	if err == nil {
		err = json.Unmarshal(text, &b)
	}
	if err == nil {
		err = check(b.Snapshot)
	}
	if err != nil {
		return b, &DamagedError{name, err.Error()}
	}
	return b, nil
}

// NotFoundError reports that a store has no such backup, or several.
type NotFoundError struct {
	ID  string
	Has []string // ids
}

func (e *NotFoundError) Error() string {
	if e.ID == "" {
		return "the store has no backups"
	}
	if len(e.Has) == 0 {
		return fmt.Sprintf("there is no backup %q", e.ID)
	}
	return fmt.Sprintf("%q matches several backups: %s", e.ID, strings.Join(e.Has, ", "))
}

// Find returns the backup whose id begins with id; empty: the newest.
func Find(ctx context.Context, s Store, id string) (Backup, error) {
	all, err := List(ctx, s)
	if err != nil {
		return Backup{}, err
	}
	if id == "" && len(all) > 0 {
		return all[0], nil
	}
	var has []string
	match := slices.DeleteFunc(slices.Clone(all), func(b Backup) bool {
		has = append(has, b.Short())
		return !strings.HasPrefix(b.ID, id)
	})
	if id == "" || len(match) != 1 {
		return Backup{}, &NotFoundError{ID: id, Has: has[:min(len(has), 5)]}
	}
	return match[0], nil
}

// Short is the beginning of the id, as people use it.
func (b Backup) Short() string { return b.ID[:8] }

// Verify reads every file of the backups, each once, and returns those that are damaged or missing.
func Verify(ctx context.Context, s Store, all []Backup, progress func(Progress)) ([]DamagedError, error) {
	files := map[string]api.SnapshotFile{}
	var done Progress
	for _, b := range all {
		for _, f := range b.Files {
			if _, known := files[f.Sum]; !known {
				files[f.Sum] = f
				done.Total += f.Bytes
			}
		}
	}
	var damaged []DamagedError
	for _, b := range all {
		for _, f := range b.Files {
			if _, left := files[f.Sum]; !left {
				continue
			}
			delete(files, f.Sum)
			err := Read(ctx, s, f, io.Discard)
			if damage, ok := errors.AsType[*DamagedError](err); ok {
				damaged = append(damaged, DamagedError{objectName(f.Sum), fmt.Sprintf("%s of backup %s: %s", f.Name, b.Short(), damage.Detail)})
			} else if err != nil {
				return damaged, err
			}
			done.Bytes += f.Bytes
			progress(done)
		}
	}
	return damaged, nil
}

// Read copies a file of a backup to w. A *DamagedError reports that it is missing, or not what it was: what w has then
// is of no use.
func Read(ctx context.Context, s Store, f api.SnapshotFile, w io.Writer) (err error) {
	r, err := Stored(s).Open(ctx, f)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	_, err = copyAll(w, verified(r, f))
	return err
}

// copyAll copies r to w in large pieces.
func copyAll(w io.Writer, r io.Reader) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, make([]byte, copyBytes))
}

// Copy copies a backup to another store. Files that are there already are not copied again.
func Copy(ctx context.Context, to, from Store, b Backup, progress func(Progress)) (Backup, error) {
	return Save(ctx, to, b.Snapshot, Stored(from), b.TakenAt, progress)
}

// Stored returns what gives the files of the backups in s. A *DamagedError reports that one is missing.
func Stored(s Store) Source { return stored{s} }

type stored struct{ from Store }

func (s stored) Open(ctx context.Context, f api.SnapshotFile) (io.ReadCloser, error) {
	if f.Bytes == 0 { // the store has no file for it
		return io.NopCloser(bytes.NewReader(nil)), nil
	}
	r, err := s.from.Open(ctx, objectName(f.Sum))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &DamagedError{f.Name, "it is missing"}
	}
	return r, err
}

// Pruned is what Prune removed.
type Pruned struct {
	Backups []Backup
	Files   int
	Bytes   int64
}

// Prune removes all backups but the newest keep, and the files that no other backup contains. Files that are younger
// than a day stay: a backup that is being written may need them. dry: it only says what it would do.
func Prune(ctx context.Context, s Store, keep int, now time.Time, dry bool) (Pruned, error) {
	all, err := List(ctx, s)
	if err != nil {
		return Pruned{}, err
	}
	out := Pruned{Backups: all[min(keep, len(all)):]}
	needed := map[string]bool{}
	for _, b := range all[:min(keep, len(all))] {
		for _, f := range b.Files {
			needed[f.Sum] = true
		}
	}
	for _, b := range out.Backups {
		if !dry {
			if err := s.Remove(ctx, path.Join(backups, b.ID+suffix)); err != nil {
				return Pruned{}, fmt.Errorf("remove backup %s: %w", b.Short(), err)
			}
		}
	}
	files, err := s.List(ctx, objects+"/")
	if err != nil {
		return out, err
	}
	for _, e := range files {
		if needed[path.Base(e.Name)] || now.Sub(e.Modified) < spareNew {
			continue
		}
		if !dry {
			if err := s.Remove(ctx, e.Name); err != nil {
				return out, fmt.Errorf("remove %s: %w", e.Name, err)
			}
		}
		out.Files++
		out.Bytes += e.Bytes
	}
	return out, nil
}
