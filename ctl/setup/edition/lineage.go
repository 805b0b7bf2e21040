// Package edition names the versions of a cluster's files, and says which version was made from which. It is pure but for the random names.
//
// Callers: packages setup, bundle, survey and judge.
package edition

import (
	"crypto/rand"
	"slices"
)

// MaxRemembered bounds the editions that a bundle names, and the revocations that a host remembers. A daily change reaches it after
// 27 years.
const MaxRemembered = 10_000

// Lineage says which files a bundle has, and which ones its author knew. A serial number cannot say that, because every copy of the
// operator's directory counts for itself. Neither can a hash of the files, because a revocation returns them to an earlier content.
type Lineage struct {
	// Edition is the same for all bundles of a cluster, until its keys, its certificates or its settings change. The list of members
	// does not count, because a new member gets a bundle that the others do not need.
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

	next.Replaces = Newest(next.Replaces)
	return next
}

// Newest returns the last MaxRemembered entries of a list.
func Newest(all []string) []string { return all[max(len(all)-MaxRemembered, 0):] }
