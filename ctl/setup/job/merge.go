package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// mergeKeys corrects the API keys of a refresh in two ways, because no person reads its warnings in time. own is the manifest of the
// directory that is replaced.
//
// Where hosts have gone different ways, setup.Combine keeps only the keys that all of them have. That would end a key which one operator
// has just issued, so such a key comes back unless the other way has revoked it.
//
// And the revocations of the directory count even if no host has received them.
func mergeKeys(truth *setup.Truth, sources []setup.Source, own bundle.Manifest) {
	// A key that was revoked and then given back on purpose is still on the lists of earlier editions, so only the last ones count.
	heads := headsOf(sources)
	var revoked []string
	for _, s := range heads {
		revoked = append(revoked, s.Revoked...)
	}
	var pending []string
	if !slices.ContainsFunc(heads, func(s setup.Source) bool { return slices.Contains(s.Replaces, own.Edition) }) {
		pending = own.Revoked
	}

	before := credential.KeyFileOf(truth.Files[bundle.APIKeys])
	keys := before
	if truth.Merged && recordAllRevocations(heads, sources) {
		for _, s := range heads {
			keys = withMissing(keys, credential.KeyFileOf(s.Files[bundle.APIKeys]))
		}
	}

	// This also holds for a line that was written back on a host by hand.
	keys = without(keys, revoked)

	// The last step of a rotation of the operator's own key is left to that rotation, because the hosts send that key too.
	operator := keyfile.ClientKey(truth.Files[bundle.OperatorKey])
	if rest := without(keys, pending); rest.Has(operator) {
		keys = rest
	}

	truth.Revoked = append(truth.Revoked, pending...)
	if keys != before {
		truth.Files[bundle.APIKeys] = []byte(keys)
		truth.Lineage = truth.Next()
	}
}

// headsOf returns the sources whose edition no other source replaces.
func headsOf(sources []setup.Source) []setup.Source {
	return slices.DeleteFunc(slices.Clone(sources), func(s setup.Source) bool {
		return slices.ContainsFunc(sources, func(other setup.Source) bool { return slices.Contains(other.Replaces, s.Edition) })
	})
}

// recordAllRevocations reports whether a key that one of the heads lacks is either on its list of revocations, or unknown to it. Neither
// an edit on a host nor a version without editions keeps such a list.
func recordAllRevocations(heads, sources []setup.Source) bool {
	edited := slices.ContainsFunc(sources, func(s setup.Source) bool { return slices.Contains(s.Edited(), bundle.APIKeys) })
	unlisted := slices.ContainsFunc(heads, func(s setup.Source) bool { return s.Inferred || s.Earlier != heads[0].Earlier })
	return !edited && !unlisted
}

// without returns a key file without the secrets and the roles that have these ids.
func without(keys credential.KeyFile, revoked []string) credential.KeyFile {
	var permitted strings.Builder
	affected := false
	for line := range strings.Lines(string(keys)) {
		if !hasAny(line, revoked) {
			permitted.WriteString(strings.TrimSuffix(line, "\n") + "\n")
			continue
		}

		affected = true
		fields := strings.Fields(line)
		if len(fields) != 3 {
			continue
		}
		name, secret := fields[0], fields[2]
		roles := slices.DeleteFunc(strings.Split(fields[1], ","), func(role string) bool { return hasAny(name+" "+role+" "+secret, revoked) })
		if len(roles) > 0 {
			fmt.Fprintln(&permitted, name, strings.Join(roles, ","), secret)
		}
	}

	if !affected {
		return keys
	}
	return keys.Intersect(credential.KeyFile(permitted.String()))
}

// hasAny reports whether a line of a key file grants something that has one of the ids.
func hasAny(line string, ids []string) bool {
	grants := credential.Parse(nil, nil, []byte(line)).Beyond(credential.Set{})
	return slices.ContainsFunc(grants, func(g credential.Grant) bool { return slices.Contains(ids, g.ID) })
}

// withMissing appends the lines of those keys in other of which keys has neither the name nor the secret, and the missing former secrets.
func withMissing(keys, other credential.KeyFile) credential.KeyFile {
	present := keys.Names()
	for line := range strings.Lines(string(other)) {
		names := credential.KeyFile(line).Names()
		if len(names) == 1 && !slices.Contains(present, names[0]) && !keys.Has(strings.Fields(line)[2]) {
			keys = appendLine(keys, strings.TrimSpace(line))
		}
	}
	return keys.WithFormersOf(other)
}

func appendLine(keys credential.KeyFile, line string) credential.KeyFile {
	if keys != "" && !strings.HasSuffix(string(keys), "\n") {
		keys += "\n"
	}
	return keys + credential.KeyFile(line+"\n")
}
