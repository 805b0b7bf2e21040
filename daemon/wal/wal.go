// Package wal is the raft log of one group on disk: segments of checksummed frames. Each frame holds the
// whole HardState together with the entries that were appended with it.
//
// Guarantees:
//
//   - After a crash at any point, Open returns the frames that were synced, in order, and at most the one
//     frame that was being written. An entry is never restored without its HardState.
//   - Open distinguishes a write that the crash cut short from damage: it leaves out and counts the former,
//     and returns a *CorruptError for the latter. It truncates nothing in a damaged log.
//   - After a failed write or sync every later call fails, because after a failed sync the page cache
//     may differ from the disk.
//   - Append fails if the file that it wrote to has been deleted, moved or replaced.
//
// The caller decides which entries may be dropped: that depends on commit, the state and the followers.
// Term and vote are also stored in datadir, which outlives a log; the caller compares them.
//
// Start with Log.Append, which makes a write durable. The file format is in format.go, and the crash analysis in
// DESIGN.md.
package wal

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// ErrClosed is returned by every call after Close.
var ErrClosed = errors.New("log closed")

// Options configures Create and Open. Dir is required.
type Options struct {
	Dir   string
	Group ident.GroupID

	// SegmentBytes is the preallocated size of a segment: an append that would exceed it begins the next
	// segment. 0 means 64 MiB; at most 1 GiB.
	SegmentBytes int64
	// FirstSegmentBytes is the size of the first segment, and the room that the tail gets when a log is
	// opened. It is small because Create and Open return only after zeroing it. 0 means 4 MiB, or
	// SegmentBytes if that is less.
	FirstSegmentBytes int64

	// Foreground makes Append prepare the next segment's file itself instead of a goroutine, so that
	// file operations have a fixed order. For the simulator and for tests.
	Foreground bool

	// Dependencies. nil: the operating system, crypto/rand, no logging, no metrics.
	FS      vfs.FS
	Rand    io.Reader
	Logger  *slog.Logger
	Metrics prometheus.Registerer
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("log: Dir is required")
	}
	o.SegmentBytes = cmp.Or(o.SegmentBytes, 64<<20)
	o.FirstSegmentBytes = cmp.Or(o.FirstSegmentBytes, min(4<<20, o.SegmentBytes))
	if o.SegmentBytes < 0 || o.SegmentBytes > maxSegmentBytes {
		return o, fmt.Errorf("log: SegmentBytes is %d, expected up to %d", o.SegmentBytes, int64(maxSegmentBytes))
	}
	if o.FirstSegmentBytes < 0 || o.FirstSegmentBytes > o.SegmentBytes {
		return o, fmt.Errorf("log: FirstSegmentBytes is %d, expected up to SegmentBytes, %d", o.FirstSegmentBytes, o.SegmentBytes)
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.Rand == nil {
		o.Rand = rand.Reader
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

// Frame is what one raft Ready asks to store. A nil HardState means that the newest one is unchanged.
type Frame struct {
	HardState *pb.HardState
	Entries   []*pb.Entry
}

// Log is the open log of one group.
//
// Append, Seal, DropHead and Close exclude each other; reads run concurrently. Lock order: writer, then mu.
type Log struct {
	opts    Options
	metrics *metrics

	writer struct {
		sync.Mutex
		buf     []byte      // the encoded frame; reused
		refs    []ref       // of that frame; reused
		entries []*pb.Entry // of that frame; reused
		spare   *spare

		// lazy: the commit of the newest HardState is ahead of the one on disk, see Append.
		lazy   bool
		closed bool
	}

	mu struct {
		sync.RWMutex
		// The fields below are written with both writer and mu held, so holding either is enough to read
		// them.

		// index contains only durable entries.
		index
		// failed is set once: by the first failed write or sync, or by Close.
		failed error
	}
}

// Create makes a log in Dir that begins after base, for a bootstrap or an install. hs is its initial
// HardState; nil means base's term and no vote. Its commit must be base.Index. Dir must not contain a
// log yet. When Create returns, everything is durable.
func Create(o Options, base ident.EntryID, hs *pb.HardState) error {
	o, err := o.withDefaults()
	if err != nil {
		return err
	}
	h := segmentHeader{group: o.Group, id: 1, base: base, hs: hardState{term: base.Term, commit: base.Index}}
	if hs != nil {
		h.hs = makeHardState(hs)
	}
	if h.hs.commit != base.Index || h.hs.term < base.Term {
		return fmt.Errorf("create log after entry %s: hard state has term %d, commit %d", base, h.hs.term, h.hs.commit)
	}
	if err := durable.MkdirAll(o.FS, o.Dir, 0o700); err != nil {
		return err
	}
	names, err := segmentNames(o.FS, o.Dir)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		return fmt.Errorf("create log in %s: it holds %s already", o.Dir, names[0].name)
	}
	if h.salt, err = drawSalt(o.Rand); err != nil {
		return err
	}
	f, err := createZeroed(o.FS, o.Dir, nextName, o.FirstSegmentBytes, nil)
	if err != nil {
		return err
	}
	_, err = begin(o.FS, o.Dir, nextName, f, h, o.FirstSegmentBytes)
	return errors.Join(err, f.Close())
}

// Open reads the log in Dir back, repairs a torn tail, and prepares the log for appends. If the log is
// damaged and must not be used, Open returns a *CorruptError and changes nothing.
func Open(o Options) (_ *Log, _ Recovered, err error) {
	o, err = o.withDefaults()
	if err != nil {
		return nil, Recovered{}, err
	}
	s, err := scan(o.FS, o.Dir, o.Group, nil)
	if err != nil {
		return nil, Recovered{}, err
	}
	l := &Log{opts: o, metrics: newMetrics(o.Group)}
	if err = o.takeOver(s); err == nil {
		err = l.metrics.set.Export(o.Metrics)
	}
	if err != nil {
		return nil, Recovered{}, errors.Join(err, s.close())
	}
	if s.torn > 0 {
		l.metrics.torn.Inc()
		o.Logger.Warn("torn tail of the log left out", slog.Any("group", o.Group),
			slog.Uint64("index", s.lastIndex()), slog.Int64("bytes", s.torn))
	}
	l.mu.index = s.index
	l.metrics.segments.Set(float64(len(s.segments)))
	l.writer.spare = newSpare(o.FS, o.Dir, o.Group, o.SegmentBytes, o.Foreground, o.Logger)
	return l, s.recovered(), nil
}

// takeOver prepares the log that s has read for appends by this process. It removes leftovers and
// replaces each file whose last sync may have failed in an earlier process by a copy. That is the tail,
// and if the tail holds no frame yet also the segment before it, whose seal was the last write.
func (o *Options) takeOver(s *scanned) error {
	if err := removeLeftovers(o.FS, o.Dir, s.dropped); err != nil {
		return err
	}
	tail := s.tail()
	if n := len(s.segments); n > 1 && tail.end == segmentHeaderBytes {
		sealed := s.segments[n-2]
		if err := copySegment(o.FS, o.Dir, sealed, nil, sealed.end); err != nil {
			return err
		}
	}

	var mark []byte
	if tail.end > segmentHeaderBytes {
		mark = appendEndMark(nil, tail.checksumSeed, tail.end)
	}
	return copySegment(o.FS, o.Dir, tail, mark, min(tail.end+o.FirstSegmentBytes, o.SegmentBytes))
}

// Append adds frames, in order, and returns when they are durable. It makes one write and one sync for
// all of them: one frame on disk with the newest HardState and the entries that no later frame of the
// call overwrites. The entries then become readable.
//
// With sync false, frames that only move commit are kept in memory; they are written with the next
// frame, or by Close. Everything else is always synced before the next write, so a crash can damage only
// the last frame.
//
// A frame whose first entry is at or below the last index overwrites the entries from there on; an
// overwrite at or below commit is refused. After an error every later call returns the same error.
// Append does not keep references to the entries.
func (l *Log) Append(frames []Frame, sync bool) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if l.mu.failed != nil {
		return l.mu.failed
	}
	for len(frames) > 0 {
		n, err := l.appendSome(frames, sync)
		if err != nil {
			return l.fail(fmt.Errorf("append to the log after index %d: %w", l.mu.lastIndex(), err))
		}
		frames = frames[n:]
	}
	return nil
}

