package bundle

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/edition"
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

// asWritten returns m without an inferred edition, which a member would report as if it were a real one.
func (m Manifest) asWritten() Manifest {
	if m.Inferred {
		m.Lineage = edition.Lineage{}
		m.FormerSettings = ""
	}
	return m
}
