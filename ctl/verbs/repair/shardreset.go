package repair

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewShardsResetCmd returns the "tidalctl shards reset" command.
func NewShardsResetCmd(f *kit.Factory) *cobra.Command {
	f.Prints("shard-reset", "The result of resetting a lost shard: shards reset.", shardResetAnswer{})
	o := f.ChangeFlags(kit.ChangeTimeout)
	cmd := &cobra.Command{
		Use:   "reset NUMBER",
		Short: "Reset a shard that has lost all its replicas",
		Long: `Reset a shard that has lost all its replicas. The shard keeps the writes that are still in
the cluster's longest log. Earlier writes are lost, and the consumers of change feeds that
include the shard's data must start again from a snapshot.

This is a last resort. If a member with a replica might come back, start it instead, and all
the items will return. If a log still contains all of the shard's writes, the cluster rebuilds
the shard automatically. If your backup store includes the log, "tidald restore-shard" can
recover every write, but only before a reset. Until the shard is back, feeds and searches
report it as unavailable, and the log keeps growing because it holds the only copy of the
shard's latest writes.

The command is refused while any replica of the shard is reachable. Members that still have an
old replica move it to shards/kept in their data directory, where it stays until you delete it.`,
		Example:           "  tidalctl shards reset 5\n  tidalctl shards reset 5 --confirm=5",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.FromCluster(shardNames).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			number, err := strconv.Atoi(args[0])
			if err != nil {
				return kit.BadArgument(fmt.Sprintf("%q is not a shard number", args[0]), "tidalctl shards")
			}
			if err := checkShard(cmd.Context(), f, number); err != nil {
				return ctl.Failed("shard "+args[0]+" was not reset", err)
			}
			return kit.Perform(cmd, o, "shard "+args[0]+" was not reset", func(c *client.Client, operation string) kit.Change[api.ShardReset] {
				return kit.Change[api.ShardReset]{
					Doubt:  "it is unknown whether shard " + args[0] + " was reset",
					Target: fmt.Sprint(number),
					Summary: func(_ context.Context, s *api.Status) []string {
						return []string{
							"The writes to shard " + args[0] + " that are no longer in any log will be lost permanently" + heldBy(s, number) + ".",
							"If any are lost, change feeds that include their collections expire, and must start again from a snapshot.",
							restoreInstead(number),
						}
					},
					Do:       kit.Sending(c.ResetShard, api.ShardResetRequest{Shard: number, DryRun: o.DryRun, OperationID: operation}),
					Document: shardResetDocument,
				}
			})
		},
	}
	cmd.Flags().StringVar(&o.Confirmed, "confirm", "", "confirm with the shard `number` instead of typing it")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "only check that no replica is reachable, and show which writes would be kept")
	f.FromCluster(shardNames).Complete(cmd, "confirm")
	return cmd
}

// restoreInstead suggests restoring the shard from a backup, which loses no writes.
func restoreInstead(number int) string {
	return fmt.Sprintf("If a backup store has these writes, you can keep them all by running this on a voter's host instead: tidald restore-shard %d STORE", number)
}

// heldBy returns a clause that lists the current members holding the shard's replicas, or "" if s
// shows none.
func heldBy(s *api.Status, number int) string {
	if s == nil || number < 1 || number > len(s.Shards) {
		return ""
	}

	// A lost shard stays placed on members that were removed or replaced, and those cannot come back.
	hasLeft := func(name string) bool { return !slices.Contains(kit.RegionNames(s.Regions), name) }
	holders := slices.DeleteFunc(holdersOf(s.Shards[number-1]), hasLeft)
	if len(holders) == 0 {
		return ""
	}
	return ", even if " + strings.Join(holders, " or ") + " comes back"
}

// shardResetAnswer is the output of "shards reset".
type shardResetAnswer struct {
	api.ShardReset
	Checks []api.Check `json:"checks,omitempty"` // set only in a dry run
	kit.Observed
}

func shardResetDocument(r api.ShardReset, source client.Source, s *api.Status) output.Document {
	keeps := "all its writes"
	if r.KeptAfter > 0 {
		keeps = fmt.Sprintf("only its writes after index %d", r.KeptAfter)
	}
	checks := kit.WithEffect(nil, r.DryRun, "no replica of shard %d is reachable; it would restart with %s", r.Shard, keeps)
	return output.Document{Kind: "shard-reset", Value: shardResetAnswer{r, checks, kit.SeenBy(source, s)}, Names: []string{fmt.Sprint(r.Shard)}, View: func(bool) output.View {
		v := kit.Head(s)
		if r.DryRun {
			v.Notes = append(v.Notes, fmt.Sprintf("dry run: no replica of shard %d is reachable, so it can be reset", r.Shard))
		} else {
			v.Notes = append(v.Notes, fmt.Sprintf("shard %d accepts writes again as of index %d", r.Shard, r.Index))
		}
		if r.KeptAfter > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("the logs have its writes after index %d; earlier items and signals must be sent again", r.KeptAfter))
		}
		if r.KeptAfter > 0 && r.DryRun {
			v.Notes = append(v.Notes, restoreInstead(r.Shard))
		}
		return v
	}}
}

// checkShard rejects an unknown shard number before the operator is asked to confirm it. If the status does
// not list the shards, validation is left to the server.
func checkShard(ctx context.Context, f *kit.Factory, number int) error {
	c, err := f.Client(client.EndpointTimeout)
	if err != nil {
		return err
	}
	s, source, err := c.Status(ctx)
	if err != nil || len(s.Shards) == 0 || number >= 1 && number <= len(s.Shards) {
		return nil
	}
	p := api.NewProblem(api.CodeNotFound, fmt.Sprintf("there is no shard %d; the shards are numbered from 1 to %d", number, len(s.Shards)))
	p.Try = "tidalctl shards"
	return kit.Refusal(source, p)
}

// shardNames offers the shard numbers for completion, each with the members that hold the shard.
func shardNames(ctx context.Context, c *client.Client) ([]kit.Offer, error) {
	s, _, err := c.Status(ctx)
	return kit.Offers(s.Shards, func(x api.Shard) (string, string) {
		return strconv.Itoa(x.Shard), "on " + strings.Join(holdersOf(x), ", ")
	}), err
}

// holdersOf returns the members that hold a replica of s.
func holdersOf(s api.Shard) []string {
	return kit.NamesOf(s.Copies, func(c api.ShardCopy) string { return c.Member })
}
