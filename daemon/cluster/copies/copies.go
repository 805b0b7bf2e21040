// Package copies keeps this member's copies of shards: the parts of sharded collections that it stores.
//
// A copy is a store in DIR/N, fed from the replicated log. One reader reads the entries that the replica has applied, in
// order, and package feeder applies them to the copies. Each copy has an index of its own, up to which it has applied
// the log, and one up to which its effects are on the disk. Members report both to each other, and the leader computes
// from them which log entries may be dropped (shard.Retain).
//
// The copies of a new shard begin without data. Later, a member fetches a snapshot of another member's copy (fetch.go), and goes
// on from there with its own log. If that log begins too late, or no copy is left to fetch, it replays the logs of other
// members (replay.go). Meanwhile it is not ready (ready.go). An operator can hand it a copy from a backup (restored.go).
//
// What it guarantees: a copy reflects exactly one index of the log. A copy that cannot continue, or that is damaged,
// serves nothing, and its data is replaced only by a complete copy. A copy is deleted only when a placement that is newer
// than the copy gives the shard to others. If the shard was reset, the copy is moved to DIR/kept instead.
//
// Callers: member (runs the Manager), lifecycle (the retention of the log), ops (reads).
package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/feeder"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	// readBytes is about how much of the log the copies apply in one batch.
	readBytes = 4 << 20
	// gatherFor is how long entries are collected for one batch while no read waits for them. Each copy commits each batch,
	// however few of its records are in it.
	gatherFor = 25 * time.Millisecond
	// flushEvery is how often copies make durable what they have applied. The log keeps it until then.
	flushEvery = 5 * time.Second
	// againAfter is when copies are updated again after an error.
	againAfter = time.Second
	// hopeFor is how long a read waits for entries that the copy need not reflect. Then it gets what there is: while more is
	// written than copies can follow, readers would get nothing otherwise.
	hopeFor = 150 * time.Millisecond
	// cacheBytes is the size of a copy's cache for blocks and memtables. Under load, two memtables take 16 MiB of it.
	cacheBytes = 24 << 20

	// youngShard is how many entries may follow the beginning of a shard for a copy to begin without data and serve at once.
	youngShard = 1024
)

// Replica is the replica whose log the copies follow. *replica.Replica implements it.
type Replica interface {
	View() *state.View
	// Entries returns the log entries in [lo, hi), at least one, up to maxBytes.
	Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error)
	FirstIndex() uint64
	// AppliedBytes returns the size of the payloads that it has applied since it was opened.
	AppliedBytes() uint64
	// WaitApplied returns when the state reflects index.
	WaitApplied(ctx context.Context, index uint64) error
}

// Options configures New. Every field without a remark is required.
type Options struct {
	FS   vfs.FS
	Dir  string // holds copies and nothing else; made when there is the first one
	Self func() ident.MemberID
	// Cluster is the id of the cluster, once there is one.
	Cluster func() ident.ClusterID
	// Replica returns the open replica, if its data may be served.
	Replica func() (Replica, error)
	// Fetch asks a member for a snapshot of its copy of the shard r.Group. It fills in who asks.
	Fetch func(ctx context.Context, from ident.MemberID, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error)
	// Members returns the members whose logs can be read, this one first.
	Members func() []ident.MemberID
	// ReadLog reads the log of one of them. It fills in who asks.
	ReadLog func(ctx context.Context, from ident.MemberID, r peer.LogRequest) (peer.LogReply, error)
	// Reserve is the free space that a fetched copy must leave on the disk.
	Reserve func() uint64
	// Rate and Load limit how fast a copy is sent, see snapshot.StagerOptions. They may be zero.
	Rate  int64
	Load  func() snapshot.Load
	Scrub integrity.Pace // may be zero
	// Scrubbed has the time of the last scrub of the copies; nil: it is not kept.
	Scrubbed integrity.Stamp
	// Budget and Reads are shared by all copies, see state.Options. They may be nil.
	Budget *memory.Budget
	Reads  *budget.Pool
	// OnOpen receives the store of each copy that was opened, and Cold reports without blocking whether its caches of reads are
	// not warm yet. They may be nil.
	OnOpen func(*state.Store)
	Cold   func(*state.Store) bool

	Now        func() time.Time
	Beat       beat.Beat
	Foreground bool // nothing runs beside the caller, who calls Round and Flush
	Logger     *slog.Logger
}

