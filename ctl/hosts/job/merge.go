package job

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// mergeKeys makes two corrections to the API keys in an automatic refresh, whose warnings no operator would
// read in time. own is the manifest of the directory being replaced.
//
// First, if the hosts have diverged, setup.Combine keeps only the keys that they all have. That would drop a
// key that one operator has just issued, so such a key is restored unless the other branch revoked it.
//
// Second, the directory's own revocations apply even if no host has received them.
func mergeKeys(truth *setup.Truth, sources []setup.Source, own bundle.Manifest) {
	// A key that was revoked and then deliberately restored is still on earlier editions' lists, so only the
	// heads count.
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

		// One branch may have narrowed a key that the other has rotated. Revocation lists miss that, because
		// they refer to the old secret.
		for _, s := range heads {
			keys = keys.NarrowedTo(credential.KeyFileOf(s.Files[bundle.APIKeys]))
		}
	}

	// This also removes a revoked key that was restored on a host by hand.
	keys = keys.Without(revoked)

	// If the operator's own key is being rotated, leave its revocation to the rotation, because the hosts
	// send that key too.
	operator := keyfile.ClientKey(truth.Files[bundle.OperatorKey])
	if rest := keys.Without(pending); rest.Has(operator) {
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

// recordAllRevocations reports whether the heads' revocation lists are complete, so that a key that a head
// neither has nor lists must be new to it. Local edits and versions without editions do not maintain those
// lists.
func recordAllRevocations(heads, sources []setup.Source) bool {
	edited := slices.ContainsFunc(sources, func(s setup.Source) bool { return slices.Contains(s.Edited(), bundle.APIKeys) })
	unlisted := slices.ContainsFunc(heads, func(s setup.Source) bool { return s.Inferred || s.Earlier != heads[0].Earlier })
	return !edited && !unlisted
}

// withMissing returns keys plus each key in other whose name and secret are both new, and any missing records
// of previous secrets.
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
