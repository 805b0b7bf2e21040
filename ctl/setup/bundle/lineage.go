package bundle

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/setup/credential"
)

// maxRemembered bounds the editions that a bundle names, and the revocations that a host remembers. A daily change reaches it after
// 27 years.
const maxRemembered = 10_000

// Lineage says which files a bundle has, and which ones its author knew. A serial number cannot say that, because every copy of the
// operator's directory counts for itself. Neither can a hash of the files, because a revocation returns them to an earlier content.
type Lineage struct {
	// Edition is the same for all bundles of a cluster, until its keys, its certificates or its settings change. The list of members
	// does not count, because a new member gets a bundle that the others do not need. Empty: an earlier version has written the bundle.
	Edition string `json:"edition,omitempty"`
	// Replaces has the editions from which this one descends, the oldest first.
	Replaces []string `json:"replaces,omitempty"`
	// Earlier is the serial number of the last bundles without an edition from which this one descends.
	Earlier uint64 `json:"earlier_serial,omitempty"`
}

// Knows reports whether an edition is this one, or one that it replaces.
func (l Lineage) Knows(edition string) bool {
	return edition == l.Edition || slices.Contains(l.Replaces, edition)
}

// Next returns a new edition that replaces l and others.
func (l Lineage) Next(others ...Lineage) Lineage {
	return Lineage{Edition: rand.Text()[:16]}.After(append([]Lineage{l}, others...)...)
}

// After returns l as the successor of others.
func (l Lineage) After(others ...Lineage) Lineage {
	seen := map[string]bool{"": true, l.Edition: true}
	next := Lineage{Edition: l.Edition}
	for _, former := range append(slices.Clip(others), l) {
		next.Earlier = max(next.Earlier, former.Earlier)
		for _, edition := range append(slices.Clip(former.Replaces), former.Edition) {
			if !seen[edition] {
				seen[edition] = true
				next.Replaces = append(next.Replaces, edition)
			}
		}
	}

	next.Replaces = newest(next.Replaces)
	return next
}

func newest(all []string) []string { return all[max(len(all)-maxRemembered, 0):] }

// Descent returns the lineage of m. For the bundle of an earlier version, the files themselves name the edition.
func (m Manifest) Descent() Lineage {
	if m.Edition != "" {
		return m.Lineage
	}
	return Lineage{Edition: m.sharedSum(), Earlier: m.Serial}
}

// sharedSum identifies the files that all members have.
func (m Manifest) sharedSum() string {
	var sums []byte
	for _, name := range SharedFiles() {
		sums = append(sums, m.Sums[name]...)
	}
	return sum(sums)[:16]
}

// ancestry is how a bundle relates to the one that is installed.
type ancestry int

const (
	descends ancestry = iota // it was made from the installed files, or has the same
	possible                 // its number is right, and one of the two has no edition that could confirm it
	precedes                 // the installed bundle was made from it
	diverges                 // it was made without knowing the installed files
)

func (m Manifest) ancestryOf(installed Manifest) ancestry {
	if m.Edition == "" {
		switch {
		case m.Serial < installed.Serial:
			return precedes
		case m.Serial == installed.Serial && m.sharedSum() != installed.sharedSum():
			return diverges
		}
		return possible
	}

	if installed.Edition == "" {
		known := m.Knows(installed.sharedSum())
		switch {
		case known && installed.Serial == m.Earlier:
			return descends
		case known, installed.Serial < m.Earlier:
			return possible
		}
		return diverges
	}

	switch {
	case m.Edition == installed.Edition && m.Serial < installed.Serial:
		return precedes
	case m.Knows(installed.Edition):
		return descends
	case installed.Knows(m.Edition):
		return precedes
	}
	return diverges
}

// mayFollow returns an error unless m is the same or a later bundle of the member that is installed.
func (m Manifest) mayFollow(installed Manifest, dir string) error {
	if m.Origin != installed.Origin {
		return &ConflictError{CodeOtherMember, fmt.Sprintf("%s belongs to %s of the cluster %s, and this bundle is from another run of init, for %s of %s",
			dir, installed.Member.Name, installed.Cluster, m.Member.Name, m.Cluster)}
	}

	switch relation := m.ancestryOf(installed); {
	case relation == diverges:
		return &ConflictError{CodeStaleBundle, "this bundle was made without knowing the files in " + dir + ", so it could undo a change"}
	case m.Member.Name != installed.Member.Name:
		return &ConflictError{CodeOtherMember, fmt.Sprintf("%s belongs to %s, and this is the bundle of %s", dir, installed.Member.Name, m.Member.Name)}
	case relation == precedes:
		return &ConflictError{CodeOlderBundle, dir + " has a later bundle than this one"}
	}
	return nil
}

// mayReplaceEdition refuses the bundle of an earlier version on a host that has an edition. That version raises the serial number
// of any copy each time it writes, so nothing shows whether the bundle would undo a revocation, a new key or a step of a rotation.
// The host would also lose its edition, and with it the protection against the next bundle.
func (m Manifest) mayReplaceEdition(installed Manifest, dir string) error {
	if m.Edition != "" || installed.Edition == "" {
		return nil
	}
	return &ConflictError{CodeStaleBundle, "tidalctl 0.4.0 or earlier has written this bundle, so it could undo a change in " + dir +
		", which has the bundle of a later version; upgrade tidalctl where you write bundles"}
}

// checkGains refuses the credentials that a bundle would add, unless its author knew the files of the host. This is the guard for
// bundles that overwrite, and for hosts without an edition. It also notes in the manifest what the installation revokes.
func (in *Installation) checkGains(previous Manifest, before, after credential.Set) error {
	in.Bundle.Revoked = Revoke(slices.Concat(previous.Revoked, in.Bundle.Revoked), before, after)

	gains := after.Beyond(before)
	if len(gains) == 0 || in.Bundle.ancestryOf(previous) == descends {
		return nil
	}

	var all []string
	for _, gained := range gains {
		if slices.Contains(previous.Revoked, gained.ID) {
			return &ConflictError{CodeStaleBundle, "this bundle would bring back " + gained.What + ", which was revoked in " + in.Dir}
		}
		all = append(all, gained.What)
	}

	// The list of revoked grants is not enough, because an earlier version has recorded none of its revocations.
	if previous.Edition != "" && !in.Bundle.Knows(previous.Edition) {
		return &ConflictError{CodeStaleBundle, "this bundle was made without knowing the files in " + in.Dir +
			", and would add what may have been revoked: " + strings.Join(all, ", ")}
	}
	return nil
}

// inheritRevocations keeps the revocations of another cluster that had this host, and sets Revived. The credentials which that
// cluster still had do not count as revoked, so that its bundle can be installed again after a mistake.
func (in *Installation) inheritRevocations(previous Manifest, before, after credential.Set) {
	in.Revived = slices.DeleteFunc(after.CredentialsBeyond(before), func(g credential.Grant) bool {
		return !slices.Contains(previous.Revoked, g.ID)
	})
	in.Bundle.Revoked = Revoke(slices.Concat(previous.Revoked, in.Bundle.Revoked), after, after)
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
	return newest(all)
}
