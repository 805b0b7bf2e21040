package client

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// UpgradeStatus returns the local status of the member with the most up-to-date view of an upgrade. Its
// Upgrade and Roster fields show which capabilities are active and which each member supports. All members
// are queried, because only upgraded ones report the new capabilities.
//
// It returns an *UnreachableError if no member responded, or a *ProblemError if none accepted the request.
func (c *Client) UpgradeStatus(ctx context.Context) (api.LocalStatus, error) {
	answers := getAll[api.LocalStatus](ctx, c, "/cluster/status/local")
	var best api.LocalStatus
	if failed := failuresOf(answers); len(failed) == len(answers) {
		return best, verdict(failed)
	}
	for _, a := range answers {
		if a.err == nil && slices.Compare(progress(a.value), progress(best)) > 0 {
			best = a.value
		}
	}
	return best, nil
}

// progress returns a sort key that ranks a member by how much of an upgrade it has applied and by how new its
// version is.
func progress(s api.LocalStatus) []uint64 {
	if s.Upgrade == nil || s.Roster == nil {
		return nil
	}
	return []uint64{uint64(len(s.Upgrade.Active)), uint64(len(s.Upgrade.Waiting)), s.Roster.Version}
}

// FinalizeUpgrade activates the capabilities that an upgrade held back, after which members can no longer be
// downgraded. It is safe to retry. See [Client.Promote] for its errors.
func (c *Client) FinalizeUpgrade(ctx context.Context) (api.Upgrade, Source, error) {
	return change[api.Upgrade](ctx, c, "/cluster/upgrade/finalize", api.FinalizeRequest{}, "")
}
