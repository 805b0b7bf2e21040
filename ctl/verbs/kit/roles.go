package kit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/auth"
)

func keyRoles() []string {
	return NamesOf(auth.Roles(), func(r auth.Role) string { return string(r) })
}

// FlagRoles adds the --roles flag for a new API key to cmd.
func FlagRoles(cmd *cobra.Command, roles *[]string) {
	cmd.Flags().StringSliceVar(roles, "roles", nil, "the `LIST` of roles to grant: "+strings.Join(keyRoles(), ", "))
	Fixed(keyRoles()...).CompleteList(cmd, ",", "roles")
}

// CheckNewKey validates the name and roles of a new API key.
func CheckNewKey(name string, roles []string) error {
	if !auth.IsKeyName(name) {
		return BadArgument(fmt.Sprintf("invalid key name %q; use up to 63 letters, digits, dashes, dots and underscores", name))
	}

	known := keyRoles()
	if len(roles) == 0 {
		return BadArgument("--roles is missing; expected one or more of " + strings.Join(known, ", "))
	}
	for _, role := range roles {
		if !slices.Contains(known, role) {
			return BadArgument(fmt.Sprintf("--roles: %q is not one of %s", role, strings.Join(known, ", ")))
		}
	}
	return nil
}
