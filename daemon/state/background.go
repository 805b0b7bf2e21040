package state

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"math"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// Unless a flush or a compaction is urgent, it pauses after each paceBytes of its output: pauseFactor times as long as it has
	// worked, and at most maxPause.
	paceBytes   = 64 << 10
	pauseFactor = 4
	maxPause    = 20 * time.Millisecond

	// dueSublevels is the number of overlapping layers of new tables at which a compaction begins. Signals change keys all over
	// their tables, so a compaction rewrites these tables whole, however few layers it merges into them.
	dueSublevels = 4
	// urgentSublevels is the number of overlapping layers of new tables from which on compactions do not pause. Each layer slows reads.
	urgentSublevels = 8

	// compactionCategory is what Pebble passes to the file system for the output of a compaction.
	compactionCategory vfs.DiskWriteCategory = "pebble-compaction"
)

// background decides how flushes and compactions write their files. It leaves a small store to Pebble's defaults: there, the
// work takes milliseconds, and more files would cost more than they save.
type background struct {
	bulky []byte // see Options
	limit int64  // see layerLimit

	large     atomic.Bool  // the store had at least flushBytes when the last flush began
	waiting   atomic.Int32 // calls that wait for a flush, or for all background work
	unflushed atomic.Int64 // the size of the layer that gets the commits
	sublevels atomic.Int32 // when the last flush began

	pieces atomic.Pointer[[]piece] // of the running Reclaim: no new file spans two of them; nil: none runs
}

// span returns whether a file that begins at the key first gets the faster compression, and the key before which the file must end; nil: anywhere.
//
// A compaction rewrites everything between the first and the last key of a new file, and every flush has keys in low and in high
// tables. So a file ends before each bulky table: the next file begins at the first key that has changed, and the values before
// that key stay where they are.
func (bg *background) span(first []byte) (fast bool, end []byte) {
	if pieces := bg.pieces.Load(); pieces != nil {
		return false, nextPiece(*pieces, first)
	}
	if !bg.large.Load() {
		return false, nil
	}

	// The faster compression is MinLZ instead of Snappy, except on arm64. Every version of Tidal reads both.
	for _, table := range bg.bulky {
		if end := []byte{table}; bytes.Compare(first, end) < 0 {
			return true, end
		}
	}
	return true, nil
}

// hurry makes all background work urgent until done is called.
func (bg *background) hurry() (done func()) {
	bg.waiting.Add(1)
	return func() { bg.waiting.Add(-1) }
}

// throttle returns how long a flush waits for compactions at this number of layers. A compaction of a large store takes longer than a
// write may wait for its majority, so a load that is too fast is slowed down in steps, long before it has to stop.
func throttle(sublevels int32) time.Duration {
	const from, step = 12, 50 * time.Millisecond
	if sublevels > maxSublevels {
		return math.MaxInt64
	}
	return time.Duration(max(sublevels-from, 0)) * step
}

// pause returns how long a compaction or a flush pauses after it has worked for some time.
func (bg *background) pause(compaction bool, worked time.Duration) time.Duration {
	behind := bg.unflushed.Load() >= bg.limit/4 // commits would soon wait for the flush
	if compaction {
		behind = bg.sublevels.Load() >= urgentSublevels
	}
	if behind || bg.waiting.Load() > 0 {
		return 0
	}
	return min(pauseFactor*worked, maxPause)
}

// paced returns f, a new table, with pauses in its writes. Otherwise a flush and a compaction occupy two processors for a second,
// and on all members at once, because members apply the same entries. A compaction that begins later also merges more layers in one pass.
func (bg *background) paced(f vfs.File, c vfs.DiskWriteCategory, sleep func(time.Duration)) vfs.File {
	if !bg.large.Load() {
		return f
	}
	w := &pausingWriter{to: f, since: time.Now(), pause: func(worked time.Duration) {
		if d := bg.pause(c == compactionCategory, worked); d > 0 {
			sleep(d)
		}
	}}
	return &bufferedFile{File: f, buffer: bufio.NewWriterSize(w, paceBytes)}
}

// pausingWriter pauses after each write.
type pausingWriter struct {
	to    io.Writer
	pause func(worked time.Duration)
	since time.Time // the end of the last pause
}

func (w *pausingWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	w.pause(time.Since(w.since))
	w.since = time.Now()
	return n, err
}

// bufferedFile is a file that is written from its beginning to its end, and not read before it is synced.
type bufferedFile struct {
	vfs.File
	buffer *bufio.Writer
}

func (f *bufferedFile) Write(b []byte) (int, error) { return f.buffer.Write(b) }
func (f *bufferedFile) Sync() error                 { return errors.Join(f.buffer.Flush(), f.File.Sync()) }
func (f *bufferedFile) SyncData() error             { return errors.Join(f.buffer.Flush(), f.File.SyncData()) }
func (f *bufferedFile) Close() error                { return errors.Join(f.buffer.Flush(), f.File.Close()) }

func (f *bufferedFile) SyncTo(n int64) (full bool, err error) {
	if err := f.buffer.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(n)
}
