package bundle

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/edition"
)

// noteRevocations gives the next manifest of a host what it remembers as revoked, and what the installation revokes. The credentials of
// another cluster that had this host do not count as revoked, so that its bundle can be installed again after a mistake.
func (in *Installation) noteRevocations(h host, before, after credential.Set) {
	if in.Fresh {
		before = after
	}
	in.Bundle.Revoked = Revoke(slices.Concat(h.Revoked, in.Bundle.Revoked), before, after)
}

// Revoke returns the ids of revoked grants after a change of the credentials, each once. One that is granted again no longer counts.
func Revoke(revoked []string, before, after credential.Set) (all []string) {
	skip := map[string]bool{}
	for _, granted := range after.Beyond(credential.Set{}) {
		skip[granted.ID] = true
	}

	revoked = slices.Clone(revoked)
	for _, lost := range before.Beyond(after) {
		revoked = append(revoked, lost.ID)
	}
	for _, id := range revoked {
		if !skip[id] {
			skip[id] = true
			all = append(all, id)
		}
	}
	return edition.Newest(all)
}
