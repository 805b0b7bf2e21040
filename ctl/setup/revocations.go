package setup

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/daemon/auth"
)

// TakeRevocations puts into the next bundles those edits of the API keys that take a secret or a role away, and returns what they revoke.
// An operator who has deleted a key must not see a command succeed and leave that key working. All other edits stay out, and so do
// those of the key named except, which may be empty.
//
// After an error, the bundles are unchanged, and still have the keys that were deleted.
func (d *Dir) TakeRevocations(except string) ([]credential.Grant, error) {
	text, err := d.Draft(bundle.APIKeys)
	if err != nil { // A file that cannot be read asks for nothing.
		return nil, nil
	}

	written := credential.KeyFileOf(d.Written(bundle.APIKeys))
	draft := credential.KeyFileOf(text)
	next := written.WithRevocationsOf(draft, except)
	if next == written {
		return nil, nil
	}

	after := credential.Parse(nil, nil, []byte(next))
	revoked := credential.Parse(nil, nil, []byte(written)).CredentialsBeyond(after)
	if err := d.checkRemaining(next); err != nil {
		return nil, fmt.Errorf("an edit of %s revokes %s, but %w", d.File(bundle.APIKeys), credential.Describe(revoked), err)
	}

	// If the operator has changed nothing else, the file no longer counts as edited.
	if _, err := auth.ParseKeys(text); err != nil || !next.HasSameKeys(draft) {
		text = []byte(next)
	}
	d.setWritten(bundle.APIKeys, text)
	return revoked, nil
}

// NoteRevoked records grants as revoked that no bundle has had, such as a key that was added on one host. It ignores those that the next
// bundles have, and reports whether any of the others is new. Publish stores them.
func (d *Dir) NoteRevoked(grants []credential.Grant) (isNew bool) {
	granted := d.inFiles().Beyond(credential.Set{})
	for _, g := range grants {
		isGranted := slices.ContainsFunc(granted, func(own credential.Grant) bool { return own.ID == g.ID })
		if !isGranted && !slices.Contains(d.record.Revoked, g.ID) {
			d.record.Revoked = append(d.record.Revoked, g.ID)
			d.changed = true
			isNew = true
		}
	}
	return isNew
}

// checkRemaining returns an error if the API keys that would remain after a revocation must not reach the members unasked.
func (d *Dir) checkRemaining(keys credential.KeyFile) error {
	if !keys.Has(d.OperatorKey()) {
		return fmt.Errorf("the members would then refuse %s", bundle.OperatorKey)
	}
	if _, err := auth.ParseKeys([]byte(keys)); err != nil {
		return errors.New("the lines that replace it are invalid")
	}
	if returning := d.Returning(credential.Parse(nil, nil, []byte(keys))); len(returning) > 0 {
		return fmt.Errorf("it also brings back %s", credential.Describe(returning))
	}
	return nil
}
