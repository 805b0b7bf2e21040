package repair

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewReseedCmd makes "tidalctl reseed".
func NewReseedCmd(f *kit.Factory) *cobra.Command {
	f.Prints("reseed", "The result of a reseed, or its checks: reseed.", reseedAnswer{})
	o := f.ChangeFlags(0)
	var from string
	var override []string
	var number int
	var stall time.Duration
	cmd := &cobra.Command{
		Use:   "reseed NAME",
		Short: "Replace a member's data with a copy from another member",
		Long: `Replace a member's data with a copy from another member (a full resync).

The member keeps its identity, its votes and, unless it is corrupt, its log. It keeps serving
while it receives the copy, and is unavailable only briefly while the new state is swapped
in. If it is the leader, it transfers leadership first. No acknowledged write is lost. The
request is recorded on the member's disk, so the reseed resumes after a restart or an
interrupted transfer. If only this member has a change feed's unread changes, the reseed would
expire that feed, so it requires --override=last_copy.

The member's shard replicas are not affected. Use --shard to replace one of them instead.
Restarting the member cancels a shard reseed.

A reseed needs a leader, even with --from. If the whole data directory is lost, a reseed does
not help; see "tidalctl members replace".

There is no time limit unless you pass --timeout. If there is no progress for
--stall-timeout, the command exits with 124 and the reseed remains pending.`,
		Example: `  tidalctl reseed us-west
  tidalctl reseed us-west --from ap-south --confirm=us-west
  tidalctl reseed us-west --shard 5
  tidalctl reseed us-west --dry-run`,
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if cmd.Flags().Changed("shard") && number < 1 {
				return kit.BadArgument(fmt.Sprintf("--shard %d: shards are numbered from 1", number), "tidalctl shards")
			}
			if number != 0 {
				if err := checkShard(cmd.Context(), f, number); err != nil {
					return ctl.Failed(name+" was not reseeded", err)
				}
			}
			return kit.Perform(cmd, o, name+" was not reseeded", func(c *client.Client, operation string) kit.Change[api.Reseeded] {
				req := api.ReseedRequest{Region: name, From: from, Shard: number, DryRun: o.DryRun, OperationID: operation, StallTimeoutMS: stall.Milliseconds()}
				req.OverrideLinks = slices.Contains(override, api.CheckLinks)
				req.OverrideLastCopy = slices.Contains(override, api.CheckLastCopy)
				req.OverrideDrained = slices.Contains(override, api.CheckDrained)
				return kit.Change[api.Reseeded]{
					Doubt:   "it is unknown whether " + name + " was reseeded",
					Timeout: kit.ChangeTimeout, // of the request; the transfer has no limit but stall and --timeout
					Target:  name,
					Summary: func(ctx context.Context, _ *api.Status) (lines []string) {
						if number != 0 {
							return []string{fmt.Sprintf("The replica of shard %d on %s will be replaced with a copy from another member.", number, name)}
						}
						if dry, _, err := c.Reseed(ctx, api.ReseedRequest{Region: name, From: from, DryRun: true}); err == nil {
							lines = kit.ForecastSummary(dry.Forecast, dry.Checks)
						}
						return append(lines, fmt.Sprintf("The data on %s will be replaced with a copy from %s. It keeps its identity and its votes.", name, cmp.Or(from, "the leader")))
					},
					Do:    kit.Sending(c.Reseed, req),
					Begin: kit.Sending(c.BeginReseed, req),
					Watch: func(ctx context.Context, op api.Operation) (api.Reseeded, error) {
						return watchReseed(ctx, f, c, name, op.Op, stall)
					},
					Document: reseedDocument,
					Exit:     func(done api.Reseeded) error { return kit.RefusedUnless(done.OK) },
				}
			})
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "the `member` to copy from (default: the leader)")
	cmd.Flags().IntVar(&number, "shard", 0, "replace only the member's replica of this shard `number`")
	o.Flags(cmd)
	kit.OverrideFlag(cmd, &override, api.CheckLinks, api.CheckLastCopy, api.CheckDrained)
	cmd.Flags().DurationVar(&stall, "stall-timeout", 5*time.Minute, "stop after this `duration` without progress")
	f.OfferMembers().Complete(cmd, "confirm")
	f.FromCluster(shardNames).Complete(cmd, "shard")
	kit.CompleteFlag(cmd, "from", completeOtherMember(f))
	return ctl.Offer(cmd,
		ctl.Action{On: "member", Rank: 70, Title: "Reseed {}", Args: "{}"},
		ctl.Action{On: "shard", Rank: 70, Title: "Reseed a replica of shard {}", Args: "--shard {}"},
	)
}

