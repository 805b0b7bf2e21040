package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// A command that modifies a store first writes a lock file in locks/ and then lists the other locks. On any
// store with list-after-write consistency, at least one of two concurrent commands therefore sees the other.
//
//   - A writer's lock lists the checksums of the files that it needs. The writer waits for any running prunes
//     before it examines a file.
//   - A prune's lock is empty, so that it fits on a full disk. A prune never waits, and keeps the files that
//     running writers need. A writer can thus run for any length of time without blocking a prune.
//
// A writer renews its lock under a new name each time, because a store may forbid overwriting. Old names are
// kept until well after they expire, since a prune assumes that a lock that vanishes after being listed
// belongs to a finished writer. A prune cannot rename its lock, because a writer waits only for the names
// that it saw first. If a prune's lock cannot be overwritten, it lapses and the caller starts another prune.
//
// A lock's age is computed from two of the store's own timestamps, so the commands' clocks need not agree.
const (
	locks     = "locks"
	lockWrite = locks + "/write-"
	lockPrune = locks + "/prune-"

	// A lock is a lease, renewed every lockRenew. Its owner relies on it for lockValid after each renewal,
	// and other commands respect it for lockExpiry. The difference allows for requests that are still in
	// flight.
	lockRenew  = 20 * time.Second
	lockValid  = 2 * time.Minute
	lockExpiry = 5 * time.Minute
	// lockNames is how many of its names a writer keeps.
	lockNames = int(2 * lockExpiry / lockRenew)
	// lockPoll is how often a writer checks whether a prune has finished.
	lockPoll = time.Second
	// unlockTimeout bounds the removal of a lock, which also follows an interrupt.
	unlockTimeout = 10 * time.Second
)

var lockName = regexp.MustCompile(`^locks/(write|prune)-[A-Z2-7]{26,}$`)

// ErrLockLost reports that a command stopped because it could not renew its lock.
var ErrLockLost = fmt.Errorf("the lock in the backup store was not renewed for %s, so other commands may have ignored it; run the command again", lockValid)

// lock is a file in locks/ that this process keeps fresh until release.
type lock struct {
	store   Store
	names   []string // all that may exist, the oldest first; the renewer owns them until it has ended
	stop    context.CancelFunc
	renewer sync.WaitGroup

	mu      sync.Mutex
	name    string    // name used by the last timely renewal
	renewed time.Time // when the last write that succeeded in time began
}

// acquire writes a lock of a kind, lockWrite or lockPrune.
func acquire(ctx context.Context, s Store, kind string, text []byte) (*lock, error) {
	if e, ok := s.(Encrypting); ok { // This must not use up the time for which the lock is valid.
		if err := e.Prepare(ctx, kind != lockPrune); err != nil {
			return nil, err
		}
	}
	renewing, stop := context.WithCancel(ctx)
	l := &lock{store: s, name: kind + rand.Text(), stop: stop, renewed: time.Now()}
	l.names = []string{l.name}
	put := func(ctx context.Context, name string) error {
		return s.Put(ctx, name, bytes.NewReader(text), int64(len(text)))
	}
	if err := put(ctx, l.name); err != nil {
		l.release(ctx) // A call that failed may still have had its effect.
		return nil, fmt.Errorf("lock the backup store: %w", err)
	}
	l.renewer.Go(func() {
		for sleep(renewing, lockRenew) == nil && l.held() == nil {
			name := l.name
			if kind == lockWrite {
				name = kind + rand.Text()
				l.names = append(l.names, name)
			}
			// A lock that has lapsed stays lost, even if it could be written again.
			if began := time.Now(); put(renewing, name) == nil && l.held() == nil {
				l.mu.Lock()
				l.name, l.renewed = name, began
				l.mu.Unlock()
			}
			if len(l.names) > lockNames {
				_ = s.Remove(renewing, l.names[0]) // It has expired.
				l.names = l.names[1:]
			}
		}
	})
	return l, nil
}

// held returns nil if the lock has been valid continuously since it was acquired.
func (l *lock) held() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	// The wall clock counts too, because the monotonic one stands still while a machine is suspended.
	if max(time.Since(l.renewed), time.Since(l.renewed.Round(0))) >= lockValid {
		return ErrLockLost
	}
	return nil
}

func (l *lock) release(ctx context.Context) {
	l.stop()
	l.renewer.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), unlockTimeout)
	defer cancel()
	for _, name := range slices.Backward(l.names) {
		_ = l.store.Remove(ctx, name) // If it stays, it expires, and a prune removes it.
	}
}

// listLocks returns the locks of a store. Their age is measured against own, or against this machine's clock if that is nil.
func listLocks(ctx context.Context, s Store, own *lock) (live, expired []string, err error) {
	var name string
	if own != nil {
		own.mu.Lock()
		name = own.name // The listing may lack a later one.
		own.mu.Unlock()
	}
	all, err := s.List(ctx, locks+"/")
	if err != nil {
		return nil, nil, fmt.Errorf("list the locks of the backup store: %w", err)
	}
	now := time.Now()
	if own != nil {
		if err := own.held(); err != nil {
			return nil, nil, err
		}
		i := slices.IndexFunc(all, func(e Entry) bool { return e.Name == name })
		if i < 0 {
			return nil, nil, fmt.Errorf("the backup store does not list %s, which was just written", name)
		}
		now = all[i].Modified
	}
	for _, e := range all {
		switch {
		case !lockName.MatchString(e.Name):
		case now.Sub(e.Modified) < lockExpiry:
			live = append(live, e.Name)
		default:
			expired = append(expired, e.Name)
		}
	}
	return live, expired, nil
}

// awaitPrunes returns when the prunes that may not have seen the lock have ended or expired. It calls waiting, unless
// that is nil, once for each.
func (l *lock) awaitPrunes(ctx context.Context, waiting func(lock string)) error {
	live, _, err := listLocks(ctx, l.store, l)
	if err != nil {
		return err
	}
	for _, name := range slices.Clone(live) {
		if !strings.HasPrefix(name, lockPrune) {
			continue
		}
		if waiting != nil {
			waiting(name)
		}
		for slices.Contains(live, name) {
			if err := sleep(ctx, lockPoll); err != nil {
				return fmt.Errorf("wait for the prune that holds %s: %w", name, err)
			}
			live, _, err = listLocks(ctx, l.store, l)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// claimed returns the checksums of the files claimed by the writer locks in live.
func claimed(ctx context.Context, s Store, live []string) (sums []string, err error) {
	for _, name := range live {
		if !strings.HasPrefix(name, lockWrite) {
			continue
		}
		text, err := readText(ctx, s, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // A writer that has ended has left its description, or needs nothing.
			return nil, err
		}
		sums = append(sums, strings.Fields(string(text))...)
	}
	return sums, nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
