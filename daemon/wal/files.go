package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Names of files that are not segments yet. Open removes those that a crash left behind.
const (
	tempSuffix = ".tmp"
	nextName   = "next" + tempSuffix  // becomes the next segment
	spareName  = "spare" + tempSuffix // zeros, in reserve to become one
	copyName   = "copy" + tempSuffix  // the copy of a segment, made by Open
)

// zeroChunk is how many bytes are zeroed between two syncs. It is small because a sync of the log may
// have to wait until the file system has written the dirty pages of other files too.
const zeroChunk = 1 << 20

// errStopped ends the preparation of a spare when the log is closed.
var errStopped = errors.New("log closed")

// zero writes zeros to f from offset from up to offset to, and syncs them. A non-nil stop means that
// appends run at the same time: closing stop ends zero, and after each chunk zero pauses for as long as
// the chunk kept the disk busy.
func zero(f vfs.File, from, to int64, stop <-chan struct{}) error {
	if from >= to {
		return nil
	}
	// Best effort, to get a contiguous file. Appends are cheap because of the zeros written below.
	_ = f.Preallocate(0, to)
	zeros := make([]byte, min(zeroChunk, to-from))
	for off := from; off < to; {
		start := time.Now()
		n := min(int64(len(zeros)), to-off)
		if _, err := f.WriteAt(zeros[:n], off); err != nil {
			return fmt.Errorf("write %d zeros at offset %d: %w", n, off, err)
		}
		if err := f.SyncData(); err != nil {
			return fmt.Errorf("sync %d zeros at offset %d: %w", n, off, err)
		}
		off += n
		if stop == nil {
			continue
		}
		select {
		case <-stop:
			return errStopped
		case <-time.After(time.Since(start)):
		}
	}
	return nil
}

// createTemp creates an empty file with the given name and replaces any old one.
func createTemp(fs vfs.FS, dir, name string) (vfs.File, error) {
	path := fs.PathJoin(dir, name)
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", path, err)
	}
	// WriteAt is guaranteed to work only on files opened this way.
	f, err = fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	return f, nil
}

// createZeroed creates a file with the given name and size bytes of zeros, synced. For stop see zero.
func createZeroed(fs vfs.FS, dir, name string, size int64, stop <-chan struct{}) (vfs.File, error) {
	f, err := createTemp(fs, dir, name)
	if err != nil {
		return nil, err
	}
	err = zero(f, 0, size, stop)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("prepare %s: %w", name, err), f.Close())
	}
	return f, nil
}

// begin turns the file f, named temp, into the segment h: it writes the header first, then renames the
// file. When it returns, the empty segment is durable.
func begin(fs vfs.FS, dir, temp string, f vfs.File, h segmentHeader, size int64) (*segment, error) {
	if _, err := f.WriteAt(h.encode(), 0); err != nil {
		return nil, fmt.Errorf("write the header of log segment %d: %w", h.id, err)
	}
	if err := f.Sync(); err != nil {
		return nil, fmt.Errorf("sync the header of log segment %d: %w", h.id, err)
	}
	if err := durable.Rename(fs, fs.PathJoin(dir, temp), fs.PathJoin(dir, h.name())); err != nil {
		return nil, fmt.Errorf("begin log segment %d: %w", h.id, err)
	}
	return newSegment(h, f, size, segmentHeaderBytes), nil
}

// copySegment replaces the segment s by a copy: its sound prefix, mark, then zeroed room up to size. A sync
// that failed in an earlier process may have left pages in the cache that can be read but are not on the
// disk, so the log may only continue on data that this process has written and synced itself. s then
// uses the copy.
func copySegment(fs vfs.FS, dir string, s *segment, mark []byte, size int64) error {
	f, err := createTemp(fs, dir, copyName)
	if err != nil {
		return err
	}
	err = func() error {
		buf := make([]byte, min(windowBytes, s.end))
		for off := int64(0); off < s.end; {
			b := buf[:min(int64(len(buf)), s.end-off)]
			if err := readAt(s.file, b, off); err != nil {
				return fmt.Errorf("read at offset %d: %w", off, err)
			}
			if _, err := f.WriteAt(b, off); err != nil {
				return fmt.Errorf("write at offset %d: %w", off, err)
			}
			off += int64(len(b))
		}
		if err := zero(f, s.end, size, nil); err != nil {
			return err
		}
		if len(mark) > 0 {
			if _, err := f.WriteAt(mark, s.end); err != nil {
				return fmt.Errorf("write the end mark at offset %d: %w", s.end, err)
			}
		}
		if err := f.Sync(); err != nil {
			return fmt.Errorf("sync: %w", err)
		}
		return durable.Rename(fs, fs.PathJoin(dir, copyName), fs.PathJoin(dir, s.name()))
	}()
	if err != nil {
		err = errors.Join(fmt.Errorf("copy %s: %w", s.name(), err), f.Close())
		_ = fs.Remove(fs.PathJoin(dir, copyName)) // it may fill the disk; otherwise the next Open removes it
		return err
	}
	old := s.file
	s.file, s.size = f, max(s.end, size)
	return old.Close()
}

