package kit

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// WithQueueOf returns s with the named member's outbox and quarantine. If s lacks them, it asks the member directly, because
// clients may still reach a member that its peers cannot, and such a member is the most likely to have queued writes.
// It returns s unchanged if the member has no queued writes or does not respond promptly.
func WithQueueOf(ctx context.Context, c *client.Client, s api.Status, name string) api.Status {
	i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.Name == name })
	if i < 0 || s.Regions[i].Outbox != nil {
		return s
	}

	local, responds := askDirectly(ctx, c, s.Regions[i])
	if !responds || local.Outbox.Pending == 0 {
		return s
	}

	s.Regions = slices.Clone(s.Regions)
	s.Regions[i].Outbox = &local.Outbox
	if len(local.Groups) > 0 {
		s.Regions[i].Quarantine = local.Groups[0].Quarantine
	}
	return s
}

func askDirectly(ctx context.Context, c *client.Client, member api.Region) (_ api.LocalStatus, responds bool) {
	ctx, cancel := context.WithTimeout(ctx, client.EndpointTimeout)
	defer cancel()

	places, _ := c.Places(ctx) // Without places, there is no address to try.
	for _, p := range places {
		if p.Member != member.Name {
			continue
		}
		if local, err := c.LocalStatusAt(ctx, p); err == nil && local.ID == member.ID {
			return local, true
		}
	}
	return api.LocalStatus{}, false
}
