// Package backup is the format of backups: what is in a backup store, and how it is read, verified and pruned.
//
//	objects/7c/7c1f20aa…     one file of a state, named by its BLAKE3; none for an empty file
//	backups/7c1f20aa….json   one backup: its files, by name and BLAKE3; written last
//	locks/write-…, prune-…   one command that is changing the store
//	policies/…               the cluster's backup policies; see PoliciesDirectory
//
// A store keeps every file once, whatever the number of backups that contain it. So each backup is complete, and only
// new files are transferred: there are no increments that depend on each other.
//
// tidalctl writes backups, and a member that is restored reads one. The package links no storage engine.
//
// Start with Backup, Save and Verify. Package archive stores the log for point-in-time recovery, and DESIGN.md explains
// its timestamps.
package backup

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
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
	// spareNew is how long a file stays that no backup contains: a save that was interrupted may go on with it, and
	// one of an older version has no lock that would name it.
	spareNew = 24 * time.Hour
)

// Backup is one backup, as its JSON file has it.
type Backup struct {
	api.Snapshot
	TakenAt time.Time `json:"taken_at"`
	// NewBytes is the size of the files that no earlier backup had.
	NewBytes int64 `json:"new_bytes"`
	// MissingShards has the shards that a partial backup lacks.
	MissingShards []int `json:"missing_shards,omitempty"`
	// Supersedes, if set, is a time after all the other histories' backups that the store had. It orders the histories
	// if their clusters' clocks do not.
	Supersedes time.Time `json:"supersedes,omitzero"`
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

// ObjectName returns the name under which a store keeps the file with the given checksum.
func ObjectName(sum string) string { return path.Join(objects, sum[:2], sum) }

func descriptionName(id string) string { return path.Join(backups, id+suffix) }

var (
	sumPattern         = regexp.MustCompile(`[0-9a-f]{64}`)
	descriptionPattern = regexp.MustCompile(`^backups/[0-9a-f]{32}\.json$`)
)

// DamagedError reports a file of a store that is missing, or not what it was.
type DamagedError struct{ Name, Detail string }

func (e *DamagedError) Error() string { return e.Name + ": " + e.Detail }

// Progress is how far a transfer is.
type Progress struct{ Bytes, Total int64 }

// contents returns the objects in a store, by their sums. Files with other names belong to other programs.
func contents(ctx context.Context, s Store) (map[string]Entry, error) {
	all, err := s.List(ctx, objects+"/")
	if err != nil {
		return nil, fmt.Errorf("list the files of the backup store: %w", err)
	}
	has := make(map[string]Entry, len(all))
	for _, e := range all {
		if sum := path.Base(e.Name); sumPattern.FindString(sum) == sum && e.Name == ObjectName(sum) {
			has[sum] = e
		}
	}
	return has, nil
}

// complete reports whether has holds every file of b, with its size.
func complete(b Backup, has map[string]Entry) bool {
	return !slices.ContainsFunc(b.Files, func(f api.SnapshotFile) bool { return f.Bytes > 0 && has[f.Sum].Bytes != f.Bytes })
}

// Transfer calls put for every file, with what reads it, for several files at the same time. The reader returns a
// *DamagedError, in place of the last bytes at the latest, if the file is not what it should be.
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

// verifier reads a file and returns an error if it is not the one that it should be. It withholds the last bytes then, so that
// no store gets a whole file with a wrong sum, whatever it does with the error.
type verifier struct {
	r    io.Reader
	h    *blake3.Hasher
	file api.SnapshotFile
	read int64
	end  func() // called when all of r was read; nil: no-op
	err  error  // the damage, once it is found
}

// Verified returns a reader of r that returns a *DamagedError, in place of the last bytes at the latest, unless r has the size
// and the sum of f.
func Verified(r io.Reader, f api.SnapshotFile) io.Reader { return verified(r, f) }

func verified(r io.Reader, f api.SnapshotFile) *verifier {
	return &verifier{r: r, h: blake3.New(), file: f}
}

func (v *verifier) Read(b []byte) (int, error) {
	if v.err != nil {
		return 0, v.err
	}
	n, err := v.r.Read(b)
	_, _ = v.h.Write(b[:n]) // a hash never returns an error
	v.read += int64(n)
	switch {
	case v.read > v.file.Bytes, v.read < v.file.Bytes && errors.Is(err, io.EOF):
		v.err = &DamagedError{v.file.Name, fmt.Sprintf("it has %d bytes, not %d", v.read, v.file.Bytes)}
		return 0, v.err
	case v.read < v.file.Bytes || n == 0:
		return n, err
	}
	if v.end != nil {
		v.end()
	}
	if sum := hex.EncodeToString(v.h.Sum(nil)); sum != v.file.Sum {
		v.err = &DamagedError{v.file.Name, fmt.Sprintf("its BLAKE3 is %.16s…, not %.16s…", sum, v.file.Sum)}
		return 0, v.err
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

// Catalog is what the descriptions in a store say.
type Catalog struct {
	// Backups has the whole ones with a sound description, the newest first.
	Backups []Backup
	// Partial has those that lack shards, likewise.
	Partial []Backup
	// Damaged has the descriptions that cannot be understood.
	Damaged []DamagedError

	// named has the sums in the descriptions that Prune never removes: damaged ones, and those that somebody has renamed.
	named []string
}

// List returns the whole backups of a store, the newest first. If descriptions are damaged, it returns the other backups
// together with a *DamagedError for the first of them.
func List(ctx context.Context, s Store) ([]Backup, error) {
	c, err := Scan(ctx, s)
	if err == nil && len(c.Damaged) > 0 {
		err = &c.Damaged[0]
	}
	return c.Backups, err
}

// Scan reads the descriptions in a store. One that is damaged is no error.
func Scan(ctx context.Context, s Store) (Catalog, error) {
	files, err := s.List(ctx, backups+"/")
	if err != nil {
		return Catalog{}, fmt.Errorf("list the backups: %w", err)
	}
	var c Catalog
	for _, e := range files {
		if !strings.HasSuffix(e.Name, suffix) || isInNestedStore(e.Name) {
			continue
		}
		if strings.HasPrefix(e.Name, EncryptedMarker) {
			return Catalog{}, ErrEncrypted
		}
		text, err := readText(ctx, s, e.Name)
		if errors.Is(err, fs.ErrNotExist) { // pruned meanwhile
			continue
		}
		if err != nil {
			return Catalog{}, err
		}
		b, err := decodeDescription(text)
		if err == nil {
			c.Backups = append(c.Backups, b)
		} else if descriptionPattern.MatchString(e.Name) {
			c.Damaged = append(c.Damaged, DamagedError{e.Name, err.Error()})
		}
		if err != nil || e.Name != descriptionName(b.ID) {
			c.named = append(c.named, sumPattern.FindAllString(string(text), -1)...)
		}
	}
	sortNewestFirst(c.Backups)
	// A description that somebody has copied is still one backup.
	c.Backups = slices.CompactFunc(c.Backups, func(a, b Backup) bool { return a.ID == b.ID })
	c.setPartialApart()
	return c, nil
}

// isInNestedStore reports whether a file below backups/ is a description in another store that someone has created there.
func isInNestedStore(name string) bool { return strings.Contains(name, "/"+backups+"/") }

// readText returns a description or a lock.
func readText(ctx context.Context, s Store, name string) (text []byte, err error) {
	r, err := s.Open(ctx, name)
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(r, maxBackupBytes))
		err = errors.Join(err, r.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return text, nil
}

// NotFoundError reports that a store has no such backup, or several.
type NotFoundError struct {
	ID  string
	Has []string // up to five short ids: those that ID matches if there are several, or else the newest

	ambiguous bool
}

func (e *NotFoundError) Error() string {
	if e.ID == "" {
		return "the store has no backups"
	}
	if len(e.Has) == 0 {
		return fmt.Sprintf("there is no backup %q", e.ID)
	}
	if e.ambiguous {
		return fmt.Sprintf("%q matches several backups: %s", e.ID, strings.Join(e.Has, ", "))
	}
	return fmt.Sprintf("there is no backup %q; the newest are %s", e.ID, strings.Join(e.Has, ", "))
}

// Find scans s and returns the backup whose id begins with id, as Catalog.Find does.
func Find(ctx context.Context, s Store, id string) (Backup, error) {
	c, err := Scan(ctx, s)
	if err != nil {
		return Backup{}, err
	}
	return c.Find(id)
}

// Find returns the backup whose id begins with id; empty: the newest whole one. A *DamagedError reports that a damaged description
// may be the one that is meant. Without an id any may be, because its time is unknown.
func (c Catalog) Find(id string) (Backup, error) {
	all := c.Backups
	for _, d := range c.Damaged {
		if id == "" && len(all) > 0 {
			return Backup{}, fmt.Errorf("%w; it may be the newest backup, so specify which one to use: to take the newest of the others, restore @%s instead", &d, all[0].Short())
		}
		if strings.HasPrefix(path.Base(d.Name), id) {
			return Backup{}, &d
		}
	}
	if id == "" && len(all) > 0 {
		return all[0], nil
	}
	if id == "" && len(c.Partial) > 0 {
		return Backup{}, fmt.Errorf("the store has only partial backups, which lack shards, so specify which one to use: the newest is %s", c.Partial[0].Short())
	}

	match := slices.DeleteFunc(c.All(), func(b Backup) bool { return !strings.HasPrefix(b.ID, id) })
	if id != "" && len(match) == 1 {
		return match[0], nil
	}

	missing := &NotFoundError{ID: id, ambiguous: len(match) > 1}
	named := c.All()
	if missing.ambiguous {
		named = match
	}
	for _, b := range named[:min(len(named), 5)] {
		missing.Has = append(missing.Has, b.Short())
	}
	return Backup{}, missing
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
				damaged = append(damaged, DamagedError{ObjectName(f.Sum), fmt.Sprintf("%s of backup %s: %s", f.Name, b.Short(), damage.Detail)})
			} else if err != nil {
				return damaged, err
			}
			done.Bytes += f.Bytes
			progress(done)
		}
	}
	return damaged, nil
}

