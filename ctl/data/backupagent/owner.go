package backupagent

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// QuietFor is how long a store must have received nothing before its owner counts as stopped. A follower writes
	// every four seconds, even if its cluster is idle.
	QuietFor = 15 * time.Second
	// watchEvery is how often ConfirmStopped lists the log.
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

// ConfirmStopped returns an *OtherClusterError if the cluster owner is still archiving its log to store.
//
// A recent segment does not prove that, because the cluster may have been stopped a moment ago. In that case
// ConfirmStopped watches the store for up to QuietFor, and fails only if another segment arrives.
func ConfirmStopped(ctx context.Context, store backup.Store, owner string) error {
	first, err := lastWrite(ctx, store, owner)
	if err != nil {
		return err
	}

	// The limit applies if the owner's clock was ahead.
	remaining := min(QuietFor-time.Since(first), QuietFor)
	for ; remaining > 0; remaining -= watchEvery {
		beat.Sleep(ctx, min(remaining, watchEvery))
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		last, err := lastWrite(ctx, store, owner)
		if err != nil {
			return err
		}
		if last.After(first) {
			return &OtherClusterError{Owner: owner, IsRunning: true}
		}
	}
	return nil
}

// lastWrite returns the time of the latest log segment in any of a cluster's histories, or the Unix epoch if it has none.
func lastWrite(ctx context.Context, store backup.Store, cluster string) (time.Time, error) {
	segments, err := archive.List(ctx, store)

	last := time.UnixMilli(0)
	for _, s := range segments {
		if strings.HasPrefix(s.History, cluster) && s.Until.After(last) {
			last = s.Until
		}
	}
	return last, err
}
