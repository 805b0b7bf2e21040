package integrity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
)

// Pace says how often a state is read back from disk, and how fast. 0: the default.
type Pace struct {
	Every time.Duration // from the end of one pass to the start of the next; 24 h. Negative: never
	After time.Duration // from the opening of a replica to the first pass; 1 min, see First
	Rate  int64         // bytes per second; 20 MiB. Negative: no limit
}

// WithDefaults fills in the defaults.
func (p Pace) WithDefaults() Pace {
	return Pace{Every: cmp.Or(p.Every, 24*time.Hour), After: cmp.Or(p.After, time.Minute), Rate: cmp.Or(p.Rate, 20<<20)}
}

// mostApart is the longest time between the first passes of two members: at the default rate, 12 GiB.
const mostApart = 10 * time.Minute

// First returns when the first pass begins for the member at position nth of count: members that start together do
// not scrub together.
func (p Pace) First(nth, count int) time.Duration {
	if count < 2 {
		return p.After
	}
	return p.After + time.Duration(nth)*min(p.Every/time.Duration(count), mostApart)
}

// ScrubStatus describes the passes over a replica since this process started.
type ScrubStatus struct {
	Running bool
	Bytes   int64 // read by the pass that runs, or ran last
	// At and Index are of the last pass that ended without a finding. Zero: none did.
	At    time.Time
	Index uint64
}

// A Scrubber reads states back from disk. The zero Scrubber is ready for use.
type Scrubber struct {
	mu     sync.Mutex
	status ScrubStatus
	// bytes is apart from the status, so that a thread with a low priority never holds the lock that a request needs.
	bytes atomic.Int64
}

// Status describes the passes so far.
func (s *Scrubber) Status() ScrubStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.status
	status.Bytes = s.bytes.Load()
	return status
}

// errRoomWanted ends an attempt whose view keeps files on a disk that needs their space.
var errRoomWanted = errors.New("the disk needs the space of the files that the scrub keeps")

// roomPause is how long a scrub that has made room waits before it begins again.
const roomPause = time.Minute

// Scrub is one pass over store, at most rate bytes per second; rate below 1: no limit. onRead gets the bytes as
// they are read. The error is what is wrong with the state; after the end of ctx or of the store it means nothing.
//
// Erasures and backups do not wait for a pass, and do not disturb it: it keeps the files that they replace. Only if the disk
// needs that space does it begin again.
func (s *Scrubber) Scrub(ctx context.Context, store *state.Store, rate int64, now func() time.Time, onRead func(bytes int)) error {
	s.mu.Lock()
	s.status.Running = true
	s.mu.Unlock()

	at, err := s.attempt(ctx, store, rate, onRead)
	for errors.Is(err, errRoomWanted) && beat.Sleep(ctx, roomPause) {
		at, err = s.attempt(ctx, store, rate, onRead)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.Running = false; err == nil {
		s.status.At, s.status.Index = now(), at
	}
	return err
}

// attempt reads the pairs of store as of the index that it returns, and then every block of its tables.
func (s *Scrubber) attempt(ctx context.Context, store *state.Store, rate int64, onRead func(bytes int)) (index uint64, err error) {
	s.bytes.Store(0)
	view := store.NewView()
	view.Settle()
	index = view.Position().Applied.Index

	limit := newLimiter(rate)
	pace := func(bytes int) error {
		s.bytes.Add(int64(bytes))
		onRead(bytes)
		return limit.wait(ctx, bytes)
	}
	beat.Nice(func() {
		err = apply.Scrub(view, func(bytes int) error {
			if view.RoomWanted() {
				return errRoomWanted
			}
			return pace(bytes)
		})

		// The tables are read without the view, which would keep deleted data on the disk for twice as long.
		err = errors.Join(err, view.Close())
		if err == nil {
			err = store.VerifyTables(pace)
		}
	})
	return index, err
}

// Verify reads all of store without a limit.
func Verify(store *state.Store) error {
	view := store.NewView()
	defer view.Close()
	return VerifyView(view)
}

// VerifyView reads everything in a view, and every block of the tables of its store.
func VerifyView(view *state.View) error {
	if err := apply.Scrub(view, nil); err != nil {
		return err
	}
	return view.VerifyTables(nil)
}

// VerifyArtifact computes the digest of the state in dir, which no process has open, compares it with the manifest of
// the artifact, and verifies every block of its tables. foreground: on this goroutine alone.
func VerifyArtifact(fs vfs.FS, dir string, manifest *snapshot.Manifest, foreground bool) error {
	readers := runtime.GOMAXPROCS(0)
	if foreground {
		readers = 1
	}
	return state.Inspect(fs, dir, func(view *state.View) error {
		at := view.Position()
		var tables sync.WaitGroup
		var damage error
		tables.Go(func() { beat.Nice(func() { damage = view.VerifyTables(nil) }) })
		defer tables.Wait()
		if foreground {
			tables.Wait()
		}
		digest, err := apply.Digest(view, readers)
		if err != nil {
			return fmt.Errorf("digest the state at %s: %w", at.Applied, err)
		}
		at.Digest = digest
		tables.Wait()
		return errors.Join(damage, manifest.Matches(at))
	})
}

// limiter bounds the bytes per second of a reader. nil: no limit.
type limiter struct {
	rate    int64
	began   time.Time
	read    int64
	unpaced int64 // read since the clock was read
}

func newLimiter(rate int64) *limiter {
	if rate < 1 {
		return nil
	}
	return &limiter{rate: rate, began: time.Now()}
}

// clockBytes is how much is read between two readings of the clock.
const clockBytes = 64 << 10

// A low priority does not help under the quota of a container, and Go's scheduler knows none. So a reader that was held up for
// starvedAfter takes its member for starved, and rests restFactor times as long, up to longestRest.
const (
	starvedAfter = 20 * time.Millisecond
	restFactor   = 9
	longestRest  = 3 * time.Second
)

func (l *limiter) wait(ctx context.Context, bytes int) error {
	if l == nil {
		return ctx.Err()
	}
	l.read += int64(bytes)
	if l.unpaced += int64(bytes); l.unpaced < min(clockBytes, l.rate) {
		return ctx.Err()
	}
	l.unpaced = 0
	early := time.Duration(float64(l.read)/float64(l.rate)*float64(time.Second)) - time.Since(l.began)
	if early <= 0 { // time that was not used is lost, so there are no bursts
		if late := -early; late > starvedAfter {
			beat.Sleep(ctx, min(restFactor*late, longestRest))
		}
		l.began, l.read = time.Now(), 0
		return ctx.Err()
	}
	if !beat.Sleep(ctx, early) {
		return ctx.Err()
	}
	return nil
}