// Manager keeps the copies of this member, and knows those of the others. It is safe for concurrent use.
type Manager struct {
	known
	repairs
	opts Options
	wake chan struct{} // capacity 1
	// waiting counts the reads that wait for a copy to advance.
	waiting atomic.Int32

	// turn is held by what changes the list of copies, or has them apply entries. It guards the fields up to failures.
	// Lock order: turn -> mu.
	turn sync.Mutex
	// schemas are the collections, and schemaSum is the digest of the records from which they were loaded.
	schemas   apply.Schemas
	schemaSum state.Sum
	loaded    bool // Dir was read
	leftover  bool // there may be a copy that is to be deleted
	// unfinished has, by shard, a change of the directory of a closed copy that has failed; see attempt.
	unfinished map[int]func() error

	complained string // the error of the last step; empty: it had none

	// failures is set if copies have failed that may be sound on the disk: they are opened again.
	failures atomic.Bool

	// flushing is held during Flush. unflushed counts the bytes of the entries that were applied since the last one began.
	flushing  sync.Mutex
	unflushed atomic.Uint64
	// stored is how many of the replica's AppliedBytes the copies have applied too.
	stored atomic.Uint64

	// sending is held while this member sends a copy: one at a time.
	sending sync.Mutex
	fetches fetches
	// prefetching has the unfinished transfers of Prefetch, by shard.
	prefetching map[int]*snapshot.Fetcher

	newcomer newcomer
	// offers has the shards of which a restored copy waits for the placement to name this member.
	offers atomic.Pointer[[]int]

	mu struct {
		sync.RWMutex
		held []*held // by number
	}
}

// held is a copy that this member has on its disk.
type held struct {
	number  int
	store   *state.Store // nil: it did not open, and the next two are not usable
	copy    feeder.Copy
	stager  *snapshot.Stager
	failed  atomic.Pointer[error]
	checked atomic.Pointer[checked] // the last one; nil: none since it was opened
	bytes   atomic.Int64            // of its files, at the last flush
	refetch atomic.Bool             // an operator has asked to replace it

	open    context.Context // ends when the copy is to be closed
	closing context.CancelFunc

	mu struct {
		sync.Mutex
		advanced chan struct{} // closed when the copy has applied more, or has failed
	}
}

// errBehind: the log does not have what a copy needs next.
var errBehind = errors.New("the log no longer contains the next entry for this copy")

// useless reports whether a copy with this error is no better after it was opened again.
func useless(err error) bool {
	return errors.Is(err, errBehind) || errors.Is(err, errDiffers) || errors.Is(err, errDamaged) || pebble.IsCorruptionError(err)
}

// NoCopyError reports that this member cannot read a shard.
type NoCopyError struct {
	Shard int
	Err   error // nil: it holds no copy
}

func (e *NoCopyError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("this member has no copy of shard %d", e.Shard)
	}
	return fmt.Sprintf("the copy of shard %d on this member cannot be read: %v", e.Shard, e.Err)
}

// Unwrap returns the cause.
func (e *NoCopyError) Unwrap() error { return e.Err }

// New returns a Manager. It opens nothing.
func New(o Options) *Manager {
	m := &Manager{opts: o, wake: make(chan struct{}, 1), unfinished: map[int]func() error{}, prefetching: map[int]*snapshot.Fetcher{}}
	m.repairs = repairs{m}
	m.self, m.now, m.own = o.Self, o.Now, m.Reports
	m.known.mu.peers = map[ident.MemberID]reported{}
	m.fetches.m, m.fetches.stuck, m.fetches.mu.all = m, map[int]int{}, map[int]*fetch{}
	return m
}

// Poke has the reader look for a replica, and for a new placement. It does not block.
func (m *Manager) Poke() { beat.Wake(m.wake) }

// Run feeds the copies until ctx ends. Without shards it does nothing but wait.
func (m *Manager) Run(ctx context.Context) {
	var others sync.WaitGroup
	defer others.Wait()
	began := false
	for ctx.Err() == nil {
		r, next, err := m.advance(ctx)
		if r != nil {
			if !began {
				others.Go(func() {
					for range m.opts.Beat.Ticks(ctx, flushEvery) {
						m.Flush()
					}
				})
				others.Go(func() {
					for range m.opts.Beat.Ticks(ctx, fetchEvery) {
						m.fetches.round(ctx)
					}
				})
				others.Go(func() {
					for range m.opts.Beat.Ticks(ctx, restEvery) {
						m.rest()
					}
				})
				others.Go(func() { m.scrubAgain(ctx) })
				began = true
			}
			if err = r.WaitApplied(ctx, next); err == nil {
				if m.waiting.Load() == 0 {
					pause(ctx, m.wake, time.After(gatherFor))
				}
				continue
			}
		}
		var again <-chan time.Time
		if err != nil { // the disk may be full, or the replica have too many callers
			again = time.After(againAfter)
		}
		pause(ctx, m.wake, again) // the replica is closed, or there are no shards
	}
}

