package rotation

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
)

// others holds the changes in a rotation's bundles that are unrelated to the credential being rotated.
type others struct {
	// deleted lists the grants that the operator removed from the API key file, but that the last bundles
	// still contain.
	deleted []credential.Grant
	// uninstalled lists changes from earlier bundles that were never installed.
	uninstalled survey.Changes
}

// OtherChanges describes each unrelated change that CheckStart found in the bundles.
func (r *Rotation) OtherChanges() []string {
	phrases := r.others.uninstalled.Lines()
	for _, grant := range r.others.deleted {
		phrases = append(phrases, "revoke "+grant.What+", because of your edit")
	}
	return phrases
}

// checkOthers collects the unrelated changes in the bundles, and returns an error if any is unsafe to deploy
// with a rotation.
func (r *Rotation) checkOthers() (err error) {
	r.others.uninstalled = r.tx.Uninstalled(r.members).Where(func(c credential.Change) bool { return !r.begun || !r.concerns(c) })
	if unsafe := r.others.uninstalled.Where(r.mustNotCarry); len(unsafe) > 0 {
		detail := fmt.Sprintf("the bundles in %s would also %s; if that is intended, install them first, and otherwise refresh the directory "+
			"with tidalctl init --from", r.tx.Path, unsafe)
		return &RefusedError{CodeMembersDiffer, detail}
	}

	r.others.deleted, err = r.tx.TakeRevocations(r.state.Key)
	if err != nil {
		return &RefusedError{CodeUnwritten, err.Error() + "; undo the edit, or run tidalctl bundle write and install the bundles"}
	}
	return nil
}

// mustNotCarry reports whether the operator must install c before rotating. Any other change is safe to
// carry, because it was requested with "bundle write" from an up-to-date directory.
func (r *Rotation) mustNotCarry(c credential.Change) bool {
	// Members with different CAs or peer keys may reject each other, so such changes must be rolled out in
	// steps.
	if c.Kind == credential.Authority || c.Kind == credential.PeerKey {
		return true
	}

	// An earlier run of this rotation may have put the revocation in the bundles.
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

// publishRevocations writes new bundles without the grants that the operator has deleted. This cannot be left
// to the current step, whose bundles may already be written.
func (r *Rotation) publishRevocations() error {
	if len(r.others.deleted) == 0 {
		return nil
	}

	if err := r.reopen(); err != nil {
		return err
	}
	if _, err := r.tx.TakeRevocations(r.state.Key); err != nil {
		return err
	}
	return r.tx.Publish()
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

	// If a member with the latest edition differs, its host has a local edit, which no bundle removes.
	behind := members.Where(func(m survey.Member) bool { return m.Edition != r.tx.Lineage().Edition })
	return r.lagging(behind, func(r *Rotation, _ string, s api.Setup) (string, error) {
		changes := r.tx.Shared().Credentials().Compare(s)
		if i := slices.IndexFunc(changes, revokesKey); i >= 0 {
			return "it still accepts " + changes[i].What, nil
		}
		return "", nil
	})
}
