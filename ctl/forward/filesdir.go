package forward

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/atomicfile"
)

// These are a directory's working files. A glob for the finished files matches none of them.
const (
	partialFile = "partial"
	stateFile   = ".state"
	lockFile    = ".lock"
)

// dirState is the content of stateFile. It holds the state that must survive after the finished files have
// been shipped elsewhere.
type dirState struct {
	Feed    string `json:"feed"`
	Cluster string `json:"cluster_id,omitempty"`
	// Next is the number of the next finished file.
	Next uint64 `json:"next"`
	// Finishing means that partialFile, if it still exists, must be renamed to file number Next-1.
	Finishing bool `json:"finishing,omitempty"`
	// Begun is when the first change was written to partialFile.
	Begun time.Time `json:"begun,omitzero"`
	// Last is the id of the last change in a finished file. It is empty if no file has been finished since
	// the last rewind.
	Last string `json:"last,omitempty"`
	// Epoch is the epoch of the checkpoint that the changes follow, or 0 if it is unknown.
	Epoch uint64 `json:"epoch,omitempty"`
	// Confirmed is a position that the checkpoint is known to have reached. It is used to detect a rewind if
	// the members do not support epochs.
	Confirmed string `json:"confirmed,omitempty"`
	// Inherited means that the files were written by a release without stateFile, and may belong to another
	// feed.
	Inherited bool `json:"inherited,omitempty"`
}

// directory stores one feed's changes as numbered files. It is crash-safe: the process may be killed between
// any two steps.
type directory struct {
	path  string
	state dirState // as last saved
	size  int64    // total size of the complete lines in partialFile
	last  string   // the id of the last change since the last rewind
	// inherited holds the change ids in the newest files while state.Inherited is set.
	inherited map[string]bool
}

func (d *directory) file(name string) string { return filepath.Join(d.path, name) }

func (d *directory) numbered(n uint64) string { return d.file(fmt.Sprintf("%09d.ndjson", n)) }

// readState returns the state of the directory at path, and false if it has none.
func readState(path string) (s dirState, ok bool, err error) {
	path = filepath.Join(path, stateFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return s, false, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil {
		return s, false, fmt.Errorf("read %s: %w", path, err)
	}
	return s, true, nil
}

// checkOwner fails if the directory at path belongs to another feed or cluster. An empty cluster is not compared.
func checkOwner(path, feed, cluster string) error {
	switch s, ok, err := readState(path); {
	case !ok:
		return err
	case s.Feed != feed:
		return fmt.Errorf("the directory %s belongs to the feed %q; give the feed %q a directory of its own", path, s.Feed, feed)
	case s.Cluster != "" && cluster != "" && s.Cluster != cluster:
		return fmt.Errorf("the directory %s belongs to a feed of the cluster %q, but this cluster is %q; use another directory", path, s.Cluster, cluster)
	}
	return nil
}

// openDirectory claims the directory at path for feed, and completes any operation that a crash interrupted.
// The caller must hold the directory lock.
func openDirectory(path, feed, cluster string, now time.Time) (*directory, error) {
	if err := checkOwner(path, feed, cluster); err != nil {
		return nil, err
	}
	s, known, err := readState(path)
	if err != nil {
		return nil, err
	}
	d := &directory{path: path, state: s, inherited: map[string]bool{}}
	if err := d.rename(); err != nil {
		return nil, err
	}
	newest, err := d.newest()
	if err != nil {
		return nil, err
	}
	s = d.state
	s.Feed, s.Cluster, s.Next = feed, cmp.Or(cluster, s.Cluster), max(s.Next, newest+1)
	d.last = s.Last
	inherit := !known || s.Inherited
	note := func(id string) {
		d.last = id
		if inherit {
			d.inherited[id] = true
		}
	}
	if inherit && newest > 0 {
		if _, err := readIDs(d.numbered(newest), note); err != nil {
			return nil, err
		}
		s.Last = d.last
	}
	d.size, err = readIDs(d.file(partialFile), note)
	if err != nil {
		return nil, err
	}
	if err := os.Truncate(d.file(partialFile), d.size); err != nil && !errors.Is(err, os.ErrNotExist) { // drop a torn last line
		return nil, err
	}
	s.Inherited = len(d.inherited) > 0
	if d.size > 0 && s.Begun.IsZero() {
		s.Begun = now
	}
	if err := d.write(nil); err != nil { // A killed writer may not have synced its last lines, which now count as written.
		return nil, err
	}
	return d, d.save(s)
}

// newest returns the highest number of a finished file, or 0.
func (d *directory) newest() (highest uint64, err error) {
	entries, err := os.ReadDir(d.path)
	for _, e := range entries {
		number, ok := strings.CutSuffix(e.Name(), ".ndjson")
		if n, err := strconv.ParseUint(number, 10, 63); ok && err == nil {
			highest = max(highest, n)
		}
	}
	return highest, err
}

// readIDs calls note with the id of each complete line in the file at path, and returns the total size of
// those lines. A missing file is treated as empty.
func readIDs(path string, note func(id string)) (size int64, err error) {
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }()
	for lines := bufio.NewReader(file); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return size, nil
		}
		var c struct{ ID string }
		err = cmp.Or(err, json.Unmarshal(line, &c))
		if err != nil {
			return 0, fmt.Errorf("read the line at byte %d of %s: %w", size, path, err)
		}
		note(c.ID)
		size += int64(len(line))
	}
}