func pause(ctx context.Context, wake <-chan struct{}, end <-chan time.Time) {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-end:
	}
}

// Round brings the copies up to the state of the replica, and fetches those that are missing.
func (m *Manager) Round() {
	_, _, _ = m.advance(context.Background())
	m.fetches.round(context.Background())
}

// Close closes the copies. Run must have ended.
func (m *Manager) Close() error {
	m.EndPrefetch()
	m.mu.Lock()
	all := m.mu.held
	m.mu.held = nil
	m.mu.Unlock()
	var errs []error
	for _, h := range all {
		errs = append(errs, h.close())
	}
	return errors.Join(errs...)
}

// close closes the store. The error of one that has failed is known.
func (h *held) close() error {
	h.closing()
	if h.stager != nil {
		h.stager.Close()
	}
	if h.store == nil {
		return nil
	}
	if err := h.store.Close(); h.alive() {
		return err
	}
	return nil
}

func (m *Manager) all() []*held {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Clone(m.mu.held)
}

// advance brings the copies up to the state of the replica, and returns the replica and the next entry to wait for; nil:
// there is no open replica, there are no shards, or ctx has ended.
func (m *Manager) advance(ctx context.Context) (Replica, uint64, error) {
	for ctx.Err() == nil {
		r, next, more, err := m.step()
		if err != nil {
			return nil, 0, err
		}
		if m.flushDue() {
			m.Flush()
		}
		if !more {
			return r, next, nil
		}
	}
	return nil, 0, nil
}

// step is one part of advance. It holds a view of the replica only for so long, because the replica cannot be closed
// meanwhile. more reports that another part is left.
func (m *Manager) step() (r Replica, next uint64, more bool, err error) {
	m.turn.Lock()
	defer m.turn.Unlock()
	defer func() {
		if err == nil {
			m.complained = ""
		} else if err.Error() != m.complained {
			m.complained = err.Error()
			m.opts.Logger.Error("copies of shards not updated", slog.Any("err", err))
		}
	}()
	if r, err = m.opts.Replica(); err != nil {
		return nil, 0, false, nil
	}
	applied := r.AppliedBytes()
	view := r.View()
	defer view.Close()
	p, err := apply.Placement(view)
	if err != nil || p.Version == 0 {
		return nil, 0, false, err
	}
	if err := m.settle(view, p); err != nil {
		return nil, 0, false, err
	}
	if m.failures.Swap(false) {
		m.reopen()
		m.leftover = true // a copy that did not open could not be compared with the placement
	}
	if err := m.follow(view, p, r.FirstIndex()); err != nil {
		return nil, 0, false, err
	}
	next = view.Position().Applied.Index + 1
	m.applied.Store(next - 1)
	if more, err = m.read(r, view); err == nil && !more {
		m.stored.Store(applied)
		more, err = m.index(view)
	}
	return r, next, more, err
}