// removeLeftovers removes the files named in dropped, and the temporary files that a crash left behind.
func removeLeftovers(fs vfs.FS, dir string, dropped []string) error {
	names, err := fs.List(dir)
	if err != nil {
		return fmt.Errorf("list the log %s: %w", dir, err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, tempSuffix) {
			dropped = append(dropped, name)
		}
	}
	return removeAll(fs, dir, dropped)
}

// removeAll removes the named files from dir, durably.
func removeAll(fs vfs.FS, dir string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	for _, name := range names {
		if err := fs.Remove(fs.PathJoin(dir, name)); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	return durable.SyncDir(fs, dir)
}

// The file head names the first segment of the log. Segments before it are not part of the log. The file
// is created when the first segment is dropped; until then the log begins with segment 1.
const headName = "head"

var headFormat = durable.Format{Magic: "TIDALHED", Version: 1} // payload: segment id u64

func writeHead(fs vfs.FS, dir string, id uint64) error {
	b := headFormat.Encode(binary.LittleEndian.AppendUint64(nil, id))
	return durable.WriteFile(fs, fs.PathJoin(dir, headName), b)
}

func readHead(fs vfs.FS, dir string) (id uint64, err error) {
	b, err := durable.ReadFile(fs, fs.PathJoin(dir, headName), 1<<10)
	if oserror.IsNotExist(err) {
		return 1, nil
	}
	if err == nil {
		b, err = headFormat.Decode(headName, b)
	}
	if e, ok := errors.AsType[*durable.VersionError](err); ok {
		return 0, &VersionError{Segment: headName, Have: uint32(e.Have), Max: uint32(e.Max)}
	}
	if e, ok := errors.AsType[*durable.CorruptError](err); ok {
		return 0, &CorruptError{Segment: headName, Detail: e.Detail}
	}
	if err != nil {
		return 0, fmt.Errorf("read the head of the log: %w", err)
	}
	if len(b) != 8 {
		return 0, &CorruptError{Segment: headName, Detail: fmt.Sprintf("payload of %d bytes, expected 8", len(b))}
	}
	return binary.LittleEndian.Uint64(b), nil
}

func drawSalt(r io.Reader) (uint64, error) {
	var b [8]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, fmt.Errorf("draw the salt of a log segment: %w", err)
	}
	return binary.LittleEndian.Uint64(b[:]), nil
}

// spare prepares the file of the next segment in small steps while the current one fills up. It belongs
// to the writer of a Log; only its goroutine runs outside the writer's lock.
type spare struct {
	fs   vfs.FS
	dir  string
	size int64
	log  *slog.Logger

	// asked is set from the request for a spare until the spare is taken.
	asked bool
	want  chan struct{} // nil: the spare is prepared in the foreground
	ready chan vfs.File // holds one file; a nil file means that the preparation failed
	stop  chan struct{}
	done  chan struct{}
}

// newSpare starts the goroutine; stopAndWait ends it. In foreground mode there is no goroutine.
func newSpare(fs vfs.FS, dir string, group ident.GroupID, size int64, foreground bool, log *slog.Logger) *spare {
	s := &spare{
		fs: fs, dir: dir, size: size, log: log.With(slog.Any("group", group)),
		ready: make(chan vfs.File, 1), stop: make(chan struct{}), done: make(chan struct{}),
	}
	if foreground {
		close(s.done)
		return s
	}
	s.want = make(chan struct{}, 1)
	go s.run()
	return s
}

func (s *spare) run() {
	defer close(s.done)
	for {
		select {
		case <-s.stop:
			return
		case <-s.want:
			s.ready <- s.prepare()
		}
	}
}

// prepare returns nil if it fails: the next segment then starts in a new file without zeros.
func (s *spare) prepare() vfs.File {
	var stop <-chan struct{}
	if s.want != nil {
		stop = s.stop
	}
	f, err := createZeroed(s.fs, s.dir, spareName, s.size, stop)
	if err != nil {
		_ = s.fs.Remove(s.fs.PathJoin(s.dir, spareName)) // frees the space now; otherwise Open removes the file
		if !errors.Is(err, errStopped) {
			s.log.Warn("log segment not prepared", slog.Any("err", err))
		}
	}
	return f
}

// ask requests a spare. It has no effect until the spare requested before was taken.
func (s *spare) ask() {
	if s.asked {
		return
	}
	s.asked = true
	if s.want == nil {
		s.ready <- s.prepare()
		return
	}
	s.want <- struct{}{}
}

// take returns the spare, or nil if none is ready.
func (s *spare) take() vfs.File {
	select {
	case f := <-s.ready:
		s.asked = false
		return f
	default:
		return nil
	}
}

// stopAndWait ends the goroutine and closes an unused spare.
func (s *spare) stopAndWait() error {
	close(s.stop)
	<-s.done
	if f := s.take(); f != nil {
		return f.Close()
	}
	return nil
}
