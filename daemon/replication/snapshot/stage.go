package snapshot

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// chunkBytes is the size of a chunk.
	chunkBytes = 256 << 10
)

// Store is the state from which artifacts are made. *state.Store implements it.
type Store interface {
	Checkpoint(dir string, read func(*state.View) error) error
	FlushedIndex() uint64
	TableBytes() uint64
	Erasures() uint64
	EraseThrough(ctx context.Context, index uint64) (bool, error)
}

// StagerOptions configures NewStager. Fields without a comment are required.
type StagerOptions struct {
	FS      vfs.FS
	Dir     string // holds only artifacts
	Cluster ident.ClusterID
	Group   ident.GroupID // 0 is a valid group
	Self    ident.MemberID
	Store   Store // its owner closes it after the Stager

	TTL          time.Duration // how long an artifact is offered to further consumers; 0: 10 min
	PinAge       time.Duration // maximum age of a pin; 0: 30 min
	MaxTransfers int           // at the same time; 0: 2
	Rate         int64         // bytes a second, of all transfers together; 0: unlimited
	// Load returns the load by client writes, which have priority over transfers; nil: transfers ignore it.
	Load func() Load
	// PinEnded is called when a consumer has not reached its artifact in time and the log no longer keeps entries
	// for it. It must not block. nil: no callback.
	PinEnded func(consumer ident.MemberID, index uint64)
	// Foreground uses no other goroutines, so that file operations have a fixed order.
	Foreground bool

	Now     func() time.Time      // nil: time.Now
	Logger  *slog.Logger          // nil: silent
	Metrics prometheus.Registerer // nil: not exported
}

