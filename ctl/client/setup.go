package client

import (
	"context"
	"errors"
	"net/url"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// ErrNoSetup is the error of a member whose release does not report its settings and credentials.
var ErrNoSetup = errors.New("it runs an earlier release, which does not report its settings and keys")

// MemberSetup is what one member runs with.
type MemberSetup struct {
	Member string
	api.SetupReport
	Err error // why it is unknown: ErrNoSetup, a *ProblemError or an *UnreachableError
}

// Setups reads from every member the settings and the credentials that it uses now. The members are ordered by name. The error
// is that of Places; a member that does not respond has its own.
func (c *Client) Setups(ctx context.Context) ([]MemberSetup, error) {
	places, err := c.Places(ctx)
	return c.setupsAt(ctx, places, nil), err
}

// CheckRestartAt is Setups for some members, each of which also reads its files and connects to the others again.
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