// TestDisk writes to the log's disk and syncs it, as Append would, but leaves the log unchanged. After an error every
// later call returns the same error.
func (l *Log) TestDisk() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if l.mu.failed != nil {
		return l.mu.failed
	}

	tail := l.mu.tail()
	err := tail.rewriteLastByte()
	if err == nil {
		err = l.checkLinked(tail)
	}
	if err != nil {
		return l.fail(fmt.Errorf("test the disk of the log: %w", err))
	}
	return nil
}

// checkLinked returns an error unless the file of s is still the one that Open would find.
func (l *Log) checkLinked(s *segment) error {
	return durable.CheckLinked(l.opts.FS, l.opts.FS.PathJoin(l.opts.Dir, s.name()), s.file)
}

// rewriteLastByte overwrites the last byte of s with itself, and syncs it. Without a dirty page, a sync need not reach
// the disk.
func (s *segment) rewriteLastByte() error {
	last := make([]byte, 1)
	if _, err := s.file.ReadAt(last, s.end-1); err != nil {
		return err
	}
	if _, err := s.file.WriteAt(last, s.end-1); err != nil {
		return err
	}
	return s.file.SyncData()
}

// gatherBytes is the size at which a frame on disk takes no further raft frames, and the size of the
// largest encode buffer that is kept for reuse.
const gatherBytes = 16 << 20

