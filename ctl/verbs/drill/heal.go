package drill

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// longestFault is how long a fault can last where no member says: the greatest drills.max_duration that a
// configuration may have.
const longestFault = 24 * time.Hour

// NewHealCmd makes "tidalctl heal".
func NewHealCmd(f *kit.Factory) *cobra.Command {
	f.Prints("heal", "Faults that were healed: heal.", healedAnswer{})
	o := f.ChangeFlags(faultTimeout)
	var all bool
	cmd := &cobra.Command{
		Use:   "heal (ID | MEMBER | --all)",
		Short: "End injected faults before they expire",
		Long: `End injected faults before they expire: one partition by its id, the faults that affect one
member, or all faults. In a local drill, this includes faults that degrade a member, such as
"faults slow-disk".

The command contacts every member directly, so it works without a leader and during a
partition. It never asks for confirmation. In a step of a drill, --all ends only that drill's faults.

Exit 0: none of these faults remains. 23: a member did not respond, so its faults may still be
active; the message shows when they expire.`,
		Example:           "  tidalctl heal --all\n  tidalctl heal us-west\n  tidalctl heal f-5f0c2a9e",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: f.FromCluster(faultNames).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			const notDone = "it is unknown whether all faults have ended"
			if all == (len(args) == 1) {
				return kit.BadArgument("a partition id, a member or --all is required", "tidalctl heal --all", "tidalctl faults list")
			}
			id := strings.Join(args, "") // empty: all
			return kit.Perform(cmd, o, notDone, func(c *client.Client, operation string) kit.Change[api.Healed] {
				return kit.Change[api.Healed]{
					Doubt:   notDone,
					Do:      kit.Sending(healWithSicknesses(f, c), api.HealRequest{ID: id, DryRun: o.DryRun, OperationID: operation}),
					Unknown: kit.FaultsRemain(operation, longestFault),
					Document: func(done api.Healed, source client.Source, s *api.Status) output.Document {
						return healedDocument(id, done, source, s)
					},
					Exit: func(done api.Healed) error {
						if done.FaultsUntil == nil {
							return nil
						}
						return ctl.Failed(notDone, &ctl.FaultsRemainError{Until: *done.FaultsUntil, Why: runs.NotTaken(done.Errors)})
					},
				}
			})
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "end every fault on every member")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show which faults would end, and change nothing")
	return ctl.Offer(cmd,
		ctl.Action{On: "fault", Rank: 10, Title: "Heal {}", Args: "{}"},
		ctl.Action{On: "fault", Rank: 50, Title: "Heal all faults", Args: "--all"},
		ctl.Action{On: "member", Rank: 50, Title: "Heal all faults", Args: "--all"},
		ctl.Action{On: "operation", Rank: 50, Title: "Heal all faults", Args: "--all"},
	)
}

// healedAnswer is what a heal prints.
type healedAnswer struct {
	api.Healed
	kit.Observed
}

func healedDocument(id string, h api.Healed, source client.Source, s *api.Status) output.Document {
	does := words.Plural(len(h.Healed), "fault") + " would end"
	for _, e := range h.Errors {
		does += "; " + withoutResponse(e)
	}
	h.Checks = kit.WithEffect(h.Checks, h.DryRun, "%s", does)
	a := healedAnswer{h, kit.SeenBy(source, s)}
	return output.Document{Kind: "heal", Value: a, Names: faultIDs(h.Healed), View: func(bool) output.View {
		v := kit.Head(s)
		what := "no fault"
		if id != "" {
			what = "fault " + id
		}
		isMember := s != nil && slices.Contains(kit.RegionNames(s.Regions), id)
		switch {
		case h.DryRun && len(h.Healed) > 0:
			v.Notes = append(v.Notes, "dry run: these faults would end; nothing changed")
		case len(h.Healed) == 0 && id == "":
			v.Notes = append(v.Notes, what+" is active on "+words.Or(strings.Join(h.Acked, ", ")))
		case len(h.Healed) == 0 && isMember:
			v.Notes = append(v.Notes, "no injected fault affects "+id)
		case len(h.Healed) == 0:
			v.Notes = append(v.Notes, what+" is not active on "+words.Or(strings.Join(h.Acked, ", ")))
		default:
			v.Notes = append(v.Notes, "ended on "+strings.Join(h.Acked, ", "))
		}
		for _, e := range h.Errors {
			v.Notes = append(v.Notes, withoutResponse(e))
		}
		if len(h.Healed) > 0 {
			v.Sections = []output.Section{faultsTable(h.Healed)}
		}
		return v
	}}
}

