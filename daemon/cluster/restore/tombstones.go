package restore

import (
	"context"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Tombstones returns the user tombstones in a store's data at target, which is a full backup or an index. It restores
// the replicated state into scratch.Dir, which it removes again.
func Tombstones(ctx context.Context, store backup.Store, target archive.Target, scratch state.Options) (entity.Erasures, error) {
	l, err := archive.Locate(ctx, store, target)
	if err != nil {
		return nil, err
	}

	l.Range.LastIndex = max(l.Backup.Index, l.Target.Index)
	found, err := replay(ctx, store, l.Plan, scratch)
	return found.users, err
}