// save atomically and durably replaces the state with s.
func (d *directory) save(s dirState) error {
	if s == d.state {
		return nil
	}
	temporary := d.file(stateFile + ".new")
	file, err := os.Create(temporary)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(file).Encode(s), file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := atomicfile.Rename(temporary, d.file(stateFile)); err != nil {
		return err
	}
	d.state = s
	return nil
}

// has reports whether the change id has already been written. The change must come after the checkpoint.
func (d *directory) has(id string) bool {
	if d.state.Inherited {
		return d.inherited[id]
	}
	return reaches(d.last, id)
}

// add appends lines to partialFile. last is the id of the final line. After an error, it is safe to retry
// with the same lines.
func (d *directory) add(lines []byte, last string, now time.Time) error {
	if err := d.rename(); err != nil {
		return err
	}
	if err := d.write(lines); err != nil {
		return err
	}
	s := d.state
	s.Inherited = false
	if d.size == 0 {
		s.Begun = now
	}
	if err := d.save(s); err != nil {
		return err
	}
	d.size, d.last, d.inherited = d.size+int64(len(lines)), last, nil
	return nil
}

// write appends lines to partialFile and syncs it, overwriting anything that a failed attempt left behind.
func (d *directory) write(lines []byte) error {
	flags := os.O_WRONLY
	if d.size == 0 { // Otherwise a missing file is an error: it had changes.
		if len(lines) == 0 {
			return nil
		}
		flags |= os.O_CREATE
	}
	file, err := os.OpenFile(d.file(partialFile), flags, 0o644)
	if err != nil {
		return err
	}
	err = file.Truncate(d.size)
	if err == nil {
		_, err = file.WriteAt(lines, d.size)
	}
	err = errors.Join(err, file.Sync())
	if err != nil {
		_ = file.Truncate(d.size) // so that a full disk gets its space back; the next attempt truncates again
	}
	err = errors.Join(err, file.Close())
	if err != nil || d.size > 0 {
		return err
	}
	return atomicfile.SyncDir(d.path)
}

// finish renames partialFile to the next numbered file. It saves the number first, because the file may be
// shipped elsewhere as soon as it is renamed.
func (d *directory) finish() error {
	if d.size > 0 {
		if err := d.write(nil); err != nil {
			return err
		}
		s := d.state
		s.Next, s.Finishing, s.Last, s.Begun = s.Next+1, true, d.last, time.Time{}
		if err := d.save(s); err != nil {
			return err
		}
		d.size = 0
	}
	return d.rename()
}

// rename is the second half of finish.
func (d *directory) rename() error {
	s := d.state
	if !s.Finishing {
		return nil
	}
	// If the name exists, the rename has already happened, and any partialFile was written by an earlier
	// release that has run since.
	name := d.numbered(s.Next - 1)
	_, err := os.Lstat(name)
	if errors.Is(err, os.ErrNotExist) {
		err = os.Rename(d.file(partialFile), name)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := atomicfile.SyncDir(d.path); err != nil {
		return err
	}
	s.Finishing = false
	return d.save(s)
}

// rewind finishes partialFile and resets the deduplication state, so that replayed changes are written again.
func (d *directory) rewind() error {
	if err := d.finish(); err != nil {
		return err
	}
	if err := os.Remove(d.file(partialFile)); err != nil && !errors.Is(err, os.ErrNotExist) { // left by a failed attempt
		return err
	}
	s := d.state
	s.Last, s.Confirmed, s.Inherited = "", "", false
	if err := d.save(s); err != nil {
		return err
	}
	d.last, d.inherited = "", nil
	return nil
}
