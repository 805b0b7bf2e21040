package credential

import (
	"fmt"
	"slices"
	"strings"
)

// A key that is limited to collections has one ROLE:COLLECTION entry in its role list for each combination.
// Comparing the entries as strings is enough to detect a change. Merging two lists takes more care, because
// "read" includes "read:posts", and because members reject a list that lacks a combination.

func (l keyLine) roleList() []string { return strings.Split(l.roles, ",") }

func (l keyLine) isLimited() bool { return strings.Contains(l.roles, ":") }

// RolesOf returns the sorted entries of the named key's role list, or nil if f has no such key.
func (f KeyFile) RolesOf(name string) []string {
	for _, line := range f.lines() {
		if line.name == name {
			return slices.Compact(slices.Sorted(slices.Values(line.roleList())))
		}
	}
	return nil
}

// NarrowedTo returns f without any access that exceeds the same key's collection scope in other. Keys are
// matched by name as well as by secret, so that a scope survives a rotation. A key is removed if it has no
// access left, and is unchanged if other does not limit it to collections.
func (f KeyFile) NarrowedTo(other KeyFile) KeyFile {
	limits := slices.DeleteFunc(other.lines(), func(line keyLine) bool { return !line.isLimited() })
	return f.mapRoles(func(line keyLine) []string {
		roles := line.roleList()
		for _, limit := range limits {
			if limit.name == line.name || limit.secret == line.secret {
				roles = commonRoles(roles, limit.roleList())
			}
		}
		return roles
	})
}

// Without returns f minus the secrets and roles whose grant IDs are in revoked.
func (f KeyFile) Without(revoked []string) KeyFile {
	isRevoked := func(line keyLine) bool { return slices.Contains(revoked, grantID(APIKey, line.secret)) }
	valid := slices.DeleteFunc(f.lines(), isRevoked)

	rest := f.mapRoles(func(line keyLine) []string {
		if isRevoked(line) {
			return nil
		}

		// During a rotation, a role that was revoked for either secret is revoked for both.
		roles := line.roleList()
		for _, other := range valid {
			isSameKey := other.secret == line.secret || other.name == line.name && line.name != unnamed
			if isSameKey {
				roles = slices.DeleteFunc(roles, func(role string) bool { return slices.Contains(revoked, grantID(APIKey, other.secret, role)) })
			}
		}
		return withoutPartialCollections(roles)
	})
	if rest == f {
		return f
	}
	return rest.withoutLoneSuffixes()
}

// mapRoles returns f with each key's role list replaced by the result of reduce. It removes a key that has no
// roles left, and an unnamed key whose roles change, because its line cannot list any.
func (f KeyFile) mapRoles(reduce func(keyLine) []string) KeyFile {
	var out []byte
	for text := range strings.Lines(string(f)) {
		line, ok := parseKeyLine(text)
		if !ok {
			out = append(out, text...)
			continue
		}

		switch roles := strings.Join(reduce(line), ","); {
		case roles == line.roles:
			out = append(out, text...)
		case roles != "" && line.name != unnamed:
			out = fmt.Appendf(out, "%s%s %s %s\n", line.name, line.suffix, roles, line.secret)
		}
	}
	return KeyFile(out)
}

// covers reports whether roles contains entry, or its role for every collection.
func covers(roles []string, entry string) bool {
	role, _, _ := strings.Cut(entry, ":")
	return slices.Contains(roles, entry) || slices.Contains(roles, role)
}

// commonRoles returns the role list that permits only what both a and b permit.
func commonRoles(a, b []string) (common []string) {
	for _, entry := range slices.Concat(a, b) {
		if covers(a, entry) && covers(b, entry) && !slices.Contains(common, entry) {
			common = append(common, entry)
		}
	}
	return common
}

// withoutPartialCollections removes the collections that have only some of the list's roles. Members would
// reject the file otherwise, and keep their previous keys.
func withoutPartialCollections(roles []string) []string {
	return slices.DeleteFunc(slices.Clone(roles), func(entry string) bool {
		_, collection, isLimited := strings.Cut(entry, ":")
		return isLimited && slices.ContainsFunc(roles, func(other string) bool {
			role, _, _ := strings.Cut(other, ":")
			return !slices.Contains(roles, role+":"+collection)
		})
	})
}
