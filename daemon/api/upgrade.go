package api

// CapabilityHold is among the capabilities of a member that is set to hold upgrades back.
const CapabilityHold = "hold"

// FinalizeRequest is the body of POST /cluster/upgrade/finalize. It has no fields, and a member refuses unknown ones, so a request
// for a dry run cannot finalize an upgrade.
type FinalizeRequest struct{}

// Upgrade says which capabilities a cluster uses, as one member has applied its log. It is also the response to
// POST /cluster/upgrade/finalize.
type Upgrade struct {
	// Active are those that the log uses. A version that lacks one of them cannot run in the cluster.
	Active []string `json:"active"`
	// Waiting are those of this member's version that wait until all members have them and, if a member holds upgrades back, until
	// the upgrade is finalized.
	Waiting []string `json:"waiting"`
}
