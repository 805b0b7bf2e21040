package members

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// checkResponding is the only "upgrade finalize" check that can be overridden.
const checkResponding = "responding"

func newUpgradeFinalizeCmd(f *kit.Factory) *cobra.Command {
	const notDone = "the upgrade was not finalized"
	o := f.ChangeFlags(kit.ChangeTimeout)
	var override []string
	cmd := &cobra.Command{
		Use:   "finalize",
		Short: "Finalize a held upgrade and activate its capabilities",
		Long: `Finalize a held upgrade and activate its capabilities. This cannot be undone: afterwards, a
member that starts with the previous version serves no requests until it is upgraded again.

The command is refused if a member lacks one of the capabilities. It is also refused if a
member is unreachable, since that member might be in the middle of a downgrade. If it was last
seen running the new version, pass --override responding to continue without it. If no
capabilities are pending, the command does nothing.`,
		Example:     "  tidalctl upgrade finalize --dry-run\n  tidalctl upgrade finalize --yes",
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := f.Client(client.ReadTimeout)
			if err == nil && !o.DryRun {
				err = f.MayChange()
			}
			if err != nil {
				return ctl.Failed(notDone, err)
			}
			before, source, err := readUpgrade(c, cmd.Context())
			if err != nil {
				return ctl.Failed(notDone, err)
			}
			checks := finalizeChecks(before, override)
			switch {
			case o.DryRun:
				return f.Finish(kit.DryRunDocument(cmd, checks))
			case !kit.AllPass(checks):
				return ctl.Failed(notDone, refusedFinalization(source, checks))
			case before.State == upgradeFinalized:
				return f.Finish(upgradeDocument(before, source, kit.ReadHealth(cmd.Context(), c)))
			}
			return kit.Perform(cmd, o, notDone, func(c *client.Client, _ string) kit.Change[upgradeAnswer] {
				return finalization(c, before, override)
			})
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.Yes, "yes", false, kit.UsageYes)
	flags.BoolVar(&o.DryRun, "dry-run", false, kit.UsageDryRun)
	kit.OverrideFlag(cmd, &override, checkResponding)
	return cmd
}

// finalization returns the Change that finalizes the upgrade. before is the state to show in the confirmation
// prompt.
func finalization(c *client.Client, before upgradeAnswer, override []string) kit.Change[upgradeAnswer] {
	return kit.Change[upgradeAnswer]{
		Doubt:    "it is unknown whether the upgrade was finalized",
		Question: "Finalize the upgrade?",
		Summary: func(context.Context, *api.Status) []string {
			return []string{"The cluster can then use " + strings.Join(before.Waiting, ", ") + ". No member can return to the previous version."}
		},
		Do: func(ctx context.Context) (upgradeAnswer, client.Source, error) {
			// Check again, because a member may have started a downgrade while the prompt was open.
			now, source, err := readUpgrade(c, ctx)
			if err != nil {
				return now, source, err
			}
			if checks := finalizeChecks(now, override); !kit.AllPass(checks) {
				return now, source, refusedFinalization(source, checks)
			}
			now.State, now.Held = upgradeFinalized, false
			now.Upgrade, source, err = c.FinalizeUpgrade(ctx)
			return now, source, err
		},
		Seen: func(ctx context.Context) (upgradeAnswer, client.Source, bool) {
			now, source, err := readUpgrade(c, ctx)
			return now, source, err == nil && now.State == upgradeFinalized
		},
		Unknown: func(lost *client.LostError, _ error) error {
			return ctl.Doubtful("it is unknown whether the upgrade was finalized", lost, "tidalctl upgrade status")
		},
		Document: upgradeDocument,
	}
}

// finalizeChecks returns the checks of a finalization. If they pass, the last one is its effect.
func finalizeChecks(a upgradeAnswer, override []string) []api.Check {
	switch a.State {
	case upgradeFinalized:
		return []api.Check{kit.Effect("no capabilities are pending, so nothing would change")}
	case upgradeUnknown:
		return []api.Check{{Code: "upgraded", Detail: "no member that responded runs a version after 0.2.0"}}
	}
	upgraded := kit.Passed("upgraded", "every member supports the pending capabilities")
	if names := a.lacking(); names != "" {
		upgraded = api.Check{Code: upgraded.Code, Detail: "on the previous version: " + names}
	}
	leader := kit.Passed("leader", "the cluster has a leader")
	if !a.leader {
		leader = api.Check{Code: leader.Code, Detail: "the cluster has no leader"}
	}
	responding := kit.Passed(checkResponding, "every member responds")
	responding.Overridable = true
	if names := a.named(func(m upgradeMember) bool { return !m.Reachable }); names != "" {
		responding.OK = slices.Contains(override, checkResponding)
		responding.Detail = "no response from " + names + ", which may be returning to the previous version"
		if responding.OK {
			responding.Detail = "overridden: " + responding.Detail
		}
	}
	checks := []api.Check{leader, upgraded, responding}
	return kit.WithEffect(checks, kit.AllPass(checks), "%s would no longer be held back, and no member could return to the previous version", strings.Join(a.Waiting, ", "))
}

// refusedFinalization returns the error for the first of checks that has failed.
func refusedFinalization(source client.Source, checks []api.Check) error {
	failed := checks[slices.IndexFunc(checks, func(c api.Check) bool { return !c.OK })]
	switch failed.Code {
	case "leader":
		return kit.Refusal(source, api.NewProblem(api.CodeNoLeader, failed.Detail))
	case checkResponding:
		return &cmderr.RefusedError{Code: failed.Code, Detail: failed.Detail, Try: []string{"tidalctl status", "tidalctl upgrade finalize --override " + checkResponding}}
	}
	return &cmderr.RefusedError{Code: string(api.CodeCapabilityMissing), Detail: failed.Detail, Try: []string{"tidalctl upgrade status"}}
}
