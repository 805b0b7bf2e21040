// Package state is the Pebble store of one group.
//
// The raft log serves as Pebble's write-ahead log: Pebble runs without its own. One batch carries the
// effects of a run of committed entries together with the position after them, all or nothing. Commits go to a
// layer in memory, which views read through (head.go). A flush gives Pebble the net effect of a whole layer, while
// commits fill the next one (flush.go). After a crash the store has an earlier position, never one within a batch,
// and the caller replays the log from there. So the log must keep every entry after FlushedIndex.
//
// The store fails closed: after the first error on a write path it changes nothing of its data on the disk, every
// later call returns that error, and the owner is notified once (Options.OnFatal). See fuse.go.
//
// Keys begin with a table byte. Table 0x00 belongs to this package; daemon/model/entity declares the others.
//
// Start with Batch for writes and View for reads.
package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/state/layer"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// formatMajorVersion is the version of Pebble's format. Only a feature activation raises it, because
	// an older binary cannot open a store with a newer format.
	formatMajorVersion = pebble.FormatTableFormatV6

	// memtableBytes bounds a memtable. Pebble flushes a batch of half that size as it is, and at once. In the foreground, the store
	// must begin each flush itself.
	memtableBytes, foregroundMemtableBytes = 1 << 20, 16 << 20

	// defaultCacheBytes is the size of the cache for blocks.
	defaultCacheBytes = 32 << 20

	// defaultBaseBytes is Pebble's default for the size of the level below the new tables.
	defaultBaseBytes = 64 << 20

	// maxSublevels is the number of overlapping layers of new tables above which commits wait until a
	// compaction has removed some.
	maxSublevels = 40
)

// ErrClosed is returned by every call after Close.
var ErrClosed = api.NewError(api.CodeNotReady, "state: closed")

// Options configures Create and Open. Every field but Dir may be zero.
type Options struct {
	FS vfs.FS // nil: the operating system's
	// Dir holds the store and nothing else. Required; absolute where FS has no working directory.
	Dir    string
	Logger *slog.Logger
	// Metrics registers the metrics while the store is open. Wrap it with a group label if a process has
	// several groups. nil: not exported.
	Metrics prometheus.Registerer
	// CacheBytes is the memory for blocks. Commits that are not flushed may take twice as much besides, see layerLimit and headroom.
	// 0: 32 MiB.
	CacheBytes int64
	// Budget is the memory for the caches of reads, which the store shares with others; see CacheOf. nil: the store has its own.
	Budget *memory.Budget
	// Reads are the requests to which the Tasks of the store give way; nil: there are none.
	Reads *budget.Pool
	// DerivedBytes is the size of the store's own budget. 0: 512 MiB.
	DerivedBytes int64
	// Bulky are the tables with large values that rarely change, ascending. See background.span.
	Bulky []byte
	// SharesDisk says that the store is one of several that may compact at the same time. On a small disk its compactions are smaller.
	SharesDisk bool
	// KeepFreeBytes makes a commit wait while its flush and its compaction would leave less free space than this, see StopWaiting.
	// 0: commits do not wait for space.
	KeepFreeBytes uint64
	// OnWait is called repeatedly with the free space that a commit needs once it has waited for a second, and with 0 when a
	// wait ends. It must not block or call the store.
	OnWait func(needBytes uint64)
	// Foreground makes Open and Flush do what Pebble otherwise does in the background, so that file
	// operations have a fixed order. For the simulator and for tests.
	Foreground bool
	// OnFatal is called with the error by which the store failed closed, at most once and only after
	// Open has returned. It may be called on any goroutine and with locks held: it must not block or
	// call the store. It should cause another goroutine to call Close.
	OnFatal func(error)
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		return o, errors.New("state: Dir is required")
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.OnWait == nil {
		o.OnWait = func(uint64) {}
	}
	if o.CacheBytes == 0 {
		o.CacheBytes = defaultCacheBytes
	}
	if o.Budget == nil {
		o.Budget = memory.NewBudget(o.DerivedBytes)
	}
	return o, nil
}

