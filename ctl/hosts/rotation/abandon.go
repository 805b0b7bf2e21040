package rotation

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

// CheckAbandon returns a *RefusedError unless the rotation can be rolled back.
func (r *Rotation) CheckAbandon() error {
	switch {
	case !r.begun:
		return &RefusedError{CodeNoRotation, "this directory has no unfinished rotation of this credential; if another copy has begun one, " +
			"a new rotation also cleans up after it"}
	case r.state.Abandoned, r.void:
		return nil
	case r.holding() == holdsNew:
		return &RefusedError{CodeTooLate, "the old credential is already revoked in the bundles, and cannot be restored; finish the rotation"}
	case r.state.Kind == rotationplan.Authority && r.needsWayBack() && !r.canSwitchBack():
		return &RefusedError{CodeTooLate, "members may have certificates from the new CA, and the directory has neither the old CA's key nor its certificates for all members; finish the rotation"}
	}
	return nil
}

// needsWayBack reports whether the new credential may already be in use. If so, a rollback must switch back
// to the old one before removing it.
func (r *Rotation) needsWayBack() bool {
	usesNew := func(m survey.Member) bool { return r.state.procedure().usesNew(r, m.Setup) }
	return r.state.Step > 0 || len(r.members.Where(usesNew)) > 0
}

// turnBack reverses the rotation, so that it runs from the new credential to the old one, starting from the
// point at which both are accepted. The caller must have called CheckAbandon.
func (r *Rotation) turnBack(ctx context.Context, o Options, now time.Time) error {
	if r.state.Abandoned {
		return nil
	}

	back := *r
	back.state.Old, back.state.New = slices.Clone(r.state.New), slices.Clone(r.state.Old)
	back.state.Version = abandonedVersion
	back.state.Abandoned = true
	back.state.Written = false
	back.state.Moved = now

	back.state.Step = 1
	if !r.needsWayBack() {
		back.state.Step = 2
		if err := back.checkRevocation(ctx, o); err != nil {
			return err
		}
	}

	*r = back
	return r.save()
}
