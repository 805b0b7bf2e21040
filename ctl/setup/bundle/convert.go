package bundle

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/setup/edition"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
)

// Convert upgrades a manifest without an edition by filling in the fields that later releases write, so that
// readers need only one code path. DecodeManifest calls it. Code that builds a manifest for files that were
// never in a bundle must call it too.
func (m *Manifest) Convert() {
	if len(m.Seeds) == 0 && m.Seed != "" {
		m.Seeds = []string{m.Seed}
	}
	if m.Edition != "" {
		return
	}

	var sums strings.Builder
	for _, name := range SharedFiles() {
		sums.WriteString(m.Sums[name])
	}

	m.Inferred = true
	m.Lineage = edition.Lineage{Edition: sum([]byte(sums.String()))[:16], Earlier: m.Serial}
	m.FormerSettings = m.Sums[Settings]
}

// inEditionOf relabels a 0.4.0 bundle with host's edition if its only change is a certificate that is no
// older and has the same names. This lets a renewal timer keep running 0.4.0 without the host losing its
// rollback protection. Any other bundle is returned unchanged.
func (b *Bundle) inEditionOf(host *Bundle) *Bundle {
	if !b.Inferred || host.Inferred || b.Origin != host.Origin || b.Member != host.Member {
		return b
	}

	for _, name := range SharedFiles() {
		sameValues := name == Settings && host.SettingsSum == sum(memberlist.Rest(b.Files[name]))
		if b.Sums[name] != host.Sums[name] && !sameValues {
			return b
		}
	}
	if b.Sums[Certificate] != host.Sums[Certificate] && !renews(b.Files[Certificate], host.Files[Certificate]) {
		return b
	}

	renewal := host.clone()
	renewal.Files = b.Files
	renewal.Sums[Certificate] = b.Sums[Certificate]
	renewal.Spare = false
	if b.CreateUntil.Before(renewal.CreateUntil) {
		renewal.CreateUntil = b.CreateUntil
	}
	return renewal
}

// renews reports whether the certificate in offered is no older than the one in own, and is valid for all its names.
func renews(offered, own []byte) bool {
	next, has := leafIn(offered), leafIn(own)
	if next == nil || has == nil {
		return false
	}
	return !next.NotBefore.Before(has.NotBefore) && len(namesBeyond(own, offered)) == 0
}

// asWritten returns m without an inferred edition, which a member would report as if it were a real one.
func (m Manifest) asWritten() Manifest {
	if m.Inferred {
		m.Lineage = edition.Lineage{}
		m.FormerSettings = ""
	}
	return m
}
