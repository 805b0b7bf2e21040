package credential

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// UndoesRenewal reports whether a bundle offers a member a certificate from before its last renewal. No edition shows a renewal that
// 0.4.0 has made, so the dates have to. replaced has the fingerprints of the certificates that the author of the bundle means to replace.
func UndoesRenewal(has, offered api.Certificate, replaced []string) bool {
	endsSooner := offered.ExpiresAt.Before(has.ExpiresAt)
	issuedLater := !has.ValidFrom.IsZero() && offered.ValidFrom.After(has.ValidFrom)
	return endsSooner && !issuedLater && !slices.Contains(replaced, has.Fingerprint)
}