func (o StagerOptions) withDefaults() (StagerOptions, error) {
	if o.FS == nil || o.Dir == "" || o.Store == nil || o.Self == 0 || o.Cluster.IsZero() {
		return o, errors.New("snapshot: FS, Dir, Store, Self and Cluster are required")
	}
	o.TTL = cmp.Or(o.TTL, 10*time.Minute)
	o.PinAge = cmp.Or(o.PinAge, 30*time.Minute)
	o.MaxTransfers = cmp.Or(o.MaxTransfers, 2)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

// Stager stages artifacts of one group, one at a time, and leases them to consumers. It also manages the pins on
// the group's log. Its methods are safe for concurrent use.
type Stager struct {
	opts     StagerOptions
	metrics  *metrics
	throttle throttle // for all hashing and sending

	life context.Context // ends with Close
	end  context.CancelFunc

	mu struct {
		sync.Mutex
		closed    bool
		staging   bool
		stagedFor ident.MemberID // the consumer whose request has begun the staging
		transfers int            // includes those that still wait for their artifact
		serving   map[ident.MemberID]int
		made      int             // number of artifacts so far, for the names of their directories
		sums      map[string]File // of the tables of the newest artifact, by name; read-only
		current   *artifact       // offered to further consumers; nil: none
		refused   time.Time       // when a consumer last had no room for an artifact; zero: never
		failure   error           // of the last attempt to stage an artifact
		pins      pins
		followed  pin                  // see Follow
		wanted    map[uint64]time.Time // when snapshots of change feeds last needed the log from an entry on
	}
}

// artifact is one staged artifact. Its directory is removed when its last user releases it.
type artifact struct {
	dir      string
	manifest *Manifest
	encoded  []byte
	id       ID
	at       time.Time
	erasures uint64    // of the store, before it was staged
	read     time.Time // when the last lease was closed that has read a file; zero: none has; guarded by Stager.mu
	users    int       // number of leases, plus one while it is current; guarded by Stager.mu
}

// NewStager returns a Stager without artifacts.
func NewStager(o StagerOptions) (*Stager, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Stager{opts: o, throttle: throttle{most: o.Rate, load: o.Load, rate: math.Inf(1)}}
	s.life, s.end = context.WithCancel(context.Background())
	s.mu.pins.consumers, s.mu.serving = map[ident.MemberID]pin{}, map[ident.MemberID]int{}
	s.metrics, err = newMetrics(o.Metrics, o.Group, s)
	return s, err
}

// Close makes every later call fail and ends transfers at their next chunk. An artifact in use is removed when its
// last lease is closed. Close is idempotent.
func (s *Stager) Close() {
	s.mu.Lock()
	s.mu.closed = true
	gone := s.dropCurrentLocked()
	s.mu.Unlock()
	s.end()
	s.remove(gone)
	s.metrics.unregister()
}

// Lend leases an artifact with at least index least to a consumer, and stages a new one if necessary. From then on
// the log keeps the entries after the artifact, unless consumer is 0: that is a backup, which follows no log. After the errors ErrStaging, ErrBusy, *BehindError and ErrClosed
// the consumer should retry.
func (s *Stager) Lend(consumer ident.MemberID, least uint64) (*Lease, error) {
	return s.LendFitting(consumer, least, Fit{})
}

// LendFitting is Lend for a consumer with limited room. An artifact that is too large is replaced once the state has shrunk enough.
// Until then the error is a *TooLargeError, and nothing is staged: an artifact would keep the files of deleted data on this disk.
func (s *Stager) LendFitting(consumer ident.MemberID, least uint64, fit Fit) (*Lease, error) {
	tableBytes := s.opts.Store.TableBytes() // A disk that hangs can delay this, so the lock is not held yet.

	s.mu.Lock()
	switch {
	case s.mu.closed:
		s.mu.Unlock()
		return nil, ErrClosed
	case s.mu.staging:
		s.mu.Unlock()
		return nil, ErrStaging
	case s.mu.transfers >= s.opts.MaxTransfers:
		s.mu.Unlock()
		return nil, ErrBusy
	}
	if a := s.mu.current; a != nil && a.index() >= least && s.offers(a, consumer) && fit.check(a.bytes()) == nil {
		s.mu.transfers++
		l := s.leaseLocked(a, consumer)
		s.mu.Unlock()
		return l, nil
	}
	if err := s.admitLocked(fit, s.nextBytesLocked(tableBytes)); err != nil {
		s.mu.Unlock()
		return nil, err
	}

	s.mu.transfers++
	// Pin the log before the checkpoint: the checkpoint has the flushed index or a later one, and the log keeps
	// every entry after the flushed index.
	s.mu.staging = true
	s.mu.stagedFor = consumer
	s.mu.pins.staging = pin{index: s.opts.Store.FlushedIndex() + 1, since: s.opts.Now()}
	s.mu.made++
	dir := s.opts.FS.PathJoin(s.opts.Dir, fmt.Sprintf("%06d", s.mu.made))
	s.mu.Unlock()

	a, err := s.stage(dir)

	s.mu.Lock()
	s.mu.staging, s.mu.pins.staging = false, pin{}
	s.mu.failure = err
	if err == nil && s.mu.closed {
		err = ErrClosed
	}
	if err != nil {
		s.mu.transfers--
		s.mu.Unlock()
		s.metrics.stageFailures.Inc()
		return nil, errors.Join(fmt.Errorf("stage an artifact of group %s: %w", s.opts.Group, err), s.opts.FS.RemoveAll(dir))
	}
	old := s.dropCurrentLocked()
	a.users = 1
	s.mu.current = a
	s.mu.pins.staged = pin{index: a.index() + 1, since: a.at}
	if a.index() < least {
		err = &BehindError{Want: least, Have: a.index()}
	} else {
		err = s.admitLocked(fit, a.bytes())
	}
	var l *Lease
	if err == nil {
		l = s.leaseLocked(a, consumer)
	} else {
		s.mu.transfers--
	}
	s.mu.Unlock()
	s.remove(old)
	return l, err
}

// Failure returns why the last artifact could not be staged; nil: it could, or none was asked for.
func (s *Stager) Failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.failure
}

// LendErased is Lend for a backup, which must lack the users that were deleted up to index least. It erases them first, and can also
// return state.ErrNoRoomToErase. A member does not need that, because it repeats the erasure.
func (s *Stager) LendErased(least uint64) (*Lease, error) {
	erased, err := s.opts.Store.EraseThrough(s.life, least)
	switch {
	case s.life.Err() != nil:
		return nil, ErrClosed
	case !erased:
		return nil, cmp.Or(err, ErrStaging)
	}
	return s.Lend(0, least)
}

func (a *artifact) index() uint64 { return a.manifest.Position.Applied.Index }

func (a *artifact) bytes() uint64 { return uint64(a.manifest.Bytes()) }

// offers reports whether a is recent enough for a further consumer.
func (s *Stager) offers(a *artifact, consumer ident.MemberID) bool {
	return s.opts.Now().Sub(a.at) < s.opts.TTL && (consumer != 0 || !s.outdated(a))
}

// outdated reports whether a may contain data that the store has erased. A member may get it nevertheless, so that it can resume a
// transfer: it repeats the erasure.
func (s *Stager) outdated(a *artifact) bool { return a.erasures != s.opts.Store.Erasures() }