// NewFaultsCmd makes "tidalctl faults".
func NewFaultsCmd(f *kit.Factory) *cobra.Command {
	commands := []*cobra.Command{newFaultsListCmd(f)}
	for _, x := range localFaults() {
		commands = append(commands, newLocalFaultCmd(f, x))
	}
	return kit.Noun(&cobra.Command{
		Use:     "faults",
		Short:   "List active faults, or inject faults in a local drill",
		Example: "  tidalctl faults list\n  tidalctl drill run --local -- tidalctl faults kill us-east",
	}, commands...)
}

func newFaultsListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("faults", "The active faults: faults list.", faultsAnswer{})
	return &cobra.Command{
		Use:   "list",
		Short: "List the active faults",
		Long: `List the active faults: which member applies each one, against which members, and for how much
longer. Members that did not respond are also listed, because they may have active faults too.
In a local drill, the list includes faults that degrade a member, such as "faults slow-disk".`,
		Example:     "  tidalctl faults list\n  tidalctl faults list -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return kit.Read(cmd, f, "the faults were not read", listWithSicknesses(f), faultsDocument)
		},
	}
}

// faultsAnswer is what faults list prints.
type faultsAnswer struct {
	api.Faults
	kit.Observed
}

// Incomplete implements kit.Partial.
func (a faultsAnswer) Incomplete() (reasons []string) {
	for _, e := range a.Errors {
		if !e.Gone {
			reasons = append(reasons, withoutResponse(e))
		}
	}
	return reasons
}

func faultsDocument(l api.Faults, source client.Source, s *api.Status) output.Document {
	a := faultsAnswer{l, kit.SeenBy(source, s)}
	return output.Document{Kind: "faults", Value: a, Names: faultIDs(l.Faults), View: func(bool) output.View {
		v := kit.Head(s)
		if len(l.Faults) == 0 {
			v.Notes = append(v.Notes, "no active faults on "+words.Or(strings.Join(l.Acked, ", ")))
		} else {
			v.Notes = append(v.Notes, "to end them: tidalctl heal --all")
			v.Sections = []output.Section{faultsTable(l.Faults)}
		}
		for _, e := range l.Errors {
			if e.Gone { // the others make the result incomplete
				v.Notes = append(v.Notes, withoutResponse(e))
			}
		}
		return v
	}}
}

// withoutResponse says whether a member that did not respond can have active faults.
func withoutResponse(e api.MemberError) string {
	if e.Gone {
		return e.Member + " has no active faults, because it is not running: " + e.Detail
	}
	return e.Member + " did not respond, and may have active faults: " + e.Detail
}

// faultIDs names each partition that faults belong to once: heal takes it.
func faultIDs(faults []api.Fault) []string {
	var ids []string
	for _, f := range faults {
		if !slices.Contains(ids, f.ID) {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

func faultsTable(faults []api.Fault) output.Section {
	t := kit.Table("fault", "member", "does", "left>", "until")
	for _, f := range faults {
		kit.AddRow(&t, f.ID, words.Or(f.Member), faultDoes(f), kit.Age(f.LeftMS), f.ExpiresAt.UTC().Format("15:04:05Z"))
	}
	return t
}

// faultDoes says what a fault does: "drops both ways us-west", "drops to us-west".
func faultDoes(f api.Fault) string {
	if sickness, ok := faults.ByCommand(f.Effect); ok {
		return sickness.Does
	}

	does := "drops"
	if f.Effect == api.FaultDelay {
		does = "delays by " + (time.Duration(f.DelayMS) * time.Millisecond).String()
	}
	way := map[string]string{api.DirectionIn: "from", api.DirectionOut: "to"}[f.Direction]
	if way == "" {
		way = "to and from"
	}
	return does + " " + way + " " + words.Or(f.Peer)
}

// faultNames returns the ids of the active faults, each once.
func faultNames(ctx context.Context, c *client.Client) (all []kit.Offer, _ error) {
	list, _, err := c.Faults(ctx)
	for _, x := range list.Faults {
		if !slices.ContainsFunc(all, func(o kit.Offer) bool { return o.Name == x.ID }) {
			all = append(all, kit.Offer{Name: x.ID, About: "on " + x.Member + ", " + kit.Age(x.LeftMS) + " left"})
		}
	}
	return all, err
}