// Store is an open store. Position, FlushedIndex, Get and NewView may be called from any goroutine; only
// one goroutine at a time may commit batches; any may call Flush.
type Store struct {
	engine   io.Closer // Pebble, see pebbleOf; nil: it could not be opened
	fs       vfs.FS
	log      *slog.Logger
	dir      string
	fuse     *fuse
	metrics  *metrics
	obsolete *obsolete // nil: not in foreground mode
	// compacted receives an element when a flush or a compaction ends. Its buffer holds one.
	compacted chan struct{}

	// copies is the directory of the checkpoints; nil: none was made yet.
	copies atomic.Pointer[string]

	positionKey   []byte // or standInKey
	position      atomic.Pointer[Position]
	heads         heads
	flushed       atomic.Uint64
	background    background
	room          room
	derived       derived
	reclaimed     atomic.Bool   // no key was written or removed since Reclaim last succeeded
	bulkDeletions atomic.Uint64 // see BulkDeletions
	erasure       erasure
	headroom      headroom

	// write is held during a commit or a flush.
	write struct {
		sync.Mutex
		// flush is the flush that began last. nil: none since Open.
		flush   *flush
		running sync.WaitGroup // has its goroutine
		layer   *layer.Layer   // gets the commits
		moment  moment         // after the last commit
	}

	tasks    context.Context // ends with Close; nil: the store has no Tasks
	endTasks context.CancelCauseFunc
	reads    *budget.Pool // see Options

	// users counts calls and views under way; Close waits for them.
	users struct {
		sync.Mutex
		sync.WaitGroup
		closed bool
	}
}

// Create makes a store with fill's writes and pos in Dir, which must not contain one. The store is
// durable when Create returns nil. After an error the caller must remove the contents of Dir.
func Create(o Options, pos Position, fill func(*Batch) error) (err error) {
	if len(pos.Conf.GetVoters()) == 0 {
		return fmt.Errorf("create state at %s: the configuration has no voters", pos.Applied)
	}
	s, err := open(o, true)
	if err != nil {
		return err
	}
	defer closing.Into(&err, s)
	if err := s.beginHeads(); err != nil {
		return err
	}
	b := s.NewBatch()
	defer closing.Into(&err, b)
	if err := fill(b); err != nil {
		return fmt.Errorf("fill new state in %s: %w", o.Dir, err)
	}
	return b.Commit(pos)
}

// Open opens a store made by Create or by an install. It fails if the disk fails, or if the store is
// missing or corrupt; it never creates a store or repairs one.
func Open(o Options) (*Store, error) {
	s, err := open(o, false)
	if err != nil {
		return nil, err
	}
	err = s.findPosition()
	if err == nil {
		err = s.fuse.arm(o.OnFatal)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open state in %s: %w", o.Dir, err), s.abandon())
	}
	return s, nil
}

// findPosition reads the position of the store and makes it durable.
//
// This is necessary because the data read may be in the page cache only, if a process was killed between
// writing and syncing Pebble's manifest. Any flush, even an empty one, makes Pebble write and sync a new
// manifest.
func (s *Store) findPosition() error {
	if err := s.checkManifest(); err != nil {
		return err
	}
	err := s.beginHeads()
	s.write.moment = s.heads.now.moment
	pos := s.write.moment.position
	found := pos.Conf != nil
	if err == nil && !found {
		s.positionKey = standInKey
		pos, found, err = positionIn(pebbleOf(s), standInKey)
	}
	if err != nil {
		return err
	}
	if !found {
		return fmt.Errorf("read the position: %w", pebble.ErrNotFound)
	}
	s.position.Store(&pos)
	s.derived.announced = s.write.moment.revision
	if err := s.loadBacklog(); err != nil {
		return err
	}
	_, err = s.Flush()
	return err
}