// leaseLocked returns a lease on a. REQUIRES: s.mu held, the transfer is counted.
func (s *Stager) leaseLocked(a *artifact, consumer ident.MemberID) *Lease {
	a.users++
	s.mu.serving[consumer]++
	if consumer != 0 {
		s.mu.pins.consumers[consumer] = pin{index: a.index() + 1, since: s.opts.Now()}
	}
	return &Lease{s: s, a: a, consumer: consumer}
}

// Staged leases the artifact with this id to a backup, if it is still offered. Errors: ErrGone, ErrBusy, ErrClosed.
func (s *Stager) Staged(id ID) (*Lease, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch a := s.mu.current; {
	case s.mu.closed:
		return nil, ErrClosed
	case a == nil || a.id != id:
		return nil, ErrGone
	case s.mu.transfers >= s.opts.MaxTransfers:
		return nil, ErrBusy
	default:
		s.mu.transfers++
		return s.leaseLocked(a, 0), nil
	}
}

// Serves reports whether a transfer to a consumer is in progress, or its artifact is being staged.
func (s *Stager) Serves(consumer ident.MemberID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.serving[consumer] > 0 || s.mu.staging && s.mu.stagedFor == consumer
}

// dropCurrentLocked stops offering the current artifact, and returns it if it has no users left. REQUIRES: s.mu
// held.
func (s *Stager) dropCurrentLocked() *artifact {
	a := s.mu.current
	s.mu.current, s.mu.pins.staged = nil, pin{}
	if a == nil {
		return nil
	}
	if a.users--; a.users > 0 {
		return nil
	}
	return a
}

// remove removes the files of an unused artifact; nil: no-op. Files that cannot be removed are removed at the next
// start.
func (s *Stager) remove(a *artifact) {
	if a == nil {
		return
	}
	if err := s.opts.FS.RemoveAll(a.dir); err != nil {
		s.opts.Logger.Warn("staged artifact not removed", slog.Any("group", s.opts.Group), slog.Any("err", err))
	}
}

