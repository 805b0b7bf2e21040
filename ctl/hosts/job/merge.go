package job

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// mergeKeys corrects the API keys in an automatic refresh, whose warnings no operator would read in time. If
// the hosts have diverged, setup.Combine keeps only the keys that they all have. That would drop a key that one
// operator has just issued, so such a key is restored unless the other branch revoked it.
func mergeKeys(truth *setup.Truth, sources []setup.Source) {
	heads := setup.Heads(sources)
	if truth.Merged && recordAllRevocations(heads, sources) {
		keys := credential.KeyFileOf(truth.Files[bundle.APIKeys])
		for _, s := range heads {
			keys = withMissing(keys, credential.KeyFileOf(s.Files[bundle.APIKeys]))
		}

		// One branch may have narrowed a key that the other has rotated. Revocation lists miss that, because
		// they refer to the old secret.
		for _, s := range heads {
			keys = keys.NarrowedTo(credential.KeyFileOf(s.Files[bundle.APIKeys]))
		}
		truth.Files[bundle.APIKeys] = []byte(keys)
	}

	truth.DropRevoked()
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
