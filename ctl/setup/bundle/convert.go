package bundle

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/setup/edition"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
)

// Convert gives a manifest without an edition the fields that later releases write, so that no reader needs a second way to get them.
// DecodeManifest calls it. So must the maker of a manifest for files that never were in a bundle.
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

// inEditionOf returns a bundle of 0.4.0 as one of the edition that a host has, if it brings that host nothing but a certificate which is
// no older and has the same names. A timer with that release can thus go on renewing, and the host keeps all that protects it.
// Any other bundle is returned as it is.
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
