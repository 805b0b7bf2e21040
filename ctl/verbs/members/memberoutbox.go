package members

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// unreportedOutbox returns the outbox of a member that the cluster cannot reach but tidalctl can, if it has queued writes.
// The leader could otherwise only warn that there may be some.
func unreportedOutbox(ctx context.Context, c *client.Client, name string) *api.Outbox {
	s := kit.ReadHealth(ctx, c)
	if s == nil {
		return nil
	}

	i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.Name == name })
	if i < 0 {
		return nil
	}

	// The observer may reach a member that the leader does not.
	outbox := kit.WithQueueOf(ctx, c, *s, name).Regions[i].Outbox
	if outbox == nil || outbox.Pending == 0 {
		return nil
	}
	return outbox
}
