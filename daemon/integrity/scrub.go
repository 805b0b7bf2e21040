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

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/nice"
	"github.com/tidaldb/tidal/daemon/snapshot"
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

// Scrub is one pass over store, at most rate bytes per second; rate below 1: no limit. onRead gets the bytes as
// they are read. The error is what is wrong with the state; after the end of ctx or of the store it means nothing.
func (s *Scrubber) Scrub(ctx context.Context, store *state.Store, rate int64, now func() time.Time, onRead func(bytes int)) error {
	s.mu.Lock()
	s.status.Running = true
	s.bytes.Store(0)
	s.mu.Unlock()
	view := store.NewView()
	view.Settle()
	at := view.Position().Applied.Index
	limit := newLimiter(rate)
	var err error
	nice.Do(func() {
		err = readAll(view, func(bytes int) error {
			s.bytes.Add(int64(bytes))
			onRead(bytes)
			return limit.wait(ctx, bytes)
		})
	})
	err = errors.Join(err, view.Close())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.Running = false; err == nil {
		s.status.At, s.status.Index = now(), at
	}
	return err
}

// readAll reads everything in a view, and every block of its tables. onRead may be nil.
func readAll(view *state.View, onRead func(bytes int) error) error {
	if err := apply.Scrub(view, onRead); err != nil {
		return err
	}
	return view.VerifyTables(onRead)
}

// Verify reads all of store without a limit.
func Verify(store *state.Store) error {
	view := store.NewView()
	defer view.Close()
	return VerifyView(view)
}

// VerifyView is Verify for a view.
func VerifyView(view *state.View) error { return readAll(view, nil) }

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
		tables.Go(func() { nice.Do(func() { damage = view.VerifyTables(nil) }) })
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
