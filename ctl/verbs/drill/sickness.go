package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// sicknessCommands returns a command for each sickness, a fault that degrades a member, such as a slow disk.
func sicknessCommands() (all []localFault) {
	const ends = `The fault ends after --for, on "tidalctl heal", or when the drill's steps finish. It survives
a restart. "tidalctl faults list" shows it; the status shows only its symptoms.`
	for _, s := range faults.Of(faults.Sickness) {
		all = append(all, localFault{
			action: local.Action(s.Command), done: "degraded",
			short: "Simulate a member that " + s.Does,
			long:  "During the fault, " + s.Severity + ".\n\n" + ends,
		})
	}
	return all
}

// checkSickFor validates lasts, the value of --for.
func checkSickFor(lasts time.Duration, example string) error {
	const least = api.MinFaultMS * time.Millisecond
	switch {
	case lasts == 0:
		return kit.BadArgument("--for is required: every fault must expire", example)
	case lasts < least || lasts > local.MaxFault:
		return kit.BadArgument(fmt.Sprintf("--for %s: expected %s to %.0fh", lasts, least, local.MaxFault.Hours()), example)
	}
	return nil
}

// namesSickness reports whether line appears to inject a sickness.
func namesSickness(line string) bool {
	words := strings.Fields(strings.NewReplacer(`'`, "", `"`, "").Replace(line))
	for i := 1; i < len(words); i++ {
		if _, sick := local.Action(words[i]).Sickness(); sick && words[i-1] == "faults" {
			return true
		}
	}
	return false
}

// healSicknesses ends the sicknesses with the given id, or all of them, if the command runs inside a local
// drill and targets its cluster. The drill process manages these faults, because a member cannot starve or
// restart itself.
func healSicknesses(ctx context.Context, f *kit.Factory, id string, dryRun bool) ([]api.Fault, error) {
	endpoints, _, err := f.Target()
	if err != nil {
		return nil, err
	}

	done, err := local.Send(ctx, f.Env(local.EnvControl), local.Request{Action: local.Heal, ID: id, Endpoints: endpoints, DryRun: dryRun})
	if errors.Is(err, local.ErrNoDrill) {
		return nil, nil
	}
	return done.Faults, err
}

// listSicknesses returns the sicknesses that "heal --all" would end.
func listSicknesses(ctx context.Context, f *kit.Factory) ([]api.Fault, error) {
	return healSicknesses(ctx, f, "", true)
}

// healWithSicknesses wraps c.Heal to also end sicknesses. It ends them first, because a degraded member may
// not respond.
func healWithSicknesses(f *kit.Factory, c *client.Client) func(context.Context, api.HealRequest) (api.Healed, client.Source, error) {
	return func(ctx context.Context, req api.HealRequest) (api.Healed, client.Source, error) {
		ids := []string{req.ID}
		if namesMember(ctx, c, req.ID) {
			req.Region = req.ID
			req.ID = ""

			sicknesses, err := listSicknesses(ctx, f)
			if err != nil {
				return api.Healed{}, client.Source{}, err
			}
			ids = faultIDs(slices.DeleteFunc(sicknesses, func(s api.Fault) bool { return s.Member != req.Region }))
		}

		var cured []api.Fault
		for _, id := range ids {
			ended, err := healSicknesses(ctx, f, id, req.DryRun)
			if err != nil {
				return api.Healed{}, client.Source{}, err
			}
			cured = append(cured, ended...)
		}

		healed, source, err := healOwned(ctx, c, ownerOf(f), req)
		healed.Healed = append(healed.Healed, cured...)
		return healed, source, err
	}
}

// namesMember reports whether the argument of "heal" is a member's name. An active fault with that id takes precedence.
func namesMember(ctx context.Context, c *client.Client, arg string) bool {
	if arg == "" {
		return false
	}

	members, _, err := c.Members(ctx)
	if err != nil || !slices.ContainsFunc(members.Members, func(m api.Member) bool { return m.Name == arg }) {
		return false
	}

	active, _, _ := c.Faults(ctx) // The heal request reports the members that do not respond.
	return !slices.Contains(faultIDs(active.Faults), arg)
}

// listWithSicknesses returns client.Client.Faults, extended to sicknesses.
func listWithSicknesses(f *kit.Factory) func(*client.Client, context.Context) (api.Faults, client.Source, error) {
	return func(c *client.Client, ctx context.Context) (api.Faults, client.Source, error) {
		list, source, err := c.Faults(ctx)
		if err != nil {
			return list, source, err
		}

		sicknesses, err := listSicknesses(ctx, f)
		list.Faults = append(list.Faults, sicknesses...)
		slices.SortStableFunc(list.Faults, func(a, b api.Fault) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
		return list, source, err
	}
}
