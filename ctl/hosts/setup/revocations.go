package setup

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/daemon/auth"
)

// TakeRevocations applies the operator's edits that remove an API key's secret or role to the next bundles,
// and returns the revoked grants. This ensures that a command cannot succeed while leaving a deleted key
// working. All other edits are left out, as are edits to the key named except, which may be empty.
//
// After an error, the bundles are unchanged and still contain the deleted keys.
func (tx *Tx) TakeRevocations(except string) ([]credential.Grant, error) {
	tx.completeDeletions(except)

	text, err := tx.Draft(bundle.APIKeys)
	if err != nil { // An unreadable file revokes nothing.
		return nil, nil
	}

	written := credential.KeyFileOf(tx.Written(bundle.APIKeys))
	draft := credential.KeyFileOf(text)
	next := written.WithRevocationsOf(draft, except)
	if next == written {
		return nil, nil
	}

	after := credential.Parse(nil, nil, []byte(next))
	revoked := credential.Parse(nil, nil, []byte(written)).CredentialsBeyond(after)
	if err := tx.checkRemaining(next); err != nil {
		return nil, fmt.Errorf("an edit of %s revokes %s, but %w", tx.File(bundle.APIKeys), credential.Describe(revoked), err)
	}

	// If the operator has changed nothing else, the file no longer counts as edited.
	if _, err := auth.ParseKeys(text); err != nil || !next.HasSameKeys(draft) {
		text = []byte(next)
	}
	tx.setWritten(bundle.APIKeys, text)
	return revoked, nil
}

// completeDeletions removes a key's other secret from the operator's key file if they have deleted its main
// line during a rotation, because the key would otherwise keep working. It skips the key named except, and
// the key that tidalctl itself sends.
func (tx *Tx) completeDeletions(except string) {
	text, err := tx.Draft(bundle.APIKeys)
	if err != nil { // An unreadable file revokes nothing.
		return
	}

	draft := credential.KeyFileOf(text)
	for _, name := range draft.HalfDeleted(credential.KeyFileOf(tx.Written(bundle.APIKeys))) {
		rest := draft.With(name, nil)
		locksOut := draft.Has(tx.OperatorKey()) && !rest.Has(tx.OperatorKey())
		if name != except && !locksOut {
			draft = rest
			tx.stage(bundle.APIKeys, []byte(draft))
		}
	}
}

// NoteRevoked marks grants that were never in a bundle as revoked, such as a key that was added on one host.
// It ignores grants that the next bundles contain, and reports whether any revocation is new. Publish stores
// them.
func (tx *Tx) NoteRevoked(grants []credential.Grant) (isNew bool) {
	granted := tx.inFiles().Beyond(credential.Set{})
	for _, g := range grants {
		isGranted := slices.ContainsFunc(granted, func(own credential.Grant) bool { return own.ID == g.ID })
		if !isGranted && !slices.Contains(tx.record.Revoked, g.ID) {
			tx.record.Revoked = append(tx.record.Revoked, g.ID)
			tx.changed = true
			isNew = true
		}
	}
	return isNew
}

// checkRemaining returns an error if keys, the API keys left after a revocation, are not safe to deploy
// without an explicit request.
func (tx *Tx) checkRemaining(keys credential.KeyFile) error {
	if !keys.Has(tx.OperatorKey()) {
		return fmt.Errorf("the members would then refuse %s", bundle.OperatorKey)
	}
	if _, err := auth.ParseKeys([]byte(keys)); err != nil {
		return errors.New("the lines that replace it are invalid")
	}
	if returning := tx.Returning(credential.Parse(nil, nil, []byte(keys))); len(returning) > 0 {
		return fmt.Errorf("it also brings back %s", credential.Describe(returning))
	}
	return nil
}
