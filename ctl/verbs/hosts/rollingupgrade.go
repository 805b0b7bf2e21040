package hosts

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// checkUnnamedKeys is the code of the check that this version accepts the key files of older members.
const checkUnnamedKeys = "unnamed_keys"

// overridable returns the checks that "rolling restart --override" accepts.
func overridable() []string {
	return append(doctor.RestartGates(), drift.UpgradePath, checkUnnamedKeys)
}

// checkUpgrade refuses a rolling restart after which the first member would not become ready, if it came back with this version.
func checkUpgrade(ctx context.Context, c *client.Client, s api.Status) error {
	// If this request fails, the members' versions are still checked. The health check reports a member that does not respond.
	local, _, _ := c.LocalStatus(ctx)
	return drift.CheckUpgradePath(s, local.Upgrade)
}

// checkOldKeyFiles refuses a rolling restart if a member of the last release has key file lines with a single field.
// That release accepts such a line even if it is not a generated secret, so its own restart check passes although
// this version might not start. Members report only the line numbers, so the operator has to check the lines.
func checkOldKeyFiles(members []api.Region) error {
	var found []string
	for _, m := range members {
		checksItself := ident.ParseCapabilities(m.Capabilities).Has(ident.CapDated)
		if checksItself || len(m.UnnamedKeyLines) == 0 {
			continue
		}

		var lines []string
		for _, n := range m.UnnamedKeyLines {
			lines = append(lines, "line "+strconv.Itoa(n))
		}
		found = append(found, m.Name+": "+strings.Join(lines, ", "))
	}
	if len(found) == 0 {
		return nil
	}

	const format = "the key file has keys without a name (%s), and the new version does not start unless they look like generated secrets; " +
		"rewrite them as NAME ROLES KEY, or pass --override %s if the new tidald's config check accepts them"
	return &cmderr.RefusedError{
		Code:   checkUnnamedKeys,
		Detail: fmt.Sprintf(format, strings.Join(found, "; "), checkUnnamedKeys),
		Try:    []string{"tidalctl explain " + checkUnnamedKeys},
	}
}
