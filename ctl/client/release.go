package client

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// OldestRelease is the oldest release of tidald that this package supports.
	OldestRelease = "0.8.0"

	// oldestCapability is the last capability that OldestRelease added. It identifies the release, because a build from
	// a clone has no version number. A member reports it even while an upgrade is on hold.
	oldestCapability = "browsing"

	// laterCapability is the first capability that was added after OldestRelease.
	laterCapability = "dated"
)

// ReleaseError reports that a member runs a release older than OldestRelease.
type ReleaseError struct {
	Member string
	// Upgraded lists the members that run a release after OldestRelease, if Member is the leader. They cannot connect to it.
	Upgraded []string
}

func (e *ReleaseError) Error() string {
	if len(e.Upgraded) > 0 {
		return strings.Join(e.Upgraded, ", ") + " skipped " + OldestRelease + " and cannot run beside the older version on " + e.Member +
			"; roll back, or stop all members and upgrade"
	}
	return e.Member + " runs a release of tidald older than " + OldestRelease + ", which this client does not support"
}

// isOutdated reports whether a member's capabilities are those of a release older than OldestRelease. Every release has
// several, so a list with only the base capability means that the member has not reported its own yet.
func isOutdated(capabilities []string) bool {
	return len(capabilities) > 1 && !slices.Contains(capabilities, oldestCapability)
}

// CheckStatus returns a *ReleaseError if the observer or the leader in s runs an unsupported release. Other members do
// not count, so that an operator can still diagnose and remove a member that has missed an upgrade.
func CheckStatus(s api.Status) error {
	if leader := leaderOf(s); isOutdated(leader.Capabilities) {
		return &ReleaseError{Member: leader.Name, Upgraded: upgradedMembers(s)}
	}

	for _, r := range s.Regions {
		if r.Reachable && r.Name == s.Observer && isOutdated(r.Capabilities) {
			return &ReleaseError{Member: r.Name}
		}
	}
	return nil
}

// leaderOf returns the leader's row, or the zero row if no leader has responded.
func leaderOf(s api.Status) api.Region {
	for _, r := range s.Regions {
		if r.Reachable && r.IsLeader {
			return r
		}
	}
	return api.Region{}
}

// isUpgraded reports whether r runs a release after OldestRelease.
func isUpgraded(r api.Region) bool {
	return r.Reachable && slices.Contains(r.Capabilities, laterCapability)
}

// upgradedMembers returns the names of the members that run a release after OldestRelease.
func upgradedMembers(s api.Status) (names []string) {
	for _, r := range s.Regions {
		if isUpgraded(r) {
			names = append(names, r.Name)
		}
	}
	return names
}

// withUnfinalized returns s with api.ReasonUnfinalized for each upgraded member that is waiting for capabilities which a leader
// running OldestRelease is holding back. The status does not list the active capabilities, so this takes a second request, but only
// while such a member is not ready.
func (c *Client) withUnfinalized(ctx context.Context, s api.Status) api.Status {
	if reportsBackups(ctx) {
		return s // The backup role does not permit the second request, and its refusal would be a security event.
	}

	var reasons []api.Reason
	for _, r := range s.Regions {
		if isUpgraded(r) && r.IsUnready() {
			reasons = append(reasons, api.Reason{Code: api.ReasonUnfinalized, Member: r.Name, Detail: "it needs the capabilities of " + OldestRelease})
		}
	}

	leader := leaderOf(s)
	leaderRunsOldest := slices.Contains(leader.Capabilities, oldestCapability) && !isUpgraded(leader)
	if len(reasons) == 0 || !leaderRunsOldest {
		return s
	}

	// The status is still useful if this request fails.
	local, _, err := get[api.LocalStatus](ctx, c, "/cluster/status/local", nil)
	if err == nil && showsUnfinalized(s, local) {
		s.Health.Reasons = append(s.Health.Reasons, reasons...)
	}
	return s
}

// showsUnfinalized reports whether local shows that the capabilities of OldestRelease are not active in the cluster of s. A member
// that is behind shows nothing, because it may have yet to apply their activation.
func showsUnfinalized(s api.Status, local api.LocalStatus) bool {
	followsLeader := slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		return r.Name == local.Name && r.HasPosition() && !r.Partitioned
	})
	isCurrent := followsLeader && local.CatchUp == nil
	return isCurrent && local.Upgrade != nil && !slices.Contains(local.Upgrade.Active, oldestCapability)
}

// CheckRelease asks one member for its status, and returns a *ReleaseError if it runs an unsupported release. It ignores
// all other failures, which the caller's own requests report.
func (c *Client) CheckRelease(ctx context.Context) error {
	_, _, err := c.LocalStatus(ctx)
	if outdated, ok := errors.AsType[*ReleaseError](err); ok {
		return outdated
	}
	return nil
}
