package doctor

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
)

// overdueRotation is the time after which an unfinished rotation is more than a warning. Clients get days for their new files, but not weeks.
const overdueRotation = 7 * 24 * time.Hour

// Rotation is one that the operator's directory has begun.
type Rotation struct {
	Name    string // the words after "tidalctl rotate"
	Began   time.Time
	Command string // that shows how far it has come

	// Last is set if the bundles of its last step are written, so that it counts only until the members have them.
	Last bool
	// Trusted has the fingerprints of the authorities that remain, for a rotation of the authority.
	Trusted []string
}

// unfinishedRotations counts the credentials of which members accept a second one. That needs no directory, and so it also finds
// a rotation that a colleague has left. The directory adds their ages.
func unfinishedRotations(s Input) measured {
	all := slices.DeleteFunc(slices.Clone(s.Setups.Rotations), func(r Rotation) bool {
		return r.Last && !slices.ContainsFunc(s.Setups.members(), func(m drift.Member) bool { return r.isUnderWayOn(m.Setup) })
	})
	for _, m := range s.Setups.members() {
		for _, name := range rotationsIn(m.Setup) {
			if !slices.ContainsFunc(all, func(r Rotation) bool { return r.Name == name }) {
				all = append(all, Rotation{Name: name})
			}
		}
	}

	var found tally
	overdue := false
	for _, r := range all {
		if r.Began.IsZero() {
			found.add("", r.Name)
			continue
		}
		found.add("", r.Name+", started on "+r.Began.UTC().Format(time.DateOnly))
		overdue = overdue || s.At.Sub(r.Began) > overdueRotation
	}

	m := found.measured()
	m.minor = !overdue
	if len(all) == 1 {
		m.command = all[0].Command
	}
	return m
}

// isUnderWayOn reports whether a member still accepts the credential that r revokes.
func (r Rotation) isUnderWayOn(s api.Setup) bool {
	retired := func(c api.Certificate) bool { return len(r.Trusted) > 0 && !slices.Contains(r.Trusted, c.Fingerprint) }
	return slices.Contains(rotationsIn(s), r.Name) || slices.ContainsFunc(s.Authorities, retired)
}

// rotationsIn returns the names of the rotations that a member is in the middle of.
func rotationsIn(s api.Setup) (names []string) {
	// A file of one's own may have several authorities for good. One that tidalctl has generated has company only in a rotation.
	generated := func(c api.Certificate) bool { return strings.HasPrefix(c.Subject, "CN=Tidal authority ") }
	if len(s.Authorities) > 1 && slices.ContainsFunc(s.Authorities, generated) {
		names = append(names, "authority")
	}
	if len(s.PeerKeys) > 1 {
		names = append(names, "peer-key")
	}
	for _, key := range s.APIKeys {
		if name, _, hasSuffix := strings.Cut(key.Name, "+"); hasSuffix {
			names = append(names, "api-key "+name)
		}
	}
	return names
}
