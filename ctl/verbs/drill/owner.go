package drill

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// ownerOf returns the drill whose step is running this command, or the zero Owner.
func ownerOf(f *kit.Factory) faults.Owner { return faults.ParseOwner(f.Env(faults.EnvOwner)) }

// as returns a stage whose commands belong to owner.
func (s *stage) as(owner faults.Owner) *stage {
	owned := *s
	owned.Owner = owner
	return &owned
}

// runsScripts reports whether a step of book runs a command whose effect is unknown.
func (o *drillOptions) runsScripts(book runbooks.Runbook) bool {
	isUnknown := func(step runbooks.Step) bool {
		line, _ := runbooks.Sample(step.Command) // The file's placeholders have been validated.
		return slices.ContainsFunc(effectsOf(o.f, line, nil), func(e harm.Effect) bool { return e.Unknown })
	}
	return o.script || slices.ContainsFunc(o.files[book.Name].Steps, isUnknown)
}

// healOwned sends req to the cluster. If req asks for all partitions, it ends only those that belong to owner.
func healOwned(ctx context.Context, c *client.Client, owner faults.Owner, req api.HealRequest) (api.Healed, client.Source, error) {
	if owner.Tag == "" || req.ID != "" || req.Region != "" {
		return c.Heal(ctx, req)
	}

	active, source, err := c.Faults(ctx)
	if err != nil {
		return api.Healed{}, source, err
	}

	// Even without a partition to end, a request is needed to find the members that do not respond and may still hold one.
	ids := slices.DeleteFunc(faultIDs(active.Faults), func(id string) bool { return !owner.Owns(id) })
	if len(ids) == 0 {
		ids = []string{owner.Tag}
	}

	var all api.Healed
	for i, id := range ids {
		req.ID = id
		var healed api.Healed
		healed, source, err = c.Heal(ctx, req)
		if err != nil {
			return all, source, err
		}

		// The result that leaves faults behind for longest decides.
		ended := append(healed.Healed, all.Healed...)
		outlasts := healed.FaultsUntil != nil && (all.FaultsUntil == nil || healed.FaultsUntil.After(*all.FaultsUntil))
		if i == 0 || outlasts {
			all = healed
		}
		all.Healed = ended
		req.OperationID = client.NewOperationID()
	}
	return all, source, nil
}