// follow opens, creates and deletes copies as the placement p in view says. first is the first index of the log.
func (m *Manager) follow(view *state.View, p shard.Placement, first uint64) (err error) {
	if err := m.load(); err != nil {
		return err
	}
	was := m.Placement()
	if was.Version == p.Version && !m.leftover {
		return nil
	}
	m.leftover = false
	defer func() { m.leftover = m.leftover || err != nil }()
	span, err := apply.VoidSpan(view)
	if err != nil {
		return err
	}
	wanted, all := p.HeldBy(m.opts.Self()), m.all()
	defer func() { m.keep(all) }() // also after an error: some may be closed
	for _, h := range slices.Clone(all) {
		if h.number > len(p.Shards) {
			continue // a directory that this cluster has not made
		}
		began := p.Shards[h.number-1].First
		again := was.Version > 0 && was.Shards[h.number-1].First != began // also without what cannot be read
		if h.store == nil && !again || h.store != nil && slices.Contains(wanted, h.number) && h.applied() >= began.Index {
			continue
		}
		if h.store != nil && h.applied() > view.Position().Applied.Index { // the state may still have an old placement
			m.leftover = true
			continue
		}
		all = slices.DeleteFunc(all, func(x *held) bool { return x == h })
		if h.store == nil || h.applied() < began.Index {
			if err := errors.Join(h.close(), m.attempt(h.number, func() error { return m.opts.moveAside(h.number, began.Index) })); err != nil {
				return fmt.Errorf("move the former copy of shard %d aside: %w", h.number, err)
			}
		} else if err := errors.Join(h.close(), m.attempt(h.number, func() error { return m.opts.discard(h.number) })); err != nil {
			return fmt.Errorf("delete the copy of shard %d: %w", h.number, err)
		}
	}
	for _, n := range wanted {
		if find(all, n) != nil || m.unfinished[n] != nil {
			continue
		}
		begin := p.Shards[n-1].Begin()
		if at := begin.Index; begin != p.Shards[n-1].First || first > at+1 || span.After > at || span.Upto > at+youngShard {
			continue // it is fetched or rebuilt
		}
		if err := m.opts.create(n, state.Position{Applied: begin, Conf: view.Position().Conf}); err != nil {
			return fmt.Errorf("create a copy of shard %d: %w", n, err)
		}
		all = append(all, m.open(n))
	}
	m.place(p, view.Position().Applied.Index)
	return nil
}

// keep makes all the copies of this member.
func (m *Manager) keep(all []*held) {
	slices.SortFunc(all, func(a, b *held) int { return cmp.Compare(a.number, b.number) })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.held = all
}

// open opens a copy. One that does not open is held as failed: its data stays for an operator.
func (m *Manager) open(n int) *held {
	h := &held{number: n, copy: feeder.Copy{Shard: n}}
	h.open, h.closing = context.WithCancel(context.Background())
	h.mu.advanced = make(chan struct{})
	o := m.opts.store(m.opts.dir(n))
	o.OnFatal = func(err error) { m.fail(h, err) }
	store, err := state.Open(o)
	if err == nil {
		h.store = store
		h.bytes.Store(m.opts.size(n))
		h.copy.Copy, err = apply.NewCopy(store)
	}
	if err == nil {
		h.copy.ConvertInBackground()
		h.stager, err = m.opts.newStager(n, store)
	}
	if err != nil {
		m.fail(h, err)
	} else if m.opts.OnOpen != nil {
		m.opts.OnOpen(store)
	}
	return h
}

// reopen opens the copies again that have failed. They continue from what is on the disk, because the log still has what
// they had applied since.
func (m *Manager) reopen() {
	all := m.all()
	for i, h := range all {
		if err := h.failed.Load(); err == nil || useless(*err) {
			continue
		}
		_ = h.close()
		all[i] = m.open(h.number)
		all[i].refetch.Store(h.refetch.Load())
	}
	m.keep(all)
}

// fail takes a copy out of service. Only the first error counts.
func (m *Manager) fail(h *held, err error) {
	if h.failed.CompareAndSwap(nil, &err) {
		m.opts.Logger.Error("copy of a shard failed", slog.Int("shard", h.number), slog.Any("err", err))
		h.notify()
	}
}

func (h *held) alive() bool { return h.failed.Load() == nil }

// applied returns the last entry that the copy reflects. REQUIRES: the copy has opened.
func (h *held) applied() uint64 { return h.store.Position().Applied.Index }

// notify ends the waits for the copy to advance; those that need more wait again.
func (h *held) notify() {
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.mu.advanced)
	h.mu.advanced = make(chan struct{})
}

