package client

import (
	"context"
	"errors"
	"net/url"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// ErrNoSetup reports that a member's release is too old to report its settings and credentials.
var ErrNoSetup = errors.New("it runs an earlier release, which does not report its settings and keys")

// MemberSetup describes the settings and credentials that one member is using.
type MemberSetup struct {
	Member string
	api.SetupReport
	Err error // on failure, ErrNoSetup, a *ProblemError or an *UnreachableError
}

// Setups returns every member's current settings and credentials, ordered by member name. It only fails if
// the members cannot be listed. Per-member errors are in each result's Err.
func (c *Client) Setups(ctx context.Context) ([]MemberSetup, error) {
	places, err := c.Places(ctx)
	return c.setupsAt(ctx, places, nil), err
}

// CheckRestartAt is like Setups for the members in places, but also has each one reread its files and open
// new connections to its peers.
func (c *Client) CheckRestartAt(ctx context.Context, places []Place) []MemberSetup {
	return c.setupsAt(ctx, places, values("check", "true"))
}

func (c *Client) setupsAt(ctx context.Context, places []Place, query url.Values) []MemberSetup {
	all := make([]MemberSetup, len(places))
	var asking sync.WaitGroup
	for i, p := range places {
		asking.Go(func() {
			all[i].Member = p.Member
			all[i].Err = c.readKept(ctx, p, "/cluster/config", query, &all[i].SetupReport)
			if errors.Is(all[i].Err, ErrNotKept) {
				all[i].Err = ErrNoSetup
			}
		})
	}
	asking.Wait()
	return all
}
