package forward

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	partialFile  = "partial"
	maxFileBytes = 64 << 20
	maxFileAge   = 10 * time.Minute
)

// files writes changes to numbered files in a directory. The directory is the record of what was written: after a crash, it
// continues after the last whole line.
type files struct {
	dir string
	now func() time.Time

	partial *os.File // nil: not open
	size    int64
	since   time.Time
}

// numbered returns the names of the complete files, in their order.
func (f *files) numbered() ([]string, error) {
	names, err := filepath.Glob(filepath.Join(f.dir, "[0-9]*.ndjson"))
	slices.Sort(names)
	return names, err
}

// last removes a line that a crash has cut off.
func (f *files) last() (string, error) {
	if err := os.MkdirAll(f.dir, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(f.dir, partialFile)
	id, size, err := lastLine(path)
	if err == nil {
		err = os.Truncate(path, size)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	names, err := f.numbered()
	if err != nil || id != "" || len(names) == 0 {
		return id, err
	}
	id, _, err = lastLine(names[len(names)-1])
	return id, err
}

// lastLine returns the id in the last whole line of a file, and the size of the file up to there.
func lastLine(path string) (id string, size int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return "", 0, err
	}
	defer file.Close()
	for lines := bufio.NewReader(file); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return id, size, nil
		}
		var c api.Change
		if err = cmp.Or(err, json.Unmarshal(line, &c)); err != nil {
			return "", 0, fmt.Errorf("read %s: %w", path, err)
		}
		id, size = c.ID, size+int64(len(line))
	}
}

func (f *files) send(_ context.Context, changes []api.Change) error {
	path := filepath.Join(f.dir, partialFile)
	if f.partial != nil && (f.size >= maxFileBytes || f.now().Sub(f.since) >= maxFileAge) {
		if err := f.complete(path); err != nil {
			return err
		}
	}
	if f.partial == nil {
		file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		f.partial, f.since = file, f.now()
	}
	before, err := f.partial.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	for _, c := range changes {
		if err := enc.Encode(c); err != nil {
			return err
		}
	}
	if _, err = f.partial.Write(b.Bytes()); err == nil {
		err = f.partial.Sync()
	}
	if err != nil { // it is sent again
		return errors.Join(err, f.partial.Truncate(before))
	}
	f.size = before + int64(b.Len())
	return nil
}

// complete gives the partial file its number.
func (f *files) complete(path string) error {
	names, err := f.numbered()
	if err != nil {
		return err
	}
	next := 1
	if len(names) > 0 {
		number, _, _ := strings.Cut(filepath.Base(names[len(names)-1]), ".")
		if next, err = strconv.Atoi(number); err != nil {
			return err
		}
		next++
	}
	err = errors.Join(f.partial.Close(), os.Rename(path, filepath.Join(f.dir, fmt.Sprintf("%09d.ndjson", next))))
	f.partial = nil
	return err
}
