package past

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/tidaldb/tidal/runbooks/faults"

	"github.com/tidaldb/tidal/runbooks"
)

const journalExtension = ".journal"

// Header describes the run that a journal belongs to.
type Header struct {
	Name      string    `json:"name"`
	StartedAt time.Time `json:"started_at"`
	Dir       string    `json:"dir"` // the working directory of its commands
	// Endpoints are the target cluster's addresses. The list is empty if the drill started a local cluster.
	Endpoints []string          `json:"endpoints"`
	Baseline  runbooks.Baseline `json:"baseline"`
	// Owner is zero in a journal that an earlier release wrote.
	Owner faults.Owner `json:"owner,omitzero"`
}

// entry is a JSON value in a journal. One of its fields is set.
type entry struct {
	Header *Header        `json:"header,omitempty"`
	Add    *runbooks.Undo `json:"add,omitempty"`
	Done   int            `json:"done,omitempty"` // the number of an undo command
}

// Journal is an append-only file of a run's undo commands. It implements runbooks.Journal. The owning process
// holds a file lock, so an unlocked journal was left behind by a drill that was killed or whose undo command
// failed.
type Journal struct {
	Header
	// Undos lists the undo commands that have not succeeded yet, in step order.
	Undos []runbooks.Undo

	file *os.File
	err  error // first write error
}

// NewJournal creates a journal in dir, which it also creates. Only the user can read it, because commands may contain secrets.
func NewJournal(dir string, h Header) (*Journal, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(dir, h.StartedAt.UTC().Format(stampLayout)+"-*"+journalExtension)
	if err != nil {
		return nil, err
	}

	j := &Journal{Header: h, file: file}
	if _, err := tryLock(file); err != nil { // No other process locks an empty journal.
		return nil, errors.Join(err, j.Remove())
	}
	return j, nil
}

// Abandoned opens the unlocked journals in dir whose headers satisfy match, newest first. The caller must
// close or remove each one.
func Abandoned(dir string, match func(Header) bool) (all []*Journal) {
	for _, path := range newestFirst(dir, journalExtension) {
		file, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil { // Its drill has just ended.
			continue
		}

		if j := (&Journal{file: file}); j.load(match) {
			all = append(all, j)
		} else {
			_ = file.Close() // Nothing was written.
		}
	}
	return all
}

// load locks and reads the file if its header matches.
func (j *Journal) load(match func(Header) bool) bool {
	var first entry
	lines := json.NewDecoder(j.file)
	if lines.Decode(&first) != nil || first.Header == nil || !match(*first.Header) {
		return false
	}
	if locked, _ := tryLock(j.file); !locked {
		return false
	}
	if info, err := j.file.Stat(); err != nil || info.Size() == 0 { // Its drill has ended since the header was read.
		return false
	}
	j.Header = *first.Header

	end := lines.InputOffset()
	for {
		var e entry
		if lines.Decode(&e) != nil {
			break
		}
		j.apply(e)
		end = lines.InputOffset()
	}

	// Truncate any torn entry, which would hide later appends. Its step never started.
	_, err := j.file.Seek(end, io.SeekStart)
	j.err = errors.Join(err, j.file.Truncate(end))
	return true
}

func (j *Journal) apply(e entry) {
	if e.Add != nil {
		j.Undos = append(j.Undos, *e.Add)
	}
	j.Undos = slices.DeleteFunc(j.Undos, func(u runbooks.Undo) bool { return u.Number == e.Done })
}

func (j *Journal) append(e entry) {
	j.apply(e)
	if j.err == nil {
		j.err = errors.Join(json.NewEncoder(j.file).Encode(e), j.file.Sync())
	}
}

// Begin implements runbooks.Journal.
func (j *Journal) Begin(b runbooks.Baseline) {
	j.Baseline = b
	j.append(entry{Header: &j.Header})
}

// Add implements runbooks.Journal.
func (j *Journal) Add(u runbooks.Undo) { j.append(entry{Add: &u}) }

// Done implements runbooks.Journal.
func (j *Journal) Done(u runbooks.Undo) { j.append(entry{Done: u.Number}) }

// Close leaves the journal to the next drill. It returns an error if an entry was not stored.
func (j *Journal) Close() error { return errors.Join(j.err, j.file.Close()) }

// Remove closes and deletes the journal.
func (j *Journal) Remove() error {
	// Windows cannot delete an open file. Emptying it first keeps other drills from taking it between the two calls.
	return errors.Join(j.file.Truncate(0), j.file.Close(), os.Remove(j.file.Name()))
}

// Finish removes the journal, or closes it if undo commands are left.
func (j *Journal) Finish() error {
	if len(j.Undos) > 0 {
		return j.Close()
	}
	return j.Remove()
}