// read has the copies apply the next entries that view reflects, and reports whether more are left.
func (m *Manager) read(r Replica, view *state.View) (more bool, err error) {
	end := view.Position().Applied.Index + 1
	lo := end
	live := slices.DeleteFunc(m.all(), func(h *held) bool { return !h.alive() })
	for _, h := range live {
		lo = min(lo, h.applied()+1)
	}
	if lo == end {
		return false, nil
	}
	span, err := apply.VoidSpan(view)
	if err != nil {
		return false, err
	}
	if least := max(r.FirstIndex(), span.After+1); lo < least {
		for _, h := range live {
			if h.applied()+1 < least {
				m.fail(h, errBehind)
			}
		}
		return true, nil
	}
	free := m.opts.free()
	if free < m.opts.Reserve()/2 { // the mark at which the member refuses all writes
		return false, errNoRoom
	}
	entries, err := r.Entries(lo, end, readBytes)
	if err != nil {
		return false, fmt.Errorf("read the log from index %d on: %w", lo, err)
	}
	entries, check := upToCheck(entries)
	if err := m.loadSchemas(view); err != nil {
		return false, err
	}
	f := m.feeder(live...)
	f.MaxDeletions = min(free/deletionBytes+1, api.MaxRecords) // Each reads its item, so a few bytes of log can be much work.
	if !m.opts.Foreground {
		f.Parallel = len(live)
	}
	f.Done = func(number int, err error) error {
		if h := find(live, number); err != nil {
			m.fail(h, err)
		} else {
			h.notify()
		}
		return nil // The other copies continue.
	}
	fed, err := f.FeedFrom(view, entries)
	if err != nil {
		return false, err
	}
	for _, e := range entries[:fed] {
		m.unflushed.Add(uint64(len(e.GetData())))
		m.stored.Add(uint64(len(e.GetData())))
	}
	for _, h := range live {
		if check == entries[fed-1] && h.applied() == check.GetIndex() {
			h.check(check)
		}
	}
	return lo+uint64(fed) < end, nil
}

// feeder returns a feeder of the given copies. REQUIRES: turn is held, and the schemas are loaded.
func (m *Manager) feeder(copies ...*held) feeder.Feeder {
	f := feeder.Feeder{Placement: m.Placement(), Schemas: m.schemas}
	for _, h := range copies {
		f.Copies = append(f.Copies, &h.copy)
	}
	return f
}

// index has the copies index some items of collections whose settings for the search have changed, and reports whether there
// were any.
func (m *Manager) index(view *state.View) (some bool, err error) {
	if err := m.loadSchemas(view); err != nil {
		return false, err
	}
	postponed := false
	for _, h := range m.all() {
		if !h.alive() || !h.copy.Sweeping() && m.opts.below(indexReserves) {
			postponed = postponed || h.alive() && h.copy.Behind()
			continue
		}
		more, err := h.copy.Index(m.schemas)
		if err != nil {
			m.fail(h, err)
		}
		some = some || more
	}
	if postponed && !some {
		return false, errNoRoom // so that it is tried again without a new entry
	}
	return some, nil
}

// loadSchemas loads the collections in view, if any has changed.
func (m *Manager) loadSchemas(view *state.View) (err error) {
	sums := view.Position().Digest.Sums
	if len(sums) > 0 && m.schemas != nil && sums[entity.SumCollections] == m.schemaSum {
		return nil
	}
	if m.schemas, err = apply.LoadShardSchemas(view); err == nil && len(sums) > 0 {
		m.schemaSum = sums[entity.SumCollections]
	}
	return err
}

// Read calls from with a view of this member's copy of a shard, once that reflects index least, and hope if it does soon.
// Errors: *NoCopyError, the cause of ctx, those of from.
func (m *Manager) Read(ctx context.Context, number int, least, hope uint64, from func(*state.View) error) error {
	var h *held
	var err error
	if hope > least {
		soon, cancel := context.WithTimeout(ctx, hopeFor)
		h, _ = m.at(soon, number, hope)
		cancel()
	}
	if h == nil {
		if h, err = m.at(ctx, number, least); err != nil {
			return err
		}
	}
	view := h.store.NewView()
	defer view.Close()
	return from(view)
}

// at returns this member's copy of a shard, once that reflects index least. Errors: *NoCopyError, the cause of ctx.
func (m *Manager) at(ctx context.Context, number int, least uint64) (*held, error) {
	h := find(m.all(), number)
	if h == nil {
		return nil, &NoCopyError{Shard: number}
	}
	if h.alive() && h.applied() < least {
		m.waiting.Add(1)
		defer m.waiting.Add(-1)
		m.Poke()
	}
	for {
		h.mu.Lock()
		advanced := h.mu.advanced
		h.mu.Unlock()
		if err := h.failed.Load(); err != nil {
			return nil, &NoCopyError{Shard: number, Err: *err}
		}
		if h.applied() >= least {
			return h, nil
		}
		select {
		case <-advanced:
		case <-h.open.Done():
			return nil, &NoCopyError{Shard: number}
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for the copy of shard %d to apply index %d: %w", number, least, context.Cause(ctx))
		}
	}
}

// find returns the copy of a shard, or nil.
func find(all []*held, number int) *held {
	if i := slices.IndexFunc(all, func(h *held) bool { return h.number == number }); i >= 0 {
		return all[i]
	}
	return nil
}
