package auth

import (
	"context"
	"slices"
	"strings"
)

// Role is a class of routes that an API key may use.
type Role string

// The roles.
const (
	Read    Role = "read"    // reading data, change feeds and the status
	Write   Role = "write"   // writing data
	Operate Role = "operate" // changing the cluster
	Publish Role = "publish" // publishing events to a fleet hub
	Backup  Role = "backup"  // copying snapshots and the log, and finding the members that have them
	Search  Role = "search"  // reading searches and ranked feeds, and nothing else: for a key in a web page
	Signal  Role = "signal"  // sending signals without a weight or a time, and hiding items: for scoped tokens in a web page
)

// Roles returns all roles.
func Roles() []Role { return []Role{Read, Write, Operate, Publish, Backup, Search, Signal} }

// Principal is an API key without its secret.
type Principal struct {
	Name  string
	Roles []Role // at least one
	// Collections is the sorted list of collections that the roles are limited to. If it is nil, they apply to all.
	Collections []string
}

// Has reports whether the key has role r, if only for some collections.
func (p Principal) Has(r Role) bool { return slices.Contains(p.Roles, r) }

// joined returns roles as the key file has them.
func joined(roles []Role) string {
	words := make([]string, len(roles))
	for i, r := range roles {
		words[i] = string(r)
	}
	return strings.Join(words, ",")
}

// String returns "NAME (ROLES)".
func (p Principal) String() string { return p.Name + " (" + strings.Join(p.Grants(), ",") + ")" }

type keyNameKey struct{}

// WithKeyName returns a context for work that the API key called name has asked for.
func WithKeyName(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, keyNameKey{}, name)
}

// KeyName returns the name of the API key that asked for the work of ctx. It is empty if the cluster has no
// keys, or if no client asked for the work.
func KeyName(ctx context.Context) string {
	name, _ := ctx.Value(keyNameKey{}).(string)
	return name
}
