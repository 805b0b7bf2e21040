// Package edition identifies the versions of a cluster's files and tracks their ancestry. It does no I/O,
// apart from generating random ids.
package edition

import (
	"crypto/rand"
	"slices"
)

// MaxRemembered limits the number of editions that a bundle lists, and of revocations that a host records. At
// one change a day, it lasts 27 years.
const MaxRemembered = 10_000

// Lineage identifies a bundle's edition and its ancestors, that is, its causal history. A serial number would
// not work, because each copy of the cluster directory counts independently. Nor would a content hash,
// because a revocation returns the files to an earlier state.
type Lineage struct {
	// Edition is shared by all of a cluster's bundles, and changes with its keys, certificates or settings.
	// The member list affects it only when a job installs the list on all hosts.
	Edition string `json:"edition,omitempty"`
	// Replaces lists this edition's ancestors, oldest first.
	Replaces []string `json:"replaces,omitempty"`
	// Earlier is the serial number of the latest ancestor that had no edition.
	Earlier uint64 `json:"earlier_serial,omitempty"`
}

// Knows reports whether edition is l's edition or one of its ancestors.
func (l Lineage) Knows(edition string) bool {
	return edition == l.Edition || slices.Contains(l.Replaces, edition)
}

// Next returns a new edition that replaces l and others.
func (l Lineage) Next(others ...Lineage) Lineage {
	return Lineage{Edition: rand.Text()[:16]}.After(append([]Lineage{l}, others...)...)
}

// After returns l with others and their ancestors added to its own ancestors.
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
