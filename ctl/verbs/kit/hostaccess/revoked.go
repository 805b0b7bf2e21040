package hostaccess

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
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

// refuseRefresh returns the error for a job that must not refresh d, with the commands that revoke the
// credentials again.
func refuseRefresh(d *setup.Dir, reinstated *rotation.ReinstatedError) error {
	host := reinstated.Source.Name + "=" + reinstated.Source.HTTPAddr
	fetch := fmt.Sprintf("tidalctl hosts fetch %s %s --dir %s --override=%s", words.Quote(d.Name), words.Quote(host), words.Quote(d.Path), CodeRevoked)

	try := []string{fetch}
	for _, grant := range reinstated.Grants {
		rotate := rotation.Replacing(grant).Command() + " --install"
		if !slices.Contains(try, rotate) {
			try = append(try, rotate)
		}
	}

	detail := reinstated.Error() + "; they may have been restored from an outdated copy of it, so fetch their files and rotate again"
	return &cmderr.RefusedError{Code: CodeRevoked, Detail: detail, Try: try}
}