// appendSome appends the first n of frames, at least one, as one frame on disk.
func (l *Log) appendSome(frames []Frame, sync bool) (n int, err error) {
	w, x := &l.writer, &l.mu.index
	defer func() {
		clear(w.entries) // the entries belong to the caller
		w.entries = w.entries[:0]
	}()
	f, size := frame{hs: x.hs}, 0
	for ; n < len(frames) && (n == 0 || size < gatherBytes); n++ {
		if err := l.gather(&f, frames[n]); err != nil {
			return 0, err
		}
		for _, e := range frames[n].Entries {
			size += recordBytes(e)
		}
	}
	if len(w.entries) == 0 && f.hs.term == x.hs.term && f.hs.vote == x.hs.vote {
		// Only commit has changed, or nothing.
		w.lazy = w.lazy || f.hs != x.hs
		if !w.lazy || !sync {
			l.publish(f)
			return n, nil
		}
	}
	return n, l.write(f)
}

// gather merges a frame into f and w.entries.
func (l *Log) gather(f *frame, in Frame) error {
	w := &l.writer
	if len(in.Entries) > 0 {
		first := in.Entries[0].GetIndex()
		if first <= f.hs.commit {
			return fmt.Errorf("entry %d/%d overwrites what is committed, up to index %d", in.Entries[0].GetTerm(), first, f.hs.commit)
		}
		if len(w.entries) > 0 {
			// If in.Entries begin after the end, there is a gap, which check reports.
			from := w.entries[0].GetIndex()
			keep := min(max(first, from)-from, uint64(len(w.entries)))
			clear(w.entries[keep:])
			w.entries = w.entries[:keep]
		}
		w.entries = append(w.entries, in.Entries...)
	}
	if in.HardState == nil {
		return nil
	}
	last := l.mu.lastIndex()
	if n := len(w.entries); n > 0 {
		last = w.entries[n-1].GetIndex()
	}
	next := makeHardState(in.HardState)
	if err := f.hs.checkNext(next, last); err != nil {
		return err
	}
	f.hs = next
	return nil
}

// write makes f with the gathered entries durable, and then readable.
func (l *Log) write(f frame) error {
	w, x := &l.writer, &l.mu.index
	records := 0
	w.refs = w.refs[:0]
	for _, e := range w.entries {
		if t := e.GetType(); t < 0 || t > math.MaxUint8 {
			return fmt.Errorf("entry %d/%d has type %d", e.GetTerm(), e.GetIndex(), t)
		}
		w.refs = append(w.refs, ref{id: ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()}})
		if records += recordBytes(e); records > maxFrameBytes-2*frameHeaderBytes {
			return fmt.Errorf("frame of more than %d bytes", int64(maxFrameBytes))
		}
	}
	f.refs = w.refs
	if err := x.check(f); err != nil {
		return err
	}
	tail := x.tail()
	// Reserve room for the frame that seals the segment.
	if need := int64(frameBytes(records) + frameBytes(0)); tail.end+need > tail.size && tail.end > segmentHeaderBytes {
		if err := l.rotate(); err != nil {
			return err
		}
	}
	if err := l.writeFrame(x.tail(), f, w.entries); err != nil {
		return err
	}
	if err := l.checkLinked(x.tail()); err != nil {
		return err
	}
	l.publish(f)
	w.lazy = false
	if tail = x.tail(); tail.end*2 >= tail.size {
		w.spare.ask()
	}
	return nil
}