// stage creates an artifact in dir.
func (s *Stager) stage(dir string) (*artifact, error) {
	start, erasures := s.opts.Now(), s.opts.Store.Erasures()
	if err := durable.MkdirAll(s.opts.FS, s.opts.Dir, 0o700); err != nil {
		return nil, err
	}
	m := &Manifest{
		Cluster: s.opts.Cluster, Group: s.opts.Group, Source: s.opts.Self,
		PebbleFormat: state.Format, StateFormat: StateFormat,
	}
	err := s.opts.Store.Checkpoint(dir, func(v *state.View) error {
		m.Position = v.Position()
		roster, _, err := v.Get(entity.RosterKey())
		if err != nil {
			return err
		}
		m.Roster = slices.Clone(roster)
		features, used, err := v.Get(entity.FeaturesKey())
		if err == nil && used {
			m.Features, err = entity.DecodeFeatures(features)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	names, err := s.opts.FS.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	slices.Sort(names)
	if m.Files, err = s.sumAll(dir, names); err != nil {
		return nil, err
	}
	s.keepSums(m.Files)
	if detail := m.flaw(); detail != "" {
		return nil, errors.New("the checkpoint cannot be shipped: " + detail)
	}
	a := &artifact{dir: dir, manifest: m, encoded: m.Encode(), at: s.opts.Now(), erasures: erasures}
	a.id = idOf(a.encoded)
	s.metrics.staged.Inc()
	s.opts.Logger.Info("artifact staged", slog.Any("group", s.opts.Group), slog.String("artifact", a.id.String()),
		slog.Uint64("index", a.index()), slog.Int64("bytes", m.Bytes()), slog.Duration("took", a.at.Sub(start)))
	return a, nil
}

// Lease is the use of an artifact by one consumer. It must be closed, after all its reads, which may run at the same time.
type Lease struct {
	s        *Stager
	a        *artifact
	consumer ident.MemberID
	read     atomic.Bool // a file was read
}

// Manifest returns the encoded manifest.
func (l *Lease) Manifest() []byte { return l.a.encoded }

// ID returns the id of the artifact.
func (l *Lease) ID() ID { return l.a.id }

// Snapshot lists the files, for a backup. member and version are of the member that staged them.
func (l *Lease) Snapshot(member, version string) api.Snapshot {
	m := l.a.manifest
	s := api.Snapshot{
		ID: l.a.id.String(), ClusterID: m.Cluster.String(), Member: member, Version: version,
		Term: m.Position.Applied.Term, Index: m.Position.Applied.Index, Bytes: m.Bytes(), Files: make([]api.SnapshotFile, len(m.Files)),
	}
	if m.Position.Stamp != 0 {
		s.Stamp, s.StampInDoubt = time.UnixMilli(m.Position.Stamp.Millis()).UTC(), m.Position.Stamp.InDoubt()
	}
	for i, f := range m.Files {
		s.Files[i] = api.SnapshotFile{Name: f.Name, Bytes: f.Bytes, Sum: hex.EncodeToString(f.Sum[:])}
	}
	return s
}

// WriteFile writes one file of the artifact to w, as fast as the stager's rate allows.
func (l *Lease) WriteFile(ctx context.Context, name string, w io.Writer) (err error) {
	i := slices.IndexFunc(l.a.manifest.Files, func(f File) bool { return f.Name == name })
	if i < 0 {
		return fmt.Errorf("artifact %s has no file %q", l.a.id, name)
	}
	buf := make([]byte, min(chunkBytes, max(l.a.manifest.Files[i].Bytes, 1)))
	beat.Nice(func() {
		err = l.sendFile(ctx, i, 0, buf, func(c Chunk) error {
			_, err := w.Write(c.Data)
			return err
		})
	})
	return err
}

// Send calls send for the chunks of the artifact from a cursor on, as fast as the stager's rate allows. The data
// of a chunk is valid until send returns. Send ends with the first error of send, with ctx, or when the stager is
// closed. It runs at a low priority.
func (l *Lease) Send(ctx context.Context, from Cursor, send func(Chunk) error) (err error) {
	beat.Nice(func() { err = l.send(ctx, from, send) })
	return err
}

func (l *Lease) send(ctx context.Context, from Cursor, send func(Chunk) error) error {
	files := l.a.manifest.Files
	if from.File < 0 || from.File > len(files) || from.File < len(files) && (from.Offset < 0 || from.Offset > files[from.File].Bytes) {
		return fmt.Errorf("send artifact %s from file %d, offset %d: there is no such place", l.a.id, from.File, from.Offset)
	}
	buf := make([]byte, min(chunkBytes, l.a.manifest.Bytes()))
	for i := from.File; i < len(files); i++ {
		if err := l.sendFile(ctx, i, from.Offset, buf, send); err != nil {
			return fmt.Errorf("send file %s of artifact %s: %w", files[i].Name, l.a.id, err)
		}
		from.Offset = 0
	}
	return nil
}

func (l *Lease) sendFile(ctx context.Context, i int, offset int64, buf []byte, send func(Chunk) error) (err error) {
	l.read.Store(true)
	fs, file := l.s.opts.FS, l.a.manifest.Files[i]
	if offset == file.Bytes {
		return nil
	}
	f, err := fs.Open(fs.PathJoin(l.a.dir, file.Name), vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	defer closing.Into(&err, f)
	var check *state.TableCheck // nil: the file is not a table, or not sent from its beginning
	if offset == 0 {
		if check, err = checkOf(f, file.Name); err != nil {
			l.s.distrust()
			return fmt.Errorf("verify: %w", err)
		}
	}
	for offset < file.Bytes {
		if err := l.s.throttle.send(ctx, l.s.life, int64(len(buf))); err != nil {
			return err
		}
		b := buf[:min(int64(len(buf)), file.Bytes-offset)]
		if n, err := f.ReadAt(b, offset); n < len(b) {
			return fmt.Errorf("read %d bytes at offset %d: %w", len(b), offset, cmp.Or(err, io.ErrUnexpectedEOF))
		}
		if err := verify(check, b, offset+int64(len(b)) == file.Bytes); err != nil {
			l.s.distrust()
			return fmt.Errorf("verify: %w", err)
		}
		if err := send(Chunk{Cursor: Cursor{File: i, Offset: offset}, Data: b, Sum: durable.Checksum(b)}); err != nil {
			return err
		}
		l.s.metrics.sent.Add(float64(len(b)))
		offset += int64(len(b))
	}
	return nil
}

// Close releases the artifact. delivered means that the consumer has received all of it: the log then keeps the
// following entries until the consumer's log has reached them.
func (l *Lease) Close(delivered bool) {
	s := l.s
	s.mu.Lock()
	s.mu.transfers--
	if s.mu.serving[l.consumer]--; s.mu.serving[l.consumer] == 0 {
		delete(s.mu.serving, l.consumer)
	}
	if !delivered {
		delete(s.mu.pins.consumers, l.consumer)
	}
	if l.read.Load() {
		l.a.read = s.opts.Now()
	}
	var gone *artifact
	if l.a.users--; l.a.users == 0 {
		gone = l.a
	}
	s.mu.Unlock()
	s.remove(gone)
}
