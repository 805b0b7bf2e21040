package auth

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/api"
)

// A grant is one element of a key's role list: ROLE for the whole cluster, or ROLE:COLLECTION for one
// collection. Releases without collection scopes see the second form as an unknown role, so they cannot
// mistake a limited key for an unlimited one.

// CollectionRoles returns the roles that can be limited to collections.
func CollectionRoles() []Role { return []Role{Read, Write, Search, Signal} }

// Limited reports whether the key is limited to p.Collections.
func (p Principal) Limited() bool { return p.Collections != nil }

// MayUse reports whether collection is within the key's scope.
func (p Principal) MayUse(collection string) bool {
	return !p.Limited() || slices.Contains(p.Collections, collection)
}

// MayUseAll reports whether all of collections are within the key's scope. An empty list stands for every
// collection, as it does in a key and in a change feed.
func (p Principal) MayUseAll(collections []string) bool {
	if len(collections) == 0 {
		return !p.Limited()
	}
	return !slices.ContainsFunc(collections, func(name string) bool { return !p.MayUse(name) })
}

// Grants returns the elements of the key's role list, as they appear in the key file and in api.APIKey.Roles.
func (p Principal) Grants() (grants []string) {
	for _, role := range p.Roles {
		if !p.Limited() {
			grants = append(grants, string(role))
		}
		for _, name := range p.Collections {
			grants = append(grants, string(role)+":"+escapeCollection(name))
		}
	}
	return grants
}

// ParseGrants is the inverse of Principal.Grants. The result has no name. Errors never repeat the input,
// which may be a misplaced secret.
func ParseGrants(grants []string) (Principal, error) {
	var p Principal
	limited := 0
	for i, grant := range grants {
		word, escaped, hasCollection := strings.Cut(grant, ":")
		role := Role(word)
		switch {
		case !slices.Contains(Roles(), role):
			return Principal{}, fmt.Errorf("role %d is not one of %s; expected %s", i+1, joined(Roles()), keyFileForm)
		case slices.Contains(grants[:i], grant):
			return Principal{}, fmt.Errorf("the role %s is listed twice", role)
		case hasCollection && !slices.Contains(CollectionRoles(), role):
			return Principal{}, fmt.Errorf("the role %s applies to the whole cluster; only %s can be limited to collections", role, joined(CollectionRoles()))
		}

		if !p.Has(role) {
			p.Roles = append(p.Roles, role)
		}
		if hasCollection {
			name, err := parseCollection(escaped)
			if err != nil {
				return Principal{}, fmt.Errorf("role %d: %w", i+1, err)
			}
			p.Collections = append(p.Collections, name)
			limited++
		}
	}
	slices.Sort(p.Collections)
	p.Collections = slices.Compact(p.Collections)

	// The grants are distinct, so counting them shows whether every combination is present.
	uniform := limited == len(grants) && limited == len(p.Roles)*len(p.Collections)
	if p.Limited() && !uniform {
		return Principal{}, errors.New("all roles of a key must be limited to the same collections, like: read:posts,read:tags,write:posts,write:tags")
	}
	return p, nil
}

// CheckCollection returns an error, which does not repeat name, if a key cannot be limited to that collection.
func CheckCollection(name string) error {
	switch {
	case api.CheckID("collection", name) != nil, strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("a collection name must have 1 to %d bytes of UTF-8, without control characters", api.MaxIDBytes)
	case strings.Contains(name, api.AllCollections):
		return errors.New("collections must be listed by their exact names, without *")
	case strings.HasPrefix(name, api.ReservedPrefix):
		return fmt.Errorf("collections that begin with %s belong to the cluster", api.ReservedPrefix)
	}
	return nil
}

// parseCollection accepts only one spelling of each name, so that grants can be compared as strings.
func parseCollection(escaped string) (string, error) {
	name, err := url.PathUnescape(escaped)
	if err != nil || escapeCollection(name) != escaped {
		return "", errors.New("expected one exact collection name, with everything but ASCII letters, digits and -._~ percent-encoded in upper case, like: read:caf%C3%A9")
	}
	return name, CheckCollection(name)
}

func escapeCollection(name string) string {
	return strings.ReplaceAll(url.QueryEscape(name), "+", "%20")
}
