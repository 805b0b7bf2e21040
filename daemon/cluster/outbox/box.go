package outbox

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	// MaxOpBytes bounds one operation, so that its delivery fits into an entry.
	MaxOpBytes = 512 << 10

	// defaultMaxBytes is the default of Options.MaxBytes.
	defaultMaxBytes = 64 << 20

	// rewriteBytes is the size from which on a file is rewritten without its delivered operations.
	rewriteBytes = 4 << 20

	// fullRetryAfter is the retry delay in a FullError. If a leader is reachable, operations are delivered by
	// then.
	fullRetryAfter = time.Second
)

// ErrClosed is returned for operations on a closed outbox.
var ErrClosed = api.NewError(api.CodeNotReady, "outbox: closed")

// FailedError refuses an operation because the disk has failed before, or because the outbox file is damaged.
type FailedError struct{ Err error }

func (e *FailedError) Error() string { return "the outbox does not accept writes: " + e.Err.Error() }
func (e *FailedError) Unwrap() error { return e.Err }

// Problem implements api.ClientError.
func (e *FailedError) Problem() *api.Problem {
	return api.NewProblem(api.CodeOutboxFailed, e.Error())
}

// UnsureError reports that the disk failed while an operation was being made durable. If the operation is on disk
// nevertheless, it is delivered after the outbox is opened again.
type UnsureError struct{ Err error }

func (e *UnsureError) Error() string {
	return "it is not known whether the outbox has the write: " + e.Err.Error()
}
func (e *UnsureError) Unwrap() error { return e.Err }

// Problem implements api.ClientError.
func (e *UnsureError) Problem() *api.Problem {
	return api.NewProblem(api.CodeOutcomeUnknown, e.Error())
}

// FullError refuses operations until others have been delivered, because the outbox is full.
type FullError struct {
	Bytes, Limit int64
	RetryAfter   time.Duration
}

func (e *FullError) Error() string {
	return fmt.Sprintf("the outbox is full: %d bytes wait for a leader, limit %d", e.Bytes, e.Limit)
}

// Problem implements api.ClientError.
func (e *FullError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeOutboxFull, e.Error())
	p.RetryAfterMS = e.RetryAfter.Milliseconds()
	return p.Exceeds(float64(e.Bytes), float64(e.Limit), "bytes")
}

// TooLargeError refuses an operation that does not fit into an entry.
type TooLargeError struct{ Bytes, Limit int }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("the write has %d bytes, an operation of an outbox at most %d", e.Bytes, e.Limit)
}

// Problem implements api.ClientError.
func (e *TooLargeError) Problem() *api.Problem {
	return api.NewProblem(api.CodeTooLarge, e.Error()).Exceeds(float64(e.Bytes), float64(e.Limit), "bytes")
}

// KeyMismatchError refuses an operation whose idempotency key belongs to a pending operation with another content.
type KeyMismatchError struct{ First ID }

func (e *KeyMismatchError) Error() string {
	return fmt.Sprintf("the idempotency key was first used in operation %s, for something else", e.First)
}

// Problem implements api.ClientError.
func (e *KeyMismatchError) Problem() *api.Problem {
	return api.NewProblem(api.CodeKeyMismatch, e.Error())
}

// ID identifies an operation.
type ID struct {
	Origin ident.Incarnation
	Seq    uint64
}

// String returns "origin/seq".
func (id ID) String() string { return fmt.Sprintf("%s/%d", id.Origin, id.Seq) }

