package local

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Replay is staging.Replay with a scratch directory under $TMPDIR, which is removed even if tidalctl is killed.
func Replay(env func(string) string, store backup.Store) archive.Replay {
	return func(ctx context.Context, p archive.Plan) (entity.Erasures, error) {
		s, err := newScratch(env("TMPDIR"), "tidal-local-")
		if err != nil {
			return nil, fmt.Errorf("make a directory in $TMPDIR: %w", err)
		}
		defer s.remove()

		return staging.Replay(store, filepath.Join(s.dir, "replay"))(ctx, p)
	}
}
