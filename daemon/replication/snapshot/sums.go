package snapshot

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// hashBytes is how much of a file is read at once for its checksum.
	hashBytes = 256 << 10
	// hashCost is about how many bytes can be hashed at the cost of sending one.
	hashCost = 4
)

// sumAll returns the checksums of all files of an artifact. It uses every processor to compute those that are not known.
// A table never changes, and its name is never used again while the store is open, so its checksum stays known.
func (s *Stager) sumAll(dir string, names []string) ([]File, error) {
	s.mu.Lock()
	known := s.mu.sums
	s.mu.Unlock()
	workers := min(runtime.GOMAXPROCS(0), len(names))
	if s.opts.Foreground {
		workers = 1
	}
	files, errs := make([]File, len(names)), make([]error, workers)
	var next atomic.Int64
	sum := func(worker int) {
		buf := make([]byte, hashBytes)
		for i := next.Add(1) - 1; i < int64(len(names)); i = next.Add(1) - 1 {
			var ok bool
			if files[i], ok = known[names[i]]; ok {
				continue
			}
			if files[i], errs[worker] = s.sum(dir, names[i], buf); errs[worker] != nil {
				return
			}
		}
	}
	var others sync.WaitGroup
	for i := 1; i < workers; i++ {
		others.Go(func() { beat.Nice(func() { sum(i) }) })
	}
	if workers > 0 {
		beat.Nice(func() { sum(0) })
	}
	others.Wait()
	return files, errors.Join(errs...)
}

// keepSums keeps the checksums of the tables among files for the next artifact.
func (s *Stager) keepSums(files []File) {
	sums := make(map[string]File, len(files))
	for _, f := range files {
		if isTable(f.Name) {
			sums[f.Name] = f
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.sums = sums
}

// distrust is called when a table turned out to be damaged after its checksum was computed. The next artifact is staged
// again, and all its files are read for it.
func (s *Stager) distrust() {
	s.mu.Lock()
	s.mu.sums = nil
	gone := s.dropCurrentLocked()
	s.mu.Unlock()
	s.remove(gone)
}

func isTable(name string) bool { return strings.HasSuffix(name, state.TableSuffix) }

// sum computes the checksum of one file of an artifact, using buf. It also verifies each block of a table, so that
// a damaged table is not sent.
func (s *Stager) sum(dir, name string, buf []byte) (_ File, err error) {
	f, err := s.opts.FS.Open(s.opts.FS.PathJoin(dir, name), vfs.SequentialReadsOption)
	if err != nil {
		return File{}, fmt.Errorf("open %s: %w", name, err)
	}
	defer closing.Into(&err, f)
	check, err := checkOf(f, name)
	if err != nil {
		return File{}, fmt.Errorf("verify %s: %w", name, err)
	}
	h := blake3.New()
	out := File{Name: name}
	for {
		if err := s.throttle.work(s.life, int64(len(buf)/hashCost)); err != nil {
			return File{}, ErrClosed
		}
		n, err := f.Read(buf)
		_, _ = h.Write(buf[:n]) // a hash never returns an error
		out.Bytes += int64(n)
		end := errors.Is(err, io.EOF)
		if err := verify(check, buf[:n], end); err != nil {
			return File{}, fmt.Errorf("verify %s: %w", name, err)
		}
		if end {
			h.Sum(out.Sum[:0])
			return out, nil
		}
		if err != nil {
			return File{}, fmt.Errorf("read %s at offset %d: %w", name, out.Bytes, err)
		}
	}
}

// checkOf returns what verifies the blocks of f; nil: f is not a table.
func checkOf(f vfs.File, name string) (*state.TableCheck, error) {
	if !isTable(name) {
		return nil, nil
	}
	return state.NewTableCheck(f)
}

// verify passes the next bytes of a table to check, and with last also ends the check. nil check: no-op.
func verify(check *state.TableCheck, b []byte, last bool) error {
	if check == nil {
		return nil
	}
	err := check.Take(b)
	if err == nil && last {
		err = check.End()
	}
	return err
}
