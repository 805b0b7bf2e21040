package data

import (
	"context"
	"encoding/hex"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// SaltFingerprint returns the api.SaltFingerprint of the salt that the cluster hashes user ids with.
func (d *Data) SaltFingerprint(ctx context.Context, read Read) (string, error) {
	text := ""
	_, err := d.read(ctx, read, func(view *state.View, _ int64) error {
		salt, exists, err := apply.Salt(view)
		if exists {
			text = hex.EncodeToString(salt[:])
		}
		return err
	})
	return api.SaltFingerprint(text), err
}

// DeletionsBeforeSalt returns the user deletions of a cluster that has no salt yet, and none if it has one.
func (d *Data) DeletionsBeforeSalt(ctx context.Context, read Read) (deletions entity.Erasures, err error) {
	_, err = d.read(ctx, read, func(view *state.View, _ int64) error {
		_, exists, err := apply.Salt(view)
		if err == nil && !exists {
			deletions, err = apply.Erasures(view, 0)
		}
		return err
	})
	return deletions, err
}
