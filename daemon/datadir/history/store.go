package history

import (
	"bytes"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	// diskWait is the longest that a caller waits for the disk.
	diskWait = time.Second

	maxCheckpointBytes = 64 << 10
)

// Options configures New. All fields are required.
type Options struct {
	FS      vfs.FS
	Dir     string // the data directory
	Names   Names
	Member  string
	Journal *journal.Journal
	// Checkpoint returns a JSON value to store for the next process, or nil. It is called every second.
	Checkpoint func() []byte
	Beat       beat.Beat
	Logger     *slog.Logger
}

// Names holds the names of the three files in Options.Dir.
type Names struct{ Events, OldEvents, Checkpoint string }

// Store copies a journal to disk, and reads it back. It is safe for concurrent use.
type Store struct {
	opts      Options
	fileBytes int64

	// disk is held while the files are being read or rotated. It also bounds the goroutines that a hanging disk
	// can block.
	disk chan struct{}

	failing atomic.Bool // whether the last flush failed
}

// New returns a Store. It does not touch the disk.
func New(o Options) *Store {
	return &Store{opts: o, fileBytes: FileBytes, disk: make(chan struct{}, 1)}
}

func (s *Store) path(name string) string { return s.opts.FS.PathJoin(s.opts.Dir, name) }

// Run stores events until ctx is done, and then the remaining ones. If the disk hangs, it returns without them.
func (s *Store) Run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		(&writer{Store: s}).run(ctx)
	}()

	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(diskWait):
	}
}

// StoredCheckpoint returns the previous process's last checkpoint, or nil if it is missing or unreadable.
func (s *Store) StoredCheckpoint() []byte {
	content := s.readFiles(maxCheckpointBytes, s.opts.Names.Checkpoint)[0].content

	// The rest is left over from a longer checkpoint.
	line, _, _ := bytes.Cut(content, []byte("\n"))
	return parseLine(line)
}

type fileContent struct {
	content []byte
	err     error
}

// readFiles reads the named files, and gives up after diskWait. A blocked system call cannot be interrupted, so
// its goroutine is left to finish on its own.
func (s *Store) readFiles(maxBytes int64, names ...string) []fileContent {
	timeout := time.After(diskWait)
	timedOut := []fileContent{{err: context.DeadlineExceeded}}
	select {
	case s.disk <- struct{}{}:
	case <-timeout:
		return timedOut
	}

	result := make(chan []fileContent, 1)
	go func() {
		defer func() { <-s.disk }()
		files := make([]fileContent, len(names))
		for i, name := range names {
			files[i].content, files[i].err = durable.ReadFile(s.opts.FS, s.path(name), maxBytes)
		}
		result <- files
	}()

	select {
	case files := <-result:
		return files
	case <-timeout:
		return timedOut
	}
}
