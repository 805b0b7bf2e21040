package client

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// UpgradeStatus returns the local status of the member that knows most about an upgrade: its Upgrade and its Roster say which
// capabilities are in use, and which each member has. It asks every member, because during an upgrade only those of the new version
// know the new capabilities. If no member that responded reports an Upgrade, as those of 0.2.0 and earlier do not, the status is
// zero. The error is an *UnreachableError if none responded, or the *ProblemError of a request that no member takes.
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

// progress orders members by how far they have applied the log of an upgrade, and by how new their version is.
func progress(s api.LocalStatus) []uint64 {
	if s.Upgrade == nil || s.Roster == nil {
		return nil
	}
	return []uint64{uint64(len(s.Upgrade.Active)), uint64(len(s.Upgrade.Waiting)), s.Roster.Version}
}

// FinalizeUpgrade activates the capabilities that an upgrade holds back, after which no member can return to the version before.
// It is safe to repeat. Errors as of Promote.
func (c *Client) FinalizeUpgrade(ctx context.Context) (api.Upgrade, Source, error) {
	return change[api.Upgrade](ctx, c, "/cluster/upgrade/finalize", api.FinalizeRequest{}, "")
}
