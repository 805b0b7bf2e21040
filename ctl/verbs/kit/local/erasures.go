package local

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Replay returns an archive.Replay for a store, which must be readable. tidalctl has no storage engine, so it finds the
// tombstones by restoring the data into a temporary member.
func Replay(env func(string) string, store backup.Store) archive.Replay {
	return func(ctx context.Context, p archive.Plan) (entity.Erasures, error) {
		key := rand.Text()
		data := &Backup{Store: store, Plan: p, Target: p.End(), isReplay: true}
		member, err := StartCluster(ctx, Spec{Env: env, Members: 1, Backup: data, Key: key})
		if err != nil {
			// The member reports only a message, and the caller must be able to tell corruption from other failures.
			return nil, errors.Join(fmt.Errorf("start a temporary member: %w", err), findDamage(ctx, store, p))
		}
		defer member.Stop()

		c, err := client.New(client.Options{Endpoints: member.Endpoints(), Token: key})
		if err != nil {
			return nil, err
		}
		found, err := c.Erasures(ctx, time.Time{})
		if err != nil {
			return nil, err
		}
		return entity.DecodeErasures(found.Users)
	}
}

// findDamage returns the error for a corrupt file in p, or nil if it finds none.
func findDamage(ctx context.Context, store backup.Store, p archive.Plan) error {
	damaged, err := backup.Verify(ctx, store, []backup.Backup{p.Backup}, func(backup.Progress) {})
	if len(damaged) > 0 {
		return &damaged[0]
	}
	if err != nil {
		return err
	}
	return archive.Check(ctx, store, p, archive.Target{Latest: true}, nil)
}
