package client

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// Upgrade reads which capabilities the cluster uses, and which are waiting. It asks every member, because during an upgrade only
// those of the new version know, and returns the most advanced response. The result is nil if no member that responded reports
// it, as those of 0.2.0 and earlier do not. The error is an *UnreachableError if none responded, or the *ProblemError of a request
// that no member takes.
func (c *Client) Upgrade(ctx context.Context) (*api.Upgrade, error) {
	members, answers := getAll[api.LocalStatus](ctx, c, "/cluster/status/local")
	var newest *api.Upgrade
	var failed []outcome[api.LocalStatus]
	for _, a := range answers {
		switch u := a.value.Upgrade; {
		case a.err != nil:
			failed = append(failed, a)
		case u == nil:
		case newest == nil, len(u.Active) > len(newest.Active):
			newest = u
		case len(u.Active) == len(newest.Active) && len(u.Waiting) > len(newest.Waiting):
			newest = u
		}
	}
	if len(failed) == len(answers) {
		return nil, verdict(members, failed)
	}
	return newest, nil
}

// FinalizeUpgrade activates the capabilities that an upgrade holds back, after which no member can return to the version before.
// It is safe to repeat. Errors as of Promote.
func (c *Client) FinalizeUpgrade(ctx context.Context) (api.Upgrade, Source, error) {
	return change[api.Upgrade](ctx, c, "/cluster/upgrade/finalize", api.FinalizeRequest{}, "")
}
