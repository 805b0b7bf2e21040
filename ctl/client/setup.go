package client

import (
	"context"
	"net/url"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// MemberSetup describes the settings and credentials that one member is using.
type MemberSetup struct {
	Member string
	api.SetupReport
	Err error // on failure, a *ProblemError or an *UnreachableError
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
		})
	}
	asking.Wait()
	return all
}