// watchReseed follows the reseed of a member to its end and shows its progress, also while the member does not respond.
func watchReseed(ctx context.Context, f *kit.Factory, c kit.Cluster, name, operation string, stall time.Duration) (done api.Reseeded, err error) {
	deadline, cancel := f.Within(ctx, 0)
	defer cancel()
	shown, contact := "", time.Now()
	var pace kit.Pace
	show := func(phase, line string) {
		if line != shown && pace.Due(time.Now(), phase) {
			shown = line
			f.Note(line)
		}
	}
	op, source, err := kit.AwaitOperation(deadline, c, operation, func(op api.Operation, err error) bool {
		if err == nil {
			contact = time.Now()
			show(kit.ProgressPhase(op.Progress), kit.ProgressLine(op.Progress))
			return true
		}
		show("no response", "no response from the member that runs it; the reseed remains pending on "+name)
		return time.Since(contact) < stall
	})
	switch {
	case ctx.Err() != nil:
		f.Note("the reseed continues; to see its progress: tidalctl ops wait " + operation)
		return done, context.Cause(ctx)
	case deadline.Err() != nil:
		return done, &ctl.TimeoutError{After: f.Timeout(0), Last: shown}
	case err != nil:
		return done, &ctl.TimeoutError{After: stall, Last: "no response from the member that runs it: " + err.Error()}
	case op.Problem != nil:
		return done, &client.ProblemError{Endpoint: source.Endpoint, Member: op.Member, Problem: op.Problem}
	}
	if err := json.Unmarshal(op.Result, &done); err != nil {
		return done, fmt.Errorf("%s reports the state %q for operation %s: %w", op.Member, op.State, op.Op, err)
	}
	return done, nil
}

// reseedAnswer is what a reseed prints.
type reseedAnswer struct {
	api.Reseeded
	kit.Observed
}

func reseedDocument(r api.Reseeded, source client.Source, s *api.Status) output.Document {
	replaced := "the data"
	if r.Shard != 0 {
		replaced = fmt.Sprintf("the replica of shard %d", r.Shard)
	}
	r.Checks = kit.WithEffect(r.Checks, r.DryRun && r.OK, "%s on %s would be replaced with a copy from another member", replaced, r.Region)
	return output.Document{Kind: "reseed", Value: reseedAnswer{r, kit.SeenBy(source, s)}, Names: []string{r.Region}, View: func(bool) output.View {
		v := kit.Head(s)
		if r.DryRun {
			v.Notes = append(v.Notes, kit.DryRunNotes("reseed", r.OK, r.Forecast, r.Checks)...)
		} else {
			what := "new data"
			if r.Shard != 0 {
				what = fmt.Sprintf("a new copy of shard %d", r.Shard)
			}
			v.Notes = append(v.Notes, fmt.Sprintf("%s has %s up to index %s: %s in %s", r.Region, what, words.Count(r.Index), words.Bytes(r.Bytes),
				(time.Duration(r.TookMS)*time.Millisecond).Round(100*time.Millisecond)))
		}
		v.Sections = kit.ChecksTable(r.Checks)
		return v
	}}
}
