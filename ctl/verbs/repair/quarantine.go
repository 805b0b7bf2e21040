package repair

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewQuarantineCmd makes "tidalctl quarantine".
func NewQuarantineCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "quarantine",
		Short: "Inspect quarantined replicas and remove their old data",
		Long: `Inspect quarantined replicas and remove the old data that members have set aside.

A replica is quarantined when its data cannot be trusted. It stops serving requests, and is
usually reseeded from another member automatically. Its old data stays on disk in
kept-<time>-<reason> until you run "quarantine clear". So does the data that a cluster restore
has set aside.`,
		Example: "  tidalctl quarantine show\n  tidalctl quarantine clear us-west",
	}, newQuarantineShowCmd(f), newQuarantineClearCmd(f))
}

func newQuarantineShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("quarantine", "Quarantined replicas, and old data: quarantine show.", quarantineAnswer{})
	return &cobra.Command{
		Use:               "show [NAME]",
		Aliases:           []string{"list"},
		Short:             "Show quarantined replicas and how to recover them",
		Long:              "Show which replicas are quarantined, why, and how to recover them, along with any old data that\nmembers have set aside. The exit code is 0 even if no replica is quarantined.",
		Example:           "  tidalctl quarantine show\n  tidalctl quarantine show us-west -o json",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.Show(cmd, "the quarantine status could not be read", func(c *client.Client, ctx context.Context) (output.Document, error) {
				s, source, err := c.Status(ctx)
				if err != nil {
					return output.Document{}, err
				}
				return quarantineDocument(s, source, strings.Join(args, ""), f.Commands)
			})
		},
	}
}

// quarantineAnswer is what quarantine show prints.
type quarantineAnswer struct {
	Observer string          `json:"observer"`
	Health   api.Health      `json:"health"`
	Quorum   api.Quorum      `json:"quorum"`
	Members  []quarantineRow `json:"members"`
}

// Incomplete implements kit.Partial.
func (a quarantineAnswer) Incomplete() (reasons []string) {
	for _, m := range a.Members {
		if !m.Reachable {
			reasons = append(reasons, "no response from "+m.Name+"; its quarantine status is unknown")
		}
	}
	return reasons
}

type quarantineRow struct {
	Name       string          `json:"name"`
	Reachable  bool            `json:"reachable"`
	Quarantine *api.Quarantine `json:"quarantine"` // null: it is in none, or did not answer
	Reseed     *api.Reseed     `json:"reseed"`
	Kept       []api.Kept      `json:"kept"` // null: it did not answer
	Try        []string        `json:"try"`  // what ends the quarantine, one step each
}

// quarantineDocument shows the quarantine of a member; empty: of all. commands makes the commands in a text ready to be pasted.
func quarantineDocument(s api.Status, source client.Source, name string, commands func(string) string) (output.Document, error) {
	a := quarantineAnswer{Observer: source.Member, Health: s.Health, Quorum: s.Quorum, Members: []quarantineRow{}}
	var names []string
	for _, r := range s.Regions {
		if name == "" || name == r.Name {
			row := quarantineRow{Name: r.Name, Reachable: r.Reachable, Quarantine: r.Quarantine, Reseed: r.Reseed, Kept: r.Kept, Try: []string{}}
			if r.Quarantine != nil {
				if rescue := doctor.RescueStep(s, r); rescue != "" && r.Quarantine.EndsWith == api.EndsWithReplacement {
					row.Try = append(row.Try, commands("first save its "+words.Plural(r.Outbox.Waiting(), "queued write")+": "+rescue))
				}
				for _, step := range api.Remedies(r.Quarantine.Cause, r.Name) {
					if s.Leader == nil && step == "tidalctl reseed "+r.Name {
						step = "a reseed needs a leader, so restore the quorum first: tidalctl status"
					}
					row.Try = append(row.Try, commands(step))
				}
			}
			a.Members, names = append(a.Members, row), append(names, r.Name)
		}
	}
	if len(a.Members) == 0 {
		return output.Document{}, kit.NoSuchMember(name, kit.RegionNames(s.Regions))
	}
	return output.Document{Kind: "quarantine", Value: a, Names: names, View: func(bool) output.View {
		v := kit.Head(&s)
		now := kit.AdviceTable("member", "cause", "votes", "since", "reseed", "detail")
		try := kit.AdviceTable("member", "try")
		try.Title, try.Remark = "to end a quarantine", true
		kept := kit.Table("member", "directory", "reason", "size>")
		kept.Title = "kept data"
		for _, r := range a.Members {
			switch {
			case !r.Reachable:
				kit.AddRow(&now, r.Name, words.Unknown, words.Unknown, words.Unknown, words.Unknown, "no response")
			case r.Quarantine == nil:
				kit.AddRow(&now, r.Name, "-", "-", "-", reseedWords(r.Reseed), "not quarantined")
			default:
				kit.AddRow(&now, r.Name, r.Quarantine.Cause, kit.YesOrNo(r.Quarantine.Votes), r.Quarantine.Since.Format(time.RFC3339), reseedWords(r.Reseed), r.Quarantine.Detail)
			}
			for _, step := range r.Try {
				kit.AddRow(&try, r.Name, step)
			}
			for _, k := range r.Kept {
				kit.AddRow(&kept, r.Name, k.Name, k.Reason, words.Bytes(k.Bytes))
			}
		}
		v.Sections = []output.Section{now}
		if len(try.Rows) > 0 {
			v.Sections = append(v.Sections, try)
		}
		if len(kept.Rows) > 0 {
			v.Sections = append(v.Sections, kept)
		}
		return v
	}}, nil
}

