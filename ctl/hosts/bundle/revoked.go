package bundle

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
)

// noteRevocations adds the host's recorded revocations, and any made by this installation, to its next
// manifest. Credentials from another cluster that used this host do not count as revoked, so that its bundle
// can be reinstalled after a mistake.
func (in *Installation) noteRevocations(h host, before, after credential.Set) {
	if in.Fresh {
		before = after
	}
	in.Bundle.Revoked = Revoke(slices.Concat(h.Revoked, in.Bundle.Revoked), before, after)
}

// Revoke returns the deduplicated revocation list after the credentials change from before to after. A grant
// that is granted again is removed from the list, and widening a role to all collections revokes nothing.
func Revoke(revoked []string, before, after credential.Set) (all []string) {
	skip := map[string]bool{}
	for _, granted := range after.Beyond(credential.Set{}) {
		skip[granted.ID] = true
	}

	revoked = slices.Clone(revoked)
	for _, lost := range after.Uncovered(before.Beyond(after)) {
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