// Options configures Open. Fields without a comment are required.
type Options struct {
	FS    vfs.FS            // nil: the operating system's
	Dir   string            // holds only the outbox; created when needed
	Owner ident.Incarnation // of the data directory

	// CheckOwner returns an error if the data directory that Dir belongs to is gone. nil: no check.
	CheckOwner func() error

	// MaxBytes bounds the operations that this member accepts; twice that bounds all stored operations. 0: 64 MiB.
	MaxBytes int64

	// RunBytes is about how many bytes one delivery holds: less than an entry, but at least one operation. 0: 256
	// KiB.
	RunBytes int

	// KeepDelivered is about how long the file may keep operations that were delivered. 0: until it is large, or nothing is written.
	KeepDelivered time.Duration

	// OnChange is called when there is something to deliver. It must not block. nil: no callback.
	OnChange func()

	Rand    io.Reader             // source of origins; nil: the operating system's
	Now     func() time.Time      // for stamps; nil: time.Now
	Logger  *slog.Logger          // nil: silent
	Metrics prometheus.Registerer // nil: kept, not exported
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" || o.Owner.IsZero() {
		return o, errors.New("outbox: Dir and Owner are required")
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = defaultMaxBytes
	}
	if o.RunBytes == 0 {
		o.RunBytes = runBytes
	}
	if o.CheckOwner == nil {
		o.CheckOwner = func() error { return nil }
	}
	if o.OnChange == nil {
		o.OnChange = func() {}
	}
	if o.Rand == nil {
		o.Rand = rand.Reader
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

// Box is an open outbox. Its methods may be called from any goroutine.
type Box struct {
	opts    Options
	log     *slog.Logger
	metrics *metrics

	// pending is the number of stored operations. Readers check it before they take a lock.
	pending atomic.Int64

	// ownerCheck is the state of the calls to CheckOwner that IsOwnerMissing makes.
	ownerCheck struct{ isRunning, foundMissing atomic.Bool }

	// io is held while writing to the disk. Lock order: io before mu.
	io struct {
		sync.Mutex
		file          *file  // nil: there is none
		number        uint64 // of the file, or of the last one if there is none
		clock         ident.Clock
		origin        ident.Incarnation // of the operations accepted since the file was last read
		seq           uint64            // of the last operation of that origin
		hash          [16]byte          // its hash
		idle          bool              // nothing was written since the last Tidy
		wait, backoff int               // calls of Tidy until a failed outbox reads its file again, and after that
	}

	mu struct {
		sync.RWMutex
		chains    map[ident.Incarnation]*chain // none is empty
		delivered map[ident.Incarnation]entity.Delivered
		bytes     int64     // of all stored operations
		spent     time.Time // since when the file has delivered operations; zero: it has none
		queue     []*taking
		queued    int64 // bytes of queue
		keys      map[[16]byte]keyed
		index     index
		err       error     // why operations are refused; nil: they are accepted
		sealed    time.Time // until when Take refuses operations, by the monotonic clock
		rejected  uint64    // operations that the log has rejected since Open
	}
}

// taking is an operation that is being accepted. The goroutine that queued it waits for io. If done is true by
// then, another goroutine has already written it.
type taking struct {
	write []byte
	after ident.Stamp
	key   *command.Key

	done bool
	id   ID
	err  error
}

// keyed is the first pending operation of this member with a given idempotency key.
type keyed struct {
	id   ID
	body [16]byte
}

// Open opens the outbox in Dir, or an empty one. If the disk fails or the file is damaged, Open still succeeds:
// the outbox then refuses operations until Tidy can read the file, and Status has the reason. The error concerns only o.
func Open(o Options) (*Box, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	b := &Box{opts: o, log: o.Logger}
	if b.io.origin, err = ident.MakeIncarnation(o.Rand); err != nil {
		return nil, fmt.Errorf("open outbox: %w", err)
	}
	b.mu.chains = map[ident.Incarnation]*chain{}
	b.mu.delivered = map[ident.Incarnation]entity.Delivered{}
	b.mu.keys = map[[16]byte]keyed{}
	b.mu.index = newIndex()
	b.metrics = newMetrics(o.Metrics, b)
	if err := b.load(); err != nil {
		b.fail(err)
	}
	return b, nil
}

// fail makes b refuse operations until it has read its file again.
func (b *Box) fail(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.err == nil {
		b.mu.err = &FailedError{Err: err}
		b.log.Error("outbox failed", slog.String("dir", b.opts.Dir), slog.Any("err", err))
	}
}

// Close waits for calls of Take in progress and closes the file. The stored operations stay on disk. If their file was
// deleted, Close writes it again.
func (b *Box) Close() error {
	b.io.Lock()
	defer b.io.Unlock()
	b.mu.Lock()
	hasFailed := b.mu.err != nil && !errors.Is(b.mu.err, ErrClosed)
	b.mu.err = ErrClosed
	b.mu.Unlock()
	b.takeQueue() // refuses the operations that are still queued
	b.metrics.unregister()

	if pending := b.pending.Load(); pending > 0 && (hasFailed || b.isFileMissing()) {
		if err := b.load(); err != nil {
			b.log.Error("queued writes may not be on disk", slog.String("dir", b.opts.Dir), slog.Int64("operations", pending), slog.Any("err", err))
		}
	}

	if b.io.file == nil {
		return nil
	}
	f := b.io.file
	b.io.file = nil
	if err := f.f.Close(); err != nil {
		return fmt.Errorf("close %s: %w", f.path, err)
	}
	return nil
}

// Take accepts a write as an operation of this member. When Take returns, the operation is durable and visible to
// reads on this member. Its stamp is above after, the newest stamp of the state that the client can have seen.
//
// If the write has the idempotency key and the content of a pending operation, Take returns the ID of that
// operation. Errors: *UnsureError; or, if the operation was not accepted, *TooLargeError, *FullError,
// *FailedError, *KeyMismatchError, ErrSealed, ErrClosed and those of command.CheckOp.
func (b *Box) Take(write []byte, after ident.Stamp) (ID, error) {
	if command.Exceeds(write, MaxOpBytes) {
		return ID{}, &TooLargeError{Bytes: len(write), Limit: MaxOpBytes}
	}
	if err := command.CheckOp(write); err != nil {
		return ID{}, fmt.Errorf("write for the outbox: %w", err)
	}
	t := &taking{write: bytes.Clone(write), after: after, key: keyOf(write)}
	if err := b.admit(t); err != nil {
		return ID{}, err
	}
	b.io.Lock()
	if !t.done {
		b.takeQueue()
	}
	b.io.Unlock()
	if t.err == nil {
		b.opts.OnChange()
	}
	return t.id, t.err
}

// keyOf returns the idempotency key of a write, or that of its only record.
func keyOf(write []byte) *command.Key {
	r := command.MakeRecords(write)
	if key, ok := r.WriteKey(); ok {
		return &key
	}
	if r.Len() == 1 && r.Next() {
		if key, ok := r.Key(); ok {
			return &key
		}
	}
	return nil
}

// admit queues t if there is room.
func (b *Box) admit(t *taking) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	size := int64(len(t.write)) + opOverhead
	switch {
	case b.mu.err != nil:
		return b.mu.err
	case !b.mu.sealed.IsZero() && time.Now().Before(b.mu.sealed):
		return ErrSealed
	case b.mu.bytes+b.mu.queued+size > b.opts.MaxBytes:
		b.metrics.full.Inc()
		return &FullError{Bytes: b.mu.bytes + b.mu.queued, Limit: b.opts.MaxBytes, RetryAfter: fullRetryAfter}
	}
	b.mu.queue = append(b.mu.queue, t)
	b.mu.queued += size
	return nil
}

