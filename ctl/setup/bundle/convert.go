package bundle

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/setup/edition"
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

// asWritten returns m without an inferred edition, which a member would report as if it were a real one.
func (m Manifest) asWritten() Manifest {
	if m.Inferred {
		m.Lineage = edition.Lineage{}
		m.FormerSettings = ""
	}
	return m
}