// checkManifest returns a *durable.CorruptError if the store does not see its newest pairs. Pebble takes a damaged
// record of its manifest for the end of the file. If that record has the newest sequence number, the tables stay, and
// all pairs above an earlier number are invisible.
func (s *Store) checkManifest() error {
	db := pebbleOf(s)
	b := db.NewBatch()
	defer b.Close()
	if err := errors.Join(b.LogData(nil, nil), db.Apply(b, pebble.NoSync)); err != nil { // changes nothing, and gets a number
		return err
	}
	levels, err := db.SSTables()
	if err != nil {
		return err
	}
	for _, t := range slices.Concat(levels...) {
		if t.LargestSeqNum >= b.SeqNum() {
			return &durable.CorruptError{File: "manifest", Detail: fmt.Sprintf("it ends before table %s was added", t.FileNum)}
		}
	}
	return nil
}

func open(o Options, fresh bool) (*Store, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if fresh {
		err = durable.MkdirAll(o.FS, o.Dir, 0o700)
	} else if _, err = o.FS.Stat(o.Dir); err != nil {
		err = fmt.Errorf("open state: %w", err) // otherwise Pebble would create the directory
	}
	if err != nil {
		return nil, err
	}
	s := &Store{fs: o.FS, log: o.Logger, dir: o.Dir, positionKey: positionKey, fuse: newFuse(), compacted: make(chan struct{}, 1)}
	s.background.bulky = o.Bulky
	s.reads = o.Reads
	s.erasure.turn = make(chan struct{}, 1)
	s.room = newRoom(o)
	s.derived.budget = o.Budget
	if o.Foreground {
		s.obsolete = &obsolete{}
	}
	s.tasks, s.endTasks = context.WithCancelCause(context.Background())
	s.position.Store(&Position{})
	if s.metrics, err = newMetrics(o.Metrics, s); err != nil {
		return nil, err
	}
	usage, _ := o.FS.GetDiskUsage(o.Dir) // Without it the size is 0, which means unknown.
	s.background.limit, s.write.layer = layerLimit(o.CacheBytes, usage.TotalBytes), layer.New()
	cache := newBlockCache(&s.headroom, o, s.background.limit)
	defer cache.Unref()
	filter := bloom.FilterPolicy(10)
	opts := &pebble.Options{
		Cache:              cache,
		DisableWAL:         true,
		ErrorIfExists:      fresh,
		ErrorIfNotExists:   !fresh,
		EventListener:      listenerOf(s),
		FormatMajorVersion: formatMajorVersion,
		FS:                 &fusedFS{FS: o.FS, fuse: s.fuse, dir: o.Dir, copies: &s.copies, obsolete: s.obsolete, background: &s.background},
		Logger:             logger{log: o.Logger, fuse: s.fuse},
		MemTableSize:       memtableBytes,
		// Pebble compacts at half as many layers as this says.
		L0CompactionThreshold: 2 * dueSublevels,
		// Pebble's own stalls wait for flushes and compactions forever, and would block Close when those
		// fail. Commits wait in startFlushLocked instead.
		MemTableStopWritesThreshold: 1 << 20,
		L0StopWritesThreshold:       1 << 20,
		DisableAutomaticCompactions: o.Foreground,
		DisableTableStats:           o.Foreground,
	}
	if o.Foreground {
		opts.MemTableSize = foregroundMemtableBytes
	} else {
		opts.MaxManifestFileSize = 1 // A manifest is replaced as often as Pebble allows, because it keeps erased keys.
	}
	opts.Experimental.CompactionScheduler = &scheduler{fuse: s.fuse}
	opts.Experimental.SpanPolicyFunc = func(first []byte) (pebble.SpanPolicy, []byte, error) {
		fast, end := s.background.span(first)
		return pebble.SpanPolicy{PreferFastCompression: fast}, end, nil
	}
	fitToDisk(opts, usage.TotalBytes, o.SharesDisk)
	s.room.baseBytes = cmp.Or(opts.LBaseMaxBytes, defaultBaseBytes)
	for i := range opts.Levels {
		opts.Levels[i].FilterPolicy = filter
	}
	db, err := pebble.Open(o.Dir, opts)
	if db != nil {
		s.engine = db
	}
	if err := errors.Join(s.fuse.error(), err); err != nil {
		return nil, errors.Join(fmt.Errorf("open pebble in %s: %w", o.Dir, err), s.abandon())
	}
	if s.obsolete != nil {
		s.removeObsolete(s.fuse.intact)
	}
	return s, nil
}

