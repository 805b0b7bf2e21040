package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/harm"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// faultTimeout bounds a partition and a heal where --timeout is not given: members have two seconds.
const faultTimeout = 10 * time.Second

// cut is what the flags of a partition describe.
type cut struct {
	Isolate []string
	Split   string
	OneWay  string // in, out; empty: both ways
	Delay   time.Duration
	For     time.Duration
	// KeepQuorum has the members refuse to leave no side with a majority.
	KeepQuorum bool
}

// NewPartitionCmd makes "tidalctl partition".
func NewPartitionCmd(f *kit.Factory) *cobra.Command {
	f.Prints("partition", "A partition, or its checks: partition.", partitionedAnswer{})
	o := f.ChangeFlags(faultTimeout)
	var k cut
	cmd := &cobra.Command{
		Use:   "partition (--isolate NAME | --split A,B/C,D) --for DURATION",
		Short: "Simulate a network partition for a limited time",
		Long: `Simulate a network partition between members for a limited time.

The members themselves drop the traffic between them: messages, snapshots and
forwarded requests. Clients can still connect to each of them, and "status", "faults
list" and "heal" still work for all members. A fault ends when it expires,
when the process that applies it exits, or when you run "tidalctl heal". A member only
applies faults if its configuration has drills.enabled: true.

  --isolate NAME    cuts NAME off from all others; if you list several members, they can still reach each other
  --split A,B/C,D   cuts two or more sides off from each other; unlisted members can reach all sides
  --one-way[=out]   drops only traffic from NAME or the first side; with =in, only traffic to it
  --delay DURATION  delays messages instead of dropping them

Exit 0: every member applied its faults. 3: some did not; the message lists them. 6:
refused, nothing changed. 23: the outcome is unknown; the message shows how long faults
may remain.`,
		Example: `  tidalctl partition --isolate us-west --for 20s
  tidalctl partition --split us-east,us-west/ap-south,eu-west,eu-north --for 1m --dry-run
  tidalctl partition --isolate us-east --one-way=in --for 10s --confirm=us-east -o json`,
		Annotations: ctl.ImpactFault.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := k.check(); err != nil {
				return err
			}
			return kit.Perform(cmd, o, "the members were not cut off", func(c *client.Client, id string) kit.Change[api.Partitioned] {
				id = ownerOf(f).PartitionID(id)
				return kit.Change[api.Partitioned]{
					Doubt:     "it is unknown whether the members are cut off",
					Operation: id,
					Target:    k.target(),
					Summary:   func(ctx context.Context, s *api.Status) []string { return k.summary(ctx, c, s, id) },
					Do: func(ctx context.Context) (api.Partitioned, client.Source, error) {
						// A member that is cut off already would forecast from its own side. The status makes the client prefer the majority.
						if o.DryRun || k.KeepQuorum {
							kit.ReadHealth(ctx, c)
						}
						return c.Partition(ctx, k.request(id, o.DryRun))
					},
					Unknown: kit.FaultsRemain(id, k.For+f.Timeout(faultTimeout)),
					Document: func(p api.Partitioned, source client.Source, s *api.Status) output.Document {
						p.Checks = kit.WithEffect(k.withWarnings(p.Checks, s), p.DryRun && p.OK, "%s: the faults would last for %s", k.target(), k.For)
						return partitionedDocument(p, source, s)
					},
					Exit: func(done api.Partitioned) error {
						if !done.OK && !o.DryRun {
							return kit.ExitWith(exitcode.Partial)
						}
						return kit.RefusedUnless(done.OK)
					},
				}
			})
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&k.Isolate, "isolate", nil, "cut this `member` off from all others")
	flags.StringVar(&k.Split, "split", "", "cut `sides` off from each other: a,b/c,d")
	flags.StringVar(&k.OneWay, "one-way", "", "`direction`: out (default) | in")
	flags.Lookup("one-way").NoOptDefVal = api.DirectionOut
	flags.DurationVar(&k.Delay, "delay", 0, "delay messages by this `duration` instead of dropping them")
	flags.DurationVar(&k.For, "for", 0, "`duration` of the faults (required)")
	flags.BoolVar(&k.KeepQuorum, "keep-quorum", false, "refuse if no side would keep a majority of the voters and all shards")
	flags.StringVar(&o.Confirmed, "confirm", "", "confirm with the isolated `name`, or the sides of the split, instead of typing it")
	flags.BoolVar(&o.DryRun, "dry-run", false, kit.UsageDryRun)
	kit.FlagWords(cmd, "one-way", api.DirectionOut, api.DirectionIn)
	f.OfferMembers().CompleteList(cmd, ",", "isolate")
	f.OfferMembers().CompleteList(cmd, ",/", "split", "confirm")
	ctl.ArgumentMeans(cmd, "isolate", "--for 20s")
	return ctl.Offer(cmd, ctl.Action{On: "member", Rank: 60, Title: "Isolate {} for 30s", Args: "--isolate {} --for 30s"})
}