// reseedWords says how far a reseed is, in a cell.
func reseedWords(r *api.Reseed) string {
	switch {
	case r == nil:
		return "-"
	case r.Refused != nil:
		return "waiting: " + *r.Refused
	case r.Phase != "":
		return r.Phase
	}
	return "pending"
}

func newQuarantineClearCmd(f *kit.Factory) *cobra.Command {
	f.Prints("cleared", "Old data that was removed: quarantine clear.", clearedAnswer{})
	o := f.ChangeFlags(kit.ChangeTimeout)
	cmd := &cobra.Command{
		Use:   "clear NAME",
		Short: "Remove the old data that a member has kept",
		Long: `Remove the old data that a member has kept: its kept-<time>-<reason> directories, and the
directories that cluster restores have left on its host. This does not affect the data in use, and
does not end a quarantine.

A restore's old data may be the only copy of the writes after its target. If the member is not allowed
to remove it, as under systemd, the command logs in to the host like "tidalctl hosts". If that fails
too, it exits with 3 and prints the command to run there.`,
		Example:           "  tidalctl quarantine clear us-west\n  tidalctl quarantine clear us-west --confirm=us-west",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			return kit.Perform(cmd, o, "the old data on "+name+" was not removed", func(c *client.Client, operation string) kit.Change[api.Cleared] {
				var hostErr error
				return kit.Change[api.Cleared]{
					Doubt:   "it is unknown whether the old data on " + name + " was removed",
					Target:  name,
					Summary: func(_ context.Context, s *api.Status) []string { return clearSummary(s, name) },
					Do: func(ctx context.Context) (api.Cleared, client.Source, error) {
						r, source, err := c.ClearKept(ctx, api.ClearRequest{Region: name, DryRun: o.DryRun, OperationID: operation})
						if err == nil && len(r.Remaining) > 0 {
							// The login may ask for a password, so the request's timeout does not apply to it.
							r, hostErr = discardRemaining(cmd.Context(), f, c, r)
						}
						return r, source, err
					},
					Exit:     func(r api.Cleared) error { return remainingError(r, hostErr) },
					Document: clearedDocument,
				}
			})
		},
	}
	cmd.Flags().StringVar(&o.Confirmed, "confirm", "", kit.UsageName)
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show what would be removed, and change nothing")
	f.OfferMembers().Complete(cmd, "confirm")
	return cmd
}

// clearedAnswer is what quarantine clear prints.
type clearedAnswer struct {
	api.Cleared
	kit.Observed
}

func clearedDocument(r api.Cleared, source client.Source, s *api.Status) output.Document {
	r.Checks = kit.WithEffect(r.Checks, r.DryRun, "%s of old data on %s would be removed permanently", words.Bytes(r.Bytes), r.Region)
	a := clearedAnswer{r, kit.SeenBy(source, s)}
	return output.Document{Kind: "cleared", Value: a, Names: []string{r.Region}, View: func(bool) output.View {
		v := kit.Head(s)
		verb := "removed"
		if r.DryRun {
			verb = "dry run: would remove"
		}
		v.Notes = append(v.Notes, fmt.Sprintf("%s %s on %s, %s", verb, words.Plural(len(r.Kept), "kept directory"), r.Region, words.Bytes(r.Bytes)))
		t := kit.Table("directory", "reason", "size>")
		for _, k := range r.Kept {
			kit.AddRow(&t, k.Name, k.Reason, words.Bytes(k.Bytes))
		}
		if len(t.Rows) > 0 {
			v.Sections = []output.Section{t}
		}
		return v
	}}
}