// fitToDisk makes the tables smaller on a small disk. A compaction needs room for about ten tables beside its input, and has to fit
// into the reserve of the disk, which is an eighth of one below 2 GiB.
func fitToDisk(opts *pebble.Options, diskBytes uint64, shared bool) {
	if diskBytes == 0 || diskBytes >= 2<<30 {
		return
	}
	for i := range opts.TargetFileSizes {
		opts.TargetFileSizes[i] = max(int64(diskBytes>>10), 64<<10)
	}
	tables := 32 // of the level below the new tables, as by default
	if shared {
		tables = 8
	}
	opts.LBaseMaxBytes = int64(tables) * opts.TargetFileSizes[0]
	opts.L0CompactionThreshold = 0          // Pebble's default: a compaction of more layers needs more room
	opts.L0CompactionFileThreshold = tables // or a single layer grows to 500 tables, which one compaction may read
}

// abandon releases what a failed open has acquired, and returns the errors of doing so.
func (s *Store) abandon() error {
	s.metrics.unregister()
	s.fuse.release()
	if s.engine == nil {
		return nil
	}
	return s.closePebble()
}

// closePebble waits for the goroutine of a flush that has failed, and closes Pebble.
func (s *Store) closePebble() error {
	s.write.running.Wait()
	s.write.layer = nil // Others may keep a pointer to a closed store.
	return errors.Join(s.heads.close(), s.engine.Close())
}

// listenerOf returns the callbacks by which Pebble reports background work to the store.
func listenerOf(s *Store) *pebble.EventListener {
	signal := func() {
		select {
		case s.compacted <- struct{}{}:
		default:
		}
	}
	return &pebble.EventListener{
		BackgroundError: func(err error) {
			s.fuse.blow(err)
			s.fuse.pause(errorPause)
		},
		DataCorruption: func(info pebble.DataCorruptionInfo) { s.fuse.blow(fmt.Errorf("%s: %w", info.Path, info.Details)) },
		ManifestCreated: func(info pebble.ManifestCreateInfo) {
			if info.Err == nil {
				s.erasure.manifest.Store(info.Path)
			}
		},
		CompactionEnd: func(pebble.CompactionInfo) { signal() },
		FlushEnd: func(info pebble.FlushInfo) {
			s.metrics.flush.Observe(info.TotalDuration.Seconds())
			signal()
		},
	}
}

// Position returns the position of the newest commit.
func (s *Store) Position() Position { return *s.position.Load() }

// IsStandIn reports whether the store lacks the data of its position, see Batch.StandIn.
func (s *Store) IsStandIn() bool { return slices.Equal(s.positionKey, standInKey) }

// enter makes Close wait until the matching leave.
func (s *Store) enter() error {
	s.users.Lock()
	defer s.users.Unlock()
	if s.users.closed {
		return ErrClosed
	}
	s.users.Add(1)
	return nil
}

func (s *Store) leave() { s.users.Done() }

// Close waits until every view is closed, then flushes and closes the store. If the store had failed,
// Close returns that error. A second Close returns ErrClosed.
func (s *Store) Close() error {
	s.users.Lock()
	if s.users.closed {
		s.users.Unlock()
		return ErrClosed
	}
	s.users.closed = true
	s.users.Unlock()
	s.endTasks(ErrClosed)
	defer s.background.hurry()()
	s.users.Wait()
	s.write.Lock()
	defer s.write.Unlock()
	s.derived.release()
	_ = s.flushLocked() // the fuse keeps its error
	s.metrics.unregister()
	s.fuse.release()
	closeErr := s.closePebble()
	if err := errors.Join(s.fuse.error(), closeErr); err != nil {
		return fmt.Errorf("close state in %s: %w", s.dir, err)
	}
	return nil
}
