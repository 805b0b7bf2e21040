package rotation

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// Replacing returns the rotation that replaces the credential to which g belongs.
func Replacing(g credential.Grant) Request {
	switch g.Kind {
	case credential.Authority:
		return Request{Kind: rotationplan.Authority}
	case credential.PeerKey:
		return Request{Kind: rotationplan.PeerKey}
	default:
		return Request{Kind: rotationplan.APIKey, Key: g.Name}
	}
}

// ReinstatedError reports that a refresh would put revoked credentials back in the cluster directory.
type ReinstatedError struct {
	Grants []credential.Grant
	// Source is the member whose files have them.
	Source bundle.Member
}

func (e *ReinstatedError) Error() string {
	return "the hosts still accept " + credential.Describe(e.Grants) + ", which this directory has revoked"
}

// CheckRefresh returns a *ReinstatedError if r would bring back a peer key, a CA or an operator's key that
// the directory has revoked, as it would after a restore from a stale copy of the directory. The members may
// depend on such a credential, so only a rotation can remove it. Call it after r.KeepRevocations.
//
// A credential does not count if its rotation is unfinished, because Reconcile resumes that rotation.
func CheckRefresh(r *setup.Refresh) error {
	reinstated := slices.DeleteFunc(r.Unrevoked(), func(g credential.Grant) bool {
		return resumable(r.Tx, Replacing(g)) != nil
	})
	if len(reinstated) == 0 {
		return nil
	}
	return &ReinstatedError{Grants: reinstated, Source: r.Source()}
}

// resumable returns q's unfinished rotation if tx has both its old and its new credential, and nil otherwise.
func resumable(tx *setup.Tx, q Request) *Rotation {
	stored, err := readState(tx.Dir, q)
	if err != nil {
		return nil
	}

	r := &Rotation{tx: tx, state: stored}
	if r.holding() != holdsBoth {
		return nil
	}
	return r
}
