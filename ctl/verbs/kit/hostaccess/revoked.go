package hostaccess

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
)

// CodeRevoked is the refusal code, and the name for --override, of the check that keeps a revoked credential
// from being reinstated.
const CodeRevoked = "revoked_credential"

// CheckRevoked returns a refusal if reinstated is not empty, unless override contains CodeRevoked. source names
// what would reinstate the credentials, and remedy tells the operator how to do without them.
func CheckRevoked(reinstated []credential.Grant, override []string, source, remedy string) error {
	if len(reinstated) == 0 || slices.Contains(override, CodeRevoked) {
		return nil
	}

	detail := fmt.Sprintf("%s would bring back %s, which was revoked; %s, or pass --override=%s if it has not leaked",
		source, credential.Describe(reinstated), remedy, CodeRevoked)
	return &cmderr.RefusedError{Code: CodeRevoked, Detail: detail}
}