// example returns a valid command line for the members that were named.
func (k *cut) example() string {
	switch {
	case len(k.Isolate) > 0:
		return "tidalctl partition --isolate " + words.Quote(strings.Join(k.Isolate, ",")) + " --for 20s"
	case strings.Contains(k.Split, "/"):
		return "tidalctl partition --split " + words.Quote(k.Split) + " --for 20s"
	}
	return "tidalctl partition --isolate NAME --for 20s"
}

func (k *cut) check() error {
	bad := func(format string, args ...any) error {
		return kit.BadArgument(fmt.Sprintf(format, args...), k.example())
	}
	switch {
	case (len(k.Isolate) > 0) == (k.Split != ""):
		return bad("either --isolate NAME or --split A,B/C,D is required")
	case k.Split != "" && !strings.Contains(k.Split, "/"):
		return bad("--split %s: expected sides with / between them, like us-east,us-west/ap-south", k.Split)
	case k.OneWay != "" && k.OneWay != api.DirectionIn && k.OneWay != api.DirectionOut:
		return bad("--one-way=%s: expected out or in", k.OneWay)
	case k.For == 0:
		return bad("--for is required: every fault must expire")
	case k.For < api.MinFaultMS*time.Millisecond:
		return bad("--for %s: expected at least %s", k.For, api.MinFaultMS*time.Millisecond)
	case k.Delay < 0 || k.Delay > api.MaxDelayMS*time.Millisecond || k.Delay > 0 && k.Delay < time.Millisecond:
		return bad("--delay %s: expected 1ms to %s", k.Delay, api.MaxDelayMS*time.Millisecond)
	}
	return nil
}

// target is what is cut, as it was written: the name to confirm.
func (k *cut) target() string {
	if k.Split != "" {
		return k.Split
	}
	return strings.Join(k.Isolate, ",")
}

func (k *cut) request(id string, dryRun bool) api.PartitionRequest {
	req := api.PartitionRequest{Members: k.Isolate, Direction: k.OneWay, DurationMS: k.For.Milliseconds(), DelayMS: k.Delay.Milliseconds(), DryRun: dryRun, OperationID: id}
	if k.KeepQuorum {
		req.QuorumLoss = api.QuorumLossForbid
	}
	if k.Split != "" {
		req.Members = nil
		for side := range strings.SplitSeq(k.Split, "/") {
			names := []string{}
			for name := range strings.SplitSeq(side, ",") {
				if name = strings.TrimSpace(name); name != "" {
					names = append(names, name)
				}
			}
			req.Split = append(req.Split, names)
		}
	}
	return req
}

