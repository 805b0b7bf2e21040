package client

import (
	"context"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// OldestRelease is the oldest release of tidald that this package supports.
	OldestRelease = "0.8.0"

	// oldestCapability is the last capability that OldestRelease added. It identifies the release, because a build from
	// a clone has no version number. A member reports it even while an upgrade is on hold.
	oldestCapability = "browsing"
)

// ReleaseError reports that a member runs a release older than OldestRelease.
type ReleaseError struct{ Member string }

func (e *ReleaseError) Error() string {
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
	for _, r := range s.Regions {
		handlesRequests := r.Reachable && (r.IsLeader || r.Name == s.Observer)
		if handlesRequests && isOutdated(r.Capabilities) {
			return &ReleaseError{Member: r.Name}
		}
	}
	return nil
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
