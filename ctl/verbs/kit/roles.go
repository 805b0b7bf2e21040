package kit

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/auth"
)

// RoleNames returns roles as strings.
func RoleNames(roles []auth.Role) []string {
	return NamesOf(roles, func(r auth.Role) string { return string(r) })
}

// CollectionList formats names as a value for --collections, quoting any name that contains a comma.
func CollectionList(names []string) string {
	var list strings.Builder
	_ = csv.NewWriter(&list).WriteAll([][]string{names}) // Writing to a Builder cannot fail.
	return strings.TrimSuffix(list.String(), "\n")
}

// KeyFlags holds the flags that describe a new API key.
type KeyFlags struct {
	cmd                *cobra.Command
	roles, collections []string
}

// AddTo adds --roles and --collections to cmd.
func (k *KeyFlags) AddTo(f *Factory, cmd *cobra.Command) {
	k.cmd = cmd
	known := RoleNames(auth.Roles())
	cmd.Flags().StringSliceVar(&k.roles, "roles", nil, "the `LIST` of roles to grant: "+strings.Join(known, ", "))
	Fixed(known...).CompleteList(cmd, ",", "roles")

	cmd.Flags().StringSliceVar(&k.collections, "collections", nil, "limit the key to this `LIST` of collections (default: all)")
	f.OfferCollections().CompleteList(cmd, ",", "collections")
}

// Key validates name and the flags, and returns the key with its roles and collections sorted.
func (k *KeyFlags) Key(name string) (auth.Principal, error) {
	key := auth.Principal{Name: name}
	if !auth.IsKeyName(name) {
		return key, BadArgument(fmt.Sprintf("invalid key name %q; use up to 63 letters, digits, dashes, dots and underscores", name))
	}

	known := RoleNames(auth.Roles())
	if len(k.roles) == 0 {
		return key, BadArgument("--roles is missing; expected one or more of " + strings.Join(known, ", "))
	}
	for _, role := range slices.Compact(slices.Sorted(slices.Values(k.roles))) {
		if !slices.Contains(known, role) {
			return key, BadArgument(fmt.Sprintf("--roles: %q is not one of %s", role, strings.Join(known, ", ")))
		}
		key.Roles = append(key.Roles, auth.Role(role))
	}

	if !k.cmd.Flags().Changed("collections") {
		return key, nil
	}
	key.Collections = slices.Compact(slices.Sorted(slices.Values(k.collections)))
	return key, checkLimitedKey(key)
}

// checkLimitedKey returns an error if key cannot be limited to key.Collections.
func checkLimitedKey(key auth.Principal) error {
	// An unset variable in a script must not produce an unlimited key.
	if len(key.Collections) == 0 {
		return BadArgument("--collections is empty; leave it out if the key may use every collection")
	}

	for _, role := range key.Roles {
		if !slices.Contains(auth.CollectionRoles(), role) {
			allowed := strings.Join(RoleNames(auth.CollectionRoles()), ", ")
			return BadArgument(fmt.Sprintf("the role %s applies to the whole cluster; --collections works only with %s", role, allowed))
		}
	}

	for _, name := range key.Collections {
		if err := auth.CheckCollection(name); err != nil {
			return BadArgument(fmt.Sprintf("--collections: invalid name %q: %v", name, err))
		}
		if name != strings.TrimSpace(name) {
			return BadArgument(fmt.Sprintf("--collections: %q begins or ends with a space; separate the names with commas only", name))
		}
	}
	return nil
}
