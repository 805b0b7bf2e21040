package credential

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// UndoesRenewal reports whether offered, a bundle's certificate, predates the renewal that produced the
// member's certificate has. Renewals by 0.4.0 create no edition, so they can only be detected from the dates.
// replaced lists the fingerprints of the certificates that the bundle is meant to replace.
func UndoesRenewal(has, offered api.Certificate, replaced []string) bool {
	endsSooner := offered.ExpiresAt.Before(has.ExpiresAt)
	issuedLater := !has.ValidFrom.IsZero() && offered.ValidFrom.After(has.ValidFrom)
	return endsSooner && !issuedLater && !slices.Contains(replaced, has.Fingerprint)
}