// takeQueue writes all queued operations with one sync. REQUIRES: io held.
func (b *Box) takeQueue() {
	b.mu.Lock()
	queue, err := b.mu.queue, b.mu.err
	b.mu.queue, b.mu.queued = nil, 0
	b.mu.Unlock()
	if len(queue) == 0 {
		return
	}
	seq, hash := b.io.seq, b.io.hash
	var fresh []op
	came := map[[16]byte]keyed{} // operations with a key in this queue
	for _, t := range queue {
		t.done = true
		if t.err = err; err != nil || b.repeats(t, came) {
			continue
		}
		b.io.clock.Advance(t.after)
		o := op{seq: seq + 1, before: hash, Op: command.Op{Stamp: b.io.clock.Next(b.opts.Now()), Write: t.write}}
		o.hash = command.Chain(hash, b.io.origin, o.seq, o.Op)
		seq, hash, fresh = o.seq, o.hash, append(fresh, o)
		t.id = ID{Origin: b.io.origin, Seq: o.seq}
		if t.key != nil {
			came[t.key.Hash] = keyed{id: t.id, body: t.key.Body}
		}
	}
	if len(fresh) == 0 {
		return
	}
	if err := b.write(runsOf(b.io.origin, b.opts.Owner, fresh)); err != nil {
		b.fail(err)
		for _, t := range queue {
			if t.err == nil && t.id.Origin == b.io.origin && t.id.Seq > b.io.seq {
				t.id, t.err = ID{}, &UnsureError{Err: err}
			}
		}
		return
	}
	b.io.seq, b.io.hash = seq, hash
	b.metrics.taken.Add(float64(len(fresh)))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.publishLocked(b.chainLocked(b.io.origin, b.opts.Owner), fresh)
	maps.Copy(b.mu.keys, came)
}