// writeFrame writes f to the end of s and syncs it.
func (l *Log) writeFrame(s *segment, f frame, entries []*pb.Entry) error {
	w := &l.writer
	w.buf = appendFrame(w.buf[:0], &s.segmentHeader, s.checksumSeed, s.end, f, entries)
	n := len(w.buf)
	if !f.sealed {
		w.buf = appendEndMark(w.buf, s.checksumSeed, s.end+int64(n))
	}
	if _, err := s.file.WriteAt(w.buf, s.end); err != nil {
		return fmt.Errorf("write %d bytes at offset %d of %s: %w", n, s.end, s.name(), err)
	}
	start := time.Now()
	err := s.file.SyncData()
	if err != nil {
		return fmt.Errorf("sync %d bytes at offset %d of %s: %w", n, s.end, s.name(), err)
	}
	l.metrics.fsync.Observe(time.Since(start).Seconds())
	l.metrics.appended.Add(float64(n))
	l.mu.Lock() // Retention measures the log without waiting for the disk.
	s.end += int64(n)
	l.mu.Unlock()
	if n > gatherBytes {
		w.buf = nil
	}
	return nil
}

// rotate begins the next segment. The new file is durable before the tail is sealed, and the seal is
// durable before the new segment gets a frame. The rotation takes effect with the seal.
func (l *Log) rotate() error {
	w, x := &l.writer, &l.mu.index
	tail := x.tail()
	h := segmentHeader{group: l.opts.Group, id: tail.id + 1, base: x.lastID(), hs: x.hs}
	var err error
	if h.salt, err = drawSalt(l.opts.Rand); err != nil {
		return err
	}
	temp, kind, f := spareName, "spare", w.spare.take()
	if f == nil {
		temp, kind = nextName, "fresh"
		if f, err = createTemp(l.opts.FS, l.opts.Dir, temp); err != nil {
			return err
		}
		_ = f.Preallocate(0, l.opts.SegmentBytes) // best effort
	}
	next, err := begin(l.opts.FS, l.opts.Dir, temp, f, h, l.opts.SegmentBytes)
	if err == nil {
		err = l.writeFrame(tail, frame{hs: x.hs, sealed: true}, nil)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.mu.Lock()
	x.segments = append(x.segments, next)
	l.mu.Unlock()
	l.metrics.rotations.WithLabelValues(kind).Inc()
	l.metrics.segments.Inc()
	return nil
}

func (l *Log) publish(f frame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.apply(f)
}

// fail makes every later call on the log return err.
func (l *Log) fail(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.failed = err
	return err
}

// DropHead removes whole segments, oldest first, whose entries are all below index keep, which is at
// most commit+1. It never removes the tail. Reads of dropped entries return raft.ErrCompacted; reads in
// progress complete. After a failed removal every later call fails.
func (l *Log) DropHead(keep uint64) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	x := &l.mu.index
	if l.mu.failed != nil {
		return l.mu.failed
	}
	if keep > x.hs.commit+1 {
		return fmt.Errorf("drop the log below index %d: commit is %d", keep, x.hs.commit)
	}
	n := x.droppable(keep)
	if n == 0 {
		return nil
	}
	if l.writer.lazy {
		// The dropped entries were committed: the HardState on disk must include that commit index.
		if err := l.write(frame{hs: x.hs}); err != nil {
			return l.fail(fmt.Errorf("write commit %d before dropping the log below index %d: %w", x.hs.commit, keep, err))
		}
	}
	if err := l.drop(n); err != nil {
		return l.fail(fmt.Errorf("drop the log below index %d: %w", keep, err))
	}
	return nil
}

// drop removes the n oldest segments. It replaces the file head first: that decides which segments
// belong to the log.
func (l *Log) drop(n int) error {
	if err := writeHead(l.opts.FS, l.opts.Dir, l.mu.segments[n].id); err != nil {
		return err
	}
	l.mu.Lock()
	old := l.mu.dropHead(n)
	l.mu.Unlock()
	l.metrics.segments.Sub(float64(n))
	var names []string
	var errs []error
	for _, s := range old {
		names = append(names, s.name())
		errs = append(errs, s.release())
	}
	return errors.Join(append(errs, removeAll(l.opts.FS, l.opts.Dir, names))...)
}

// FirstIndex returns the index of the first entry; LastIndex()+1 if there is none.
func (l *Log) FirstIndex() uint64 { return l.Base().Index + 1 }

// Base returns the entry before the first one.
func (l *Log) Base() ident.EntryID {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.base
}

// LastIndex returns the index of the last durable entry; Base().Index if there is none.
func (l *Log) LastIndex() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.lastIndex()
}

