package transfer

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// These are the remedies for a ConflictSalt, before and after the target has received part of the input.
const (
	omitHistories           = "--no-personal-feeds"
	restartWithoutHistories = "--again --merge --no-personal-feeds"
)

func saltConflict(flags string) error {
	return &ConflictError{ConflictSalt, "the target has already received user signals and hashes user ids with its own salt, so it cannot accept " +
		"another cluster's personalized feeds; use a new cluster, or pass " + flags + " to transfer everything else"}
}

// errSaltBlocked is the conflict for a target that reports api.NoAdoptableSalt.
var errSaltBlocked = &ConflictError{ConflictSalt, "the target deleted users before it stored any histories and no longer has their ids, " +
	"so it cannot keep their copied histories out; delete those users there again, or pass " + omitHistories + " to transfer everything else"}

// saltState describes the salt that a target hashes user ids with.
type saltState struct {
	fingerprint string // see api.SaltFingerprint
}

// rejects reports whether the target refuses interactions that were hashed with salt.
func (s saltState) rejects(salt string) bool {
	return s.fingerprint != api.NoSalt && s.fingerprint != api.SaltFingerprint(salt)
}

// saltState asks the cluster for its salt.
func (c *Cluster) saltState(ctx context.Context) (s saltState, err error) {
	err = c.retry(ctx, func() (err error) {
		s.fingerprint, err = c.Client.SaltFingerprint(ctx)
		return err
	})
	return s, err
}