// repeats completes t if its idempotency key was used before.
func (b *Box) repeats(t *taking, came map[[16]byte]keyed) bool {
	if t.key == nil {
		return false
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	first, ok := b.mu.keys[t.key.Hash]
	if !ok {
		first, ok = came[t.key.Hash]
	}
	switch {
	case !ok:
		return false
	case first.body != t.key.Body:
		t.err = &KeyMismatchError{First: first.id}
	default:
		t.id = first.id
	}
	return true
}

// write makes runs durable. REQUIRES: io held.
func (b *Box) write(runs []command.Outbox) (err error) {
	start := time.Now()
	b.io.idle = false
	if b.io.file != nil {
		err = b.io.file.append(runs)
	} else {
		err = b.create(runs)
	}
	b.metrics.sync.Observe(time.Since(start).Seconds())
	if err != nil {
		return err
	}

	if err := durable.CheckLinked(b.opts.FS, b.io.file.path, b.io.file.f); err != nil {
		return err
	}
	return b.opts.CheckOwner()
}

// create writes runs to the next file, which becomes the open one. It does not recreate a deleted data directory.
// REQUIRES: as rewrite.
func (b *Box) create(runs []command.Outbox) error {
	if err := b.opts.CheckOwner(); err != nil {
		return err
	}

	f, err := createFile(b.opts.FS, b.opts.Dir, b.io.number+1, runs)
	if err != nil {
		return err
	}
	b.io.file = f
	b.io.number++
	return nil
}

// rewrite writes the stored operations to the next file and removes the others. REQUIRES: io held, or exclusive
// access to b.
func (b *Box) rewrite() error {
	b.mu.Lock()
	b.mu.spent = time.Time{}
	b.mu.Unlock()
	runs := b.Snapshot()
	old := b.io.file
	if b.io.file = nil; old != nil {
		_ = old.f.Close() // everything in it was synced
	}
	if len(runs) > 0 {
		if err := b.create(runs); err != nil {
			return err
		}
	}
	return b.removeOthers()
}

// removeOthers removes every file but the open one, the oldest first. REQUIRES: as rewrite.
func (b *Box) removeOthers() error {
	fs, dir := b.opts.FS, b.opts.Dir
	numbers, err := listFiles(fs, dir)
	if err != nil {
		return err
	}
	for _, n := range numbers {
		if b.io.file != nil && n == b.io.number {
			continue
		}
		if err := fs.Remove(fs.PathJoin(dir, fileName(n))); err != nil {
			return fmt.Errorf("remove %s: %w", fs.PathJoin(dir, fileName(n)), err)
		}
	}
	return durable.SyncDir(fs, dir)
}

// Tidy frees disk space used by delivered operations. It rewrites a large file that consists mostly of them, and any file
// that has had some for KeepDelivered. It removes the file when nothing is pending and no operation was written since the last
// call. It writes a deleted file again, and after a failure it reopens the outbox, with backoff. Call it about once a second.
func (b *Box) Tidy() {
	b.io.Lock()
	defer b.io.Unlock()
	b.mu.RLock()
	held, failed := b.mu.bytes, b.mu.err
	overdue := b.opts.KeepDelivered > 0 && !b.mu.spent.IsZero() && b.opts.Now().Sub(b.mu.spent) >= b.opts.KeepDelivered
	b.mu.RUnlock()
	if failed != nil {
		b.reopen(failed)
		return
	}
	if b.isFileMissing() {
		if err := b.load(); err != nil {
			b.fail(err)
		}
		return
	}

	idle := b.io.idle
	b.io.idle = true
	if f := b.io.file; f == nil || !overdue && (held != 0 || !idle) && (f.bytes < rewriteBytes || f.bytes < 2*held) {
		return
	}
	if err := b.rewrite(); err != nil {
		b.fail(err)
	}
}

// chainLocked returns the chain of an origin, and creates it if necessary. REQUIRES: mu held.
func (b *Box) chainLocked(origin, owner ident.Incarnation) *chain {
	c, ok := b.mu.chains[origin]
	if !ok {
		c = &chain{origin: origin, owner: owner}
		b.mu.chains[origin] = c
	}
	return c
}

// publishLocked adds operations to a chain. REQUIRES: mu held.
func (b *Box) publishLocked(c *chain, fresh []op) {
	if len(fresh) == 0 {
		return
	}
	c.ops = union(c.ops, fresh)
	for _, o := range fresh {
		b.mu.bytes += o.bytes()
		b.mu.index.add(c.origin, o)
		if key := keyOf(o.Write); key != nil && c.owner == b.opts.Owner {
			if _, ok := b.mu.keys[key.Hash]; !ok {
				b.mu.keys[key.Hash] = keyed{id: ID{Origin: c.origin, Seq: o.seq}, body: key.Body}
			}
		}
	}
	b.pending.Add(int64(len(fresh)))
}

// Delivered removes the operations of a chain up to d.Seq, because this member's state contains them. Call it
// before the state is read at that position. rejected lists the places of those that the log has rejected in whole or in
// part, in ascending order. It returns how many of these it held.
func (b *Box) Delivered(origin ident.Incarnation, d entity.Delivered, rejected ...uint64) (lost int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if d.Seq < b.mu.delivered[origin].Seq {
		return 0
	}
	b.mu.delivered[origin] = d
	c, ok := b.mu.chains[origin]
	if !ok || c.forked != "" {
		return 0
	}
	if seq := contradicts(c.ops, d); seq != 0 {
		b.forkLocked(c, forkedAt(origin, seq).Error())
		return 0
	}
	rest := after(c.ops, d.Seq)
	gone := c.ops[:len(c.ops)-len(rest)]
	if len(gone) > 0 && b.mu.spent.IsZero() {
		b.mu.spent = b.opts.Now()
	}
	for _, o := range gone {
		b.mu.bytes -= o.bytes()
		if _, isRejected := slices.BinarySearch(rejected, o.seq); isRejected {
			lost++
		}
		if key := keyOf(o.Write); key != nil && b.mu.keys[key.Hash].id == (ID{Origin: origin, Seq: o.seq}) {
			delete(b.mu.keys, key.Hash)
		}
	}
	b.mu.index.drop(origin, gone)
	b.pending.Add(-int64(len(gone)))
	b.mu.rejected += uint64(lost)
	b.metrics.rejected.Add(float64(lost))
	b.metrics.delivered.Add(float64(len(gone) - lost))
	if c.ops = rest; len(rest) == 0 {
		delete(b.mu.chains, origin)
	}
	return lost
}

// Forked marks a chain that the log refuses permanently: it is kept, but not delivered.
func (b *Box) Forked(origin ident.Incarnation, why string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c, ok := b.mu.chains[origin]; ok && c.forked == "" {
		b.forkLocked(c, why)
	}
}

func (b *Box) forkLocked(c *chain, why string) {
	c.forked = why
	b.log.Error("outbox chain cannot be delivered", slog.Any("origin", c.origin), slog.Int("operations", len(c.ops)), slog.String("why", why))
}

// Chain describes a chain with operations to deliver.
type Chain struct {
	Origin ident.Incarnation
	Own    bool      // of this member, from this Open or an earlier one
	First  uint64    // place of the first operation to deliver
	Came   time.Time // when operations of another member's chain last arrived
}

// Due returns one delivery for each chain that has one and that pick accepts, this member's chains first.
func (b *Box) Due(pick func(Chain) bool) []command.Outbox { return b.deliveries(pick, false) }

// DueAcrossGaps is like Due, but includes the chains whose next operation is neither held nor delivered. That happens
// if a recovery has lost the entries that delivered it.
func (b *Box) DueAcrossGaps(pick func(Chain) bool) []command.Outbox { return b.deliveries(pick, true) }

func (b *Box) deliveries(pick func(Chain) bool, acrossGaps bool) []command.Outbox {
	if b.pending.Load() == 0 {
		return nil
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	var all []command.Outbox
	for _, own := range []bool{true, false} {
		for _, c := range b.sortedLocked() {
			done := b.mu.delivered[c.origin]
			if rest := after(c.ops, done.Seq); acrossGaps && len(rest) > 0 {
				done = entity.Delivered{Seq: rest[0].seq - 1}
			}

			ops := due(c.ops, done, b.opts.RunBytes)
			if c.forked != "" || len(ops) == 0 || (c.owner == b.opts.Owner) != own {
				continue
			}
			if pick(Chain{Origin: c.origin, Own: own, First: ops[0].seq, Came: c.came}) {
				all = append(all, runsOf(c.origin, c.owner, ops)...)
			}
		}
	}
	return all
}

func (b *Box) sortedLocked() []*chain { return slices.SortedFunc(maps.Values(b.mu.chains), byOrigin) }

// Status describes the stored operations.
type Status struct {
	Pending  int   // operations that are not in this member's state
	Foreign  int   // those of them that other members accepted
	Bytes    int64 // of memory, approximately
	MaxBytes int64
	// Oldest is the stamp of the oldest operation; 0: there is none.
	Oldest ident.Stamp
	Chains int
	// Spans describes the chains that can be delivered, up to maxSpans.
	Spans []Span
	// Rejected counts the operations that the log has rejected since Open.
	Rejected uint64
	// Forked are the chains that cannot be delivered.
	Forked []ident.Incarnation
	// Failed is why operations are refused; nil: they are accepted.
	Failed error
}

// Status returns the present status.
func (b *Box) Status() Status {
	b.mu.RLock()
	defer b.mu.RUnlock()
	s := Status{Pending: int(b.pending.Load()), Bytes: b.mu.bytes, MaxBytes: b.opts.MaxBytes, Chains: len(b.mu.chains), Failed: b.mu.err}
	s.Rejected = b.mu.rejected
	for _, c := range b.sortedLocked() {
		if c.owner != b.opts.Owner {
			s.Foreign += len(c.ops)
		}
		if c.forked != "" {
			s.Forked = append(s.Forked, c.origin)
		} else if len(s.Spans) < maxSpans {
			s.Spans = append(s.Spans, Span{Origin: c.origin, Last: c.ops[len(c.ops)-1].seq, Ops: len(c.ops)})
		}
		if first := c.ops[0].Stamp; s.Oldest == 0 || first < s.Oldest { // stamps increase along a chain
			s.Oldest = first
		}
	}
	return s
}