// Commit returns the newest commit index given to Append, whether written or only in memory.
func (l *Log) Commit() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.hs.commit
}

// Term returns the term of entry i, or of Base: raft.ErrCompacted below that, raft.ErrUnavailable
// above LastIndex.
func (l *Log) Term(i uint64) (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case l.mu.failed != nil:
		return 0, l.mu.failed
	case i < l.mu.base.Index:
		return 0, raft.ErrCompacted
	case i > l.mu.lastIndex():
		return 0, raft.ErrUnavailable
	}
	return l.mu.term(i), nil
}

// Entries returns the entries in [lo, hi), at least one, up to about maxBytes of them, in newly
// allocated memory. Errors: raft.ErrCompacted if lo is below FirstIndex, raft.ErrUnavailable if hi is
// above LastIndex+1, a *CorruptError if the data on disk differs from what was written.
func (l *Log) Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error) {
	runs, n, err := l.plan(lo, hi, maxBytes)
	if err != nil || n == 0 {
		return nil, err
	}
	records, entries := make([]record, n), make([]*pb.Entry, n)
	next := 0
	for _, r := range runs {
		if err == nil {
			err = r.read(records[next:], lo+uint64(next))
		}
		next += len(r.positions)
		err = errors.Join(err, r.segment.release())
	}
	if err != nil {
		return nil, err
	}
	for i := range records {
		entries[i] = &records[i].entry
	}
	return entries, nil
}

// run is a range of consecutive entries that one read fetches. It holds a reference to its segment.
type run struct {
	segment   *segment
	positions []position
}

// maxGap is the largest number of bytes between two entries (frame headers, overwritten entries) that is
// read along with them rather than skipped by a second read.
const maxGap = 4 << 10

// plan finds the first n entries of [lo, hi), up to maxBytes.
func (l *Log) plan(lo, hi, maxBytes uint64) (runs []run, n int, err error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case l.mu.failed != nil:
		return nil, 0, l.mu.failed
	case lo <= l.mu.base.Index:
		return nil, 0, raft.ErrCompacted
	case hi > l.mu.lastIndex()+1:
		return nil, 0, raft.ErrUnavailable
	}
	var total uint64
	for i := lo; i < hi; {
		s := l.mu.holder(i)
		from, start := i, s.positions.seek(i-s.first)
		at := start
		for end := min(hi, s.next()); i < end; i++ {
			previousEnd := at.end
			p := s.positions.next(&at)
			if i > from && p.off-previousEnd > maxGap {
				break
			}
			if total += uint64(p.len); total > maxBytes && i > lo {
				hi = i
				break
			}
		}
		if i > from {
			s.refs.Add(1)
			runs = append(runs, run{s, s.positions.read(start, i-from)})
		}
	}
	return runs, int(hi - min(lo, hi)), nil
}

// read fetches the entries of r, the first of which has index lo.
func (r run) read(into []record, lo uint64) error {
	s, from, last := r.segment, r.positions[0].off, r.positions[len(r.positions)-1]
	buf := make([]byte, last.off+last.len-from)
	if err := readAt(s.file, buf, int64(from)); err != nil {
		return fmt.Errorf("read %d entries from index %d in log segment %s: %w", len(r.positions), lo, s.name(), err)
	}
	for i, p := range r.positions {
		index := lo + uint64(i)
		if err := into[i].decode(buf[p.off-from:p.off-from+p.len], s.checksumSeed, index); err != nil {
			return &CorruptError{s.name(), int64(p.off), index, err.Error()}
		}
	}
	return nil
}

// Close writes a commit index that Append kept in memory, waits for the background goroutine, and closes
// the files. Reads in progress complete. Every later call returns ErrClosed, or the error that had
// failed the log before.
func (l *Log) Close() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if l.writer.closed {
		return nil
	}
	l.writer.closed = true
	var errs []error
	if l.mu.failed == nil && l.writer.lazy {
		if err := l.write(frame{hs: l.mu.hs}); err != nil {
			errs = append(errs, fmt.Errorf("write commit %d: %w", l.mu.hs.commit, err))
		}
	}
	errs = append(errs, l.writer.spare.stopAndWait())
	l.mu.Lock()
	l.mu.failed = cmp.Or(l.mu.failed, ErrClosed)
	segments := l.mu.segments
	l.mu.Unlock()
	for _, s := range segments {
		errs = append(errs, s.release())
	}
	l.metrics.set.Unregister()
	return errors.Join(errs...)
}
