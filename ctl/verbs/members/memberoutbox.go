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
	outbox := s.Regions[i].Outbox
	if outbox == nil {
		outbox = askOutbox(ctx, c, s.Regions[i])
	}
	if outbox == nil || outbox.Pending == 0 {
		return nil
	}
	return outbox
}

// askOutbox asks a member directly for its outbox. It returns nil if the member does not respond promptly.
func askOutbox(ctx context.Context, c *client.Client, member api.Region) *api.Outbox {
	ctx, cancel := context.WithTimeout(ctx, client.EndpointTimeout)
	defer cancel()

	places, _ := c.Places(ctx) // Without places, there is nobody to ask.
	for _, p := range places {
		if p.Member != member.Name {
			continue
		}
		if local, err := c.LocalStatusAt(ctx, p); err == nil && local.ID == member.ID {
			return &local.Outbox
		}
	}
	return nil
}
