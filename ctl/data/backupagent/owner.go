package backupagent

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// QuietFor is how long a store must have received nothing before its owner counts as stopped. A follower writes
	// every four seconds, even if its cluster is idle.
	QuietFor = 15 * time.Second
	// watchEvery is how often the log is listed during that time.
	watchEvery = 2 * time.Second
)

// OtherClusterError means that a store belongs to a cluster that this one has not replaced.
type OtherClusterError struct {
	Owner string
	// IsRunning is set if Owner is still writing to the store, so that no override allows a takeover.
	IsRunning bool
}

func (e *OtherClusterError) Error() string {
	if e.IsRunning {
		return fmt.Sprintf("cluster %.8s is still backing up to the store; use another store or, if this cluster replaces it, "+
			"first stop that cluster's backups by running backup disable there and ending any backup follow", e.Owner)
	}
	return fmt.Sprintf("the store belongs to cluster %.8s; a copy such as staging needs a store of its own, "+
		"and a cluster that replaces it needs backup enable with --override=other_cluster", e.Owner)
}

// OwnerWatch finds out whether a store's owner has stopped. It compares no timestamps of different clusters, because
// their clocks may differ. The zero value is ready, and is safe for concurrent use.
type OwnerWatch struct {
	mu    sync.Mutex
	quiet map[string]time.Time // by owner, the last write that was followed by QuietFor of silence
}

// ConfirmStopped returns an *OtherClusterError if the cluster owner is still archiving its log to store. It watches
// the store for QuietFor, unless owner has no log there, or has written nothing since an earlier call succeeded.
func (w *OwnerWatch) ConfirmStopped(ctx context.Context, store backup.Store, owner string) error {
	last, err := LastWrite(ctx, store, owner)
	if err != nil {
		return err
	}

	w.mu.Lock()
	isConfirmed := last.Equal(w.quiet[owner]) // Both are zero if the owner has no log.
	w.mu.Unlock()
	if isConfirmed {
		return nil
	}
	if err := awaitSilence(ctx, store, owner, last, QuietFor); err != nil {
		return err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.quiet == nil {
		w.quiet = map[string]time.Time{}
	}
	w.quiet[owner] = last
	return nil
}

// ConfirmReplaced is like OwnerWatch.ConfirmStopped, for an owner that ran on this cluster's hosts. Its timestamps come
// from the same clocks, so the time since its last segment counts towards QuietFor.
func ConfirmReplaced(ctx context.Context, store backup.Store, owner string) error {
	last, err := LastWrite(ctx, store, owner)
	if err != nil {
		return err
	}
	return awaitSilence(ctx, store, owner, last, QuietFor-min(max(time.Since(last), 0), QuietFor))
}

// IsFollowed reports whether cluster keeps archiving its log to store, which it can only do while it has a majority.
// It takes no time if the last segment is older than QuietFor, and returns false if the store cannot be read.
func IsFollowed(ctx context.Context, store backup.Store, cluster string) bool {
	isRunning := func() bool {
		_, isRunning := errors.AsType[*OtherClusterError](ConfirmReplaced(ctx, store, cluster))
		return isRunning
	}

	// The first new segment may have been fetched before an outage.
	if !isRunning() {
		return false
	}
	return isRunning()
}

// awaitSilence returns an *OtherClusterError if owner stores a segment that is later than first within period.
func awaitSilence(ctx context.Context, store backup.Store, owner string, first time.Time, period time.Duration) error {
	for remaining := period; remaining > 0; remaining -= watchEvery {
		beat.Sleep(ctx, min(remaining, watchEvery))
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		last, err := LastWrite(ctx, store, owner)
		if err != nil {
			return err
		}
		if last.After(first) {
			return &OtherClusterError{Owner: owner, IsRunning: true}
		}
	}
	return nil
}

// LastWrite returns the time of the latest log segment in any of a cluster's histories, or the zero time if it has none.
func LastWrite(ctx context.Context, store backup.Store, cluster string) (time.Time, error) {
	segments, err := archive.List(ctx, store)

	var last time.Time
	for _, s := range segments {
		if strings.HasPrefix(s.History, cluster) && s.Until.After(last) {
			last = s.Until
		}
	}
	return last, err
}