// Spoils returns the ids of the backups among all that contain the file, which Verify has reported.
func (e *DamagedError) Spoils(all []Backup) (ids []string) {
	for _, b := range all {
		if slices.ContainsFunc(b.Files, func(f api.SnapshotFile) bool { return ObjectName(f.Sum) == e.Name }) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Read copies a file of a backup to w. A *DamagedError reports that it is missing, or not what it was: what w has then
// is of no use.
func Read(ctx context.Context, s Store, f api.SnapshotFile, w io.Writer) error {
	if f.Bytes == 0 { // the store has no file for it
		return nil
	}
	return ReadFile(ctx, s, ObjectName(f.Sum), f, w)
}

// copyBuffers are shared by all copies, because many files are much smaller than a buffer.
var copyBuffers = sync.Pool{New: func() any { return new([copyBytes]byte) }}

// copyAll copies r to w in large pieces.
func copyAll(w io.Writer, r io.Reader) (int64, error) {
	buffer := copyBuffers.Get().(*[copyBytes]byte)
	defer copyBuffers.Put(buffer)

	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, buffer[:])
}

// Copy copies a backup to another store. Files that are there already are checked, and copied only if they are damaged.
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
	r, err := s.from.Open(ctx, ObjectName(f.Sum))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &DamagedError{f.Name, "it is missing"}
	}
	return r, err
}
