package rotation

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/survey"
	"github.com/tidaldb/tidal/daemon/api"
)

// others is what the bundles of a rotation change beside its credential.
type others struct {
	// deleted are the grants that the operator has taken out of the file of API keys, and that the last bundles still have.
	deleted []credential.Grant
	// uninstalled are the changes of bundles that were written before.
	uninstalled survey.Changes
}

// OtherChanges returns a phrase for each change that the bundles make beside the rotation, as CheckStart has found them.
func (r *Rotation) OtherChanges() []string {
	phrases := r.others.uninstalled.Lines()
	for _, grant := range r.others.deleted {
		phrases = append(phrases, "revoke "+grant.What+", because of your edit")
	}
	return phrases
}

// checkOthers finds the other changes, and refuses those that a rotation must not carry.
func (r *Rotation) checkOthers() (err error) {
	r.others.uninstalled = r.dir.Uninstalled(r.members).Where(func(c credential.Change) bool { return !r.begun || !r.concerns(c) })
	if unsafe := r.others.uninstalled.Where(r.mustNotCarry); len(unsafe) > 0 {
		detail := fmt.Sprintf("the bundles in %s would also %s; if that is intended, install them first, and otherwise refresh the directory "+
			"with tidalctl init --from", r.dir.Path, unsafe)
		return &RefusedError{CodeMembersDiffer, detail}
	}

	r.others.deleted, err = r.dir.TakeRevocations(r.state.Key)
	if err != nil {
		return &RefusedError{CodeUnwritten, err.Error() + "; undo the edit, or run tidalctl bundle write and install the bundles"}
	}
	return nil
}

// mustNotCarry reports whether the operator has to install a change first. Any other one was asked for with "bundle write", by a
// directory that knows what the members have.
func (r *Rotation) mustNotCarry(c credential.Change) bool {
	// Members that differ in these can refuse each other, so their changes need steps of their own.
	if c.Kind == credential.Authority || c.Kind == credential.PeerKey {
		return true
	}

	// An earlier run of this rotation may have taken the revocation.
	if r.begun && revokesKey(c) {
		return false
	}

	// For a member without an edition, such a difference is the only sign of an old copy.
	return slices.ContainsFunc(c.Members, func(name string) bool {
		m, _ := r.members.Named(name)
		return m.Edition == ""
	})
}

func revokesKey(c credential.Change) bool {
	return c.Kind == credential.APIKey && c.Action == credential.Remove
}

// publishRevocations writes bundles without the grants that the operator has deleted. The current step may already have its bundles.
func (r *Rotation) publishRevocations() error {
	if len(r.others.deleted) == 0 {
		return nil
	}

	if err := r.reopen(); err != nil {
		return err
	}
	if _, err := r.dir.TakeRevocations(r.state.Key); err != nil {
		return err
	}
	return r.dir.Publish()
}

// unrevoked returns the members whose files still have an API key that the bundles revoke.
func (r *Rotation) unrevoked(ctx context.Context, c Cluster) (Lags, error) {
	if len(r.others.deleted) == 0 && !slices.ContainsFunc(r.others.uninstalled, revokesKey) {
		return nil, nil
	}

	members, err := survey.InFiles(ctx, c)
	if err != nil {
		return nil, err
	}

	// Where a member with the last edition differs, its host has an edit, which no bundle takes away.
	behind := members.Where(func(m survey.Member) bool { return m.Edition != r.dir.Lineage().Edition })
	return r.lagging(behind, func(r *Rotation, _ string, s api.Setup) (string, error) {
		changes := r.dir.Shared().Credentials().Compare(s)
		if i := slices.IndexFunc(changes, revokesKey); i >= 0 {
			return "it still accepts " + changes[i].What, nil
		}
		return "", nil
	})
}
