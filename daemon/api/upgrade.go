package api

// CapabilityHold is advertised by a member that is configured to hold back new capabilities until an upgrade
// is finalized.
const CapabilityHold = "hold"

// CapabilityRepeats makes histories count the days on which a user chose an item.
const CapabilityRepeats = "repeats"

// FinalizeRequest is the body of POST /cluster/upgrade/finalize. It has no fields, and a member refuses unknown ones, so a request
// for a dry run cannot finalize an upgrade.
type FinalizeRequest struct{}

// Upgrade describes the capabilities that a cluster uses, according to one member's applied log. It is also
// the response to POST /cluster/upgrade/finalize.
type Upgrade struct {
	// Active lists the capabilities that the log uses. A version that lacks any of them cannot run in the
	// cluster.
	Active []string `json:"active"`
	// Waiting lists the capabilities that this member supports but that are not active yet. They activate
	// once all members support them and, if a member holds upgrades back, the upgrade is finalized.
	Waiting []string `json:"waiting"`
}
