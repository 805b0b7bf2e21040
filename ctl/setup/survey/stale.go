package survey

import (
	"errors"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// RefusesKey reports whether a survey has failed because the members do not know the key that was sent.
func RefusesKey(err error) bool { return client.HasCode(err, api.CodeUnauthorized) }

// HasOtherAuthority reports whether a survey has failed because a member has responded, with a certificate of an authority that is not trusted.
func HasOtherAuthority(err error) bool {
	silent, ok := errors.AsType[*client.UnreachableError](err)
	return ok && silent.UnknownAuthority()
}

// StaleError refuses a directory or a bundle that was made without knowing the files of some members.
type StaleError struct {
	Subject string  // the directory or the bundle
	Ahead   Members // at least one
	Changes Changes // that it would make there
	// Presumed is set if the members report no edition, and only their credentials show it.
	Presumed bool
}

func (e *StaleError) Error() string {
	if e.Presumed {
		return e.Subject + " is outdated, or its last bundles were never installed: an earlier version has written them, and they would " + e.Changes.String()
	}

	text := e.Subject + " is outdated: it does not know the last change on " + strings.Join(e.Ahead.Names(), ", ")
	if len(e.Changes) > 0 {
		text += ", and would " + e.Changes.String()
	}
	return text
}