// summary describes the partition and how to undo it.
func (k *cut) summary(ctx context.Context, c *client.Client, s *api.Status, id string) []string {
	does := "dropped"
	if k.Delay > 0 {
		does = "delayed by " + k.Delay.String()
	}
	way := map[string]string{"": "messages between them and the others are", api.DirectionOut: "messages from them to the others are", api.DirectionIn: "messages from the others to them are"}[k.OneWay]
	lines := []string{fmt.Sprintf("%s: for %s, %s %s. To undo: tidalctl heal %s", k.target(), k.For, way, does, id)}
	if s == nil {
		return append(lines, "warning: "+unknownHarm)
	}
	if s.Leader != nil && slices.Contains(k.Isolate, *s.Leader) && k.Delay == 0 {
		lines = append(lines, *s.Leader+" is the leader: another member will be elected if a majority remains")
	}
	if p, _, err := c.Partition(ctx, k.request("", true)); err == nil { // or else the real one says why not
		lines = append(lines, viewmodel.Forecast(p.Forecast)...)
		lines = append(lines, checkLines(k.withWarnings(p.Checks, s))...)
	}
	return lines
}

// fault returns the effect of the partition on a cluster with these members.
func (k *cut) fault(members []string) harm.Fault {
	sides := k.request("", true).Split
	if sides == nil {
		others := slices.DeleteFunc(slices.Clone(members), func(name string) bool { return slices.Contains(k.Isolate, name) })
		sides = [][]string{k.Isolate, others}
	}
	return harm.Fault{Sides: sides, Slow: k.Delay > 0}
}

// withWarnings marks the checks of the members that let the partition cost the majority or a shard. The members do not count delays,
// so those are judged from the status, which may be nil.
func (k *cut) withWarnings(checks []api.Check, s *api.Status) []api.Check {
	checks = slices.Clone(checks)
	for i, c := range checks {
		switch {
		case !c.OK || c.Measured == nil || c.Threshold == nil:
		case *c.Measured < *c.Threshold:
			checks[i].Warning = true
		case c.Code == api.CheckQuorum && k.Delay > 0 && s != nil:
			if majority := harm.Checks(*s, k.fault(memberNames(*s)))[0]; majority.Warning {
				checks[i].Warning = true
				checks[i].Detail = majority.Detail
			}
		}
	}
	return checks
}

// partitionedAnswer is what a partition prints.
type partitionedAnswer struct {
	api.Partitioned
	kit.Observed
}

func partitionedDocument(p api.Partitioned, source client.Source, s *api.Status) output.Document {
	return output.Document{Kind: "partition", Value: partitionedAnswer{p, kit.SeenBy(source, s)}, Names: []string{p.ID}, View: func(bool) output.View {
		v := kit.Head(s)
		switch {
		case p.DryRun:
			v.Notes = append(v.Notes, kit.DryRunNotes("change", p.OK, p.Forecast, p.Checks)...)
		case len(p.Acked) == 0:
			v.Notes = append(v.Notes, fmt.Sprintf("no member has confirmed fault %s, but it may be active until %s; to end it: tidalctl heal %[1]s", p.ID, clock(p.ExpiresAt)))
		default:
			v.Notes = append(v.Notes, fmt.Sprintf("fault %s is active on %s until %s; to end it: tidalctl heal %s", p.ID, words.Or(strings.Join(p.Acked, ", ")), clock(p.ExpiresAt), p.ID))
		}
		if s != nil && slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.IsLeader && r.Reachable && r.Partitioned }) {
			v.Notes = append(v.Notes, "the leader is cut off; writes wait until the others have elected a new one")
		}
		v.Notes = append(v.Notes, runs.NotTaken(p.Errors)...)
		v.Sections = kit.ChecksTable(p.Checks)
		return v
	}}
}

// clock is a time and how far off it is.
func clock(t *time.Time) string {
	if t == nil {
		return words.Unknown
	}
	return fmt.Sprintf("%s (%s)", t.UTC().Format("15:04:05Z"), words.Age(max(time.Until(*t), 0)))
}
