package members

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/memberpage"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewMembersCmd makes "tidalctl members", with the subcommands in more that other groups implement.
func NewMembersCmd(f *kit.Factory, more ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "members",
		Aliases:     []string{"m"},
		Short:       "List and manage the cluster's members",
		Example:     "  tidalctl members list\n  tidalctl members show us-east\n  tidalctl members remove us-east --dry-run",
		Annotations: ctl.ImpactRead.Annotation(),
	}
	cmd.AddCommand(newMembersListCmd(f), newMembersShowCmd(f), newMembersScaleCmd(f), newDrainCmd(f), newUndrainCmd(f))
	cmd.AddCommand(more...)
	for _, v := range memberVerbs() {
		cmd.AddCommand(newMemberChangeCmd(f, v))
	}
	return cmd
}

func newMembersListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("members", "The members and their addresses: members list.", membersAnswer{})
	var removed bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the members and their addresses",
		Long: `List the members' ids, roles and addresses, as recorded in the cluster's log. For their
health, see "tidalctl status". For a learner, the list shows why it is not a voter yet.
--removed includes removed members: "notified" means that the member has received its
removal notice, and "acked" that it has acknowledged it.`,
		Example: `  tidalctl members list
  tidalctl members list --removed
  tidalctl members list -o name`,
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.Show(cmd, "the members could not be listed", func(c *client.Client, ctx context.Context) (output.Document, error) {
				a, _, err := readCluster(ctx, c)
				return membersDocument(a, removed), err
			})
		},
	}
	cmd.Flags().BoolVar(&removed, "removed", false, "also list removed members")
	return cmd
}

func newMembersShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("member", "One member with its status: members show.", memberAnswer{})
	return &cobra.Command{
		Use:   "show NAME",
		Short: "Show the details of one member",
		Long: `Show a member's problems, what it cannot do and why, its connections to other members, and
its addresses and versions. "tidalctl why" prints the same page. They differ only in their
JSON output: "why" returns the checks, and this command returns the member and its status.`,
		Example:           "  tidalctl members show us-east\n  tidalctl members show us-east -o 'template={{.status.applied_index}}'",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.Show(cmd, "the member could not be shown", func(c *client.Client, ctx context.Context) (output.Document, error) {
				return showMember(ctx, c, args[0], f.Printer())
			})
		},
	}
}

// membersAnswer is the roster, with the health of the cluster that it belongs to.
type membersAnswer struct {
	api.Members
	Observer string      `json:"observer"` // the member that sent this roster
	Health   *api.Health `json:"health"`   // null: the status was not read
	Quorum   *api.Quorum `json:"quorum"`
	// Pending is why learners are no voters yet, by name; Settling a change that is not finished.
	Pending  map[string]api.Pending `json:"promotion_pending"`
	Settling *api.Settling          `json:"settling"`
}

// memberAnswer is one member: as the log has it, and how it is doing.
type memberAnswer struct {
	Observer string      `json:"observer"`
	Leader   *string     `json:"leader"`
	Term     uint64      `json:"term"`
	Health   *api.Health `json:"health"`
	Quorum   *api.Quorum `json:"quorum"`
	Member   api.Member  `json:"member"`
	Status   *api.Region `json:"status"` // null: not known
}

// readCluster reads roster and status at once. A status that cannot be read leaves its part nil: the
// roster is what was asked for.
func readCluster(ctx context.Context, c *client.Client) (membersAnswer, *api.Status, error) {
	var status *api.Status
	var unsupported error
	var answering sync.WaitGroup
	answering.Go(func() { status, unsupported = memberpage.ReadStatus(ctx, c) })
	m, source, err := c.Members(ctx)
	answering.Wait()
	if unsupported != nil {
		return membersAnswer{}, nil, unsupported
	}

	// The client has turned to a better-informed member, so the first one's roster may be outdated.
	if err == nil && status != nil && status.Observer != source.Member {
		m, source, err = c.Members(ctx)
	}
	if err != nil {
		return membersAnswer{}, nil, err
	}

	a := membersAnswer{Members: m, Observer: source.Member}
	if status != nil {
		a.Health, a.Quorum, a.Settling = &status.Health, &status.Quorum, status.Settling
		a.Pending = map[string]api.Pending{}
		for _, r := range status.Regions {
			if r.PromotionPending != nil {
				a.Pending[r.Name] = *r.PromotionPending
			}
		}
	}
	return a, status, nil
}

// showMember returns the document of "members show".
func showMember(ctx context.Context, c *client.Client, name string, out *output.Printer) (output.Document, error) {
	page := memberpage.Page{Name: name, RowsOnly: out.RowsOnly}

	// The checks only add to the page, so it is printed without them if they cannot be read.
	var asking sync.WaitGroup
	if memberpage.IsPrinted(out) {
		asking.Go(func() {
			if w, _, err := c.Why(ctx, name); err == nil {
				page.Why = &w
			}
		})
	}
	roster, status, err := readCluster(ctx, c)
	asking.Wait()
	if err != nil {
		return output.Document{}, err
	}

	page.Status = status
	page.Roster = roster.Roster.Members
	member, found := page.Member(name)
	if !found {
		return output.Document{}, kit.NoSuchMember(name, memberNames(roster))
	}

	a := memberAnswer{
		Observer: roster.Observer, Leader: roster.Leader, Term: roster.Term, Health: roster.Health, Quorum: roster.Quorum,
		Member: member, Status: page.Row(name),
	}
	page.Leader, page.Term = roster.Leader, roster.Term
	return output.Document{Kind: "member", Value: a, Names: []string{name}, View: page.View}, nil
}

func memberNames(a membersAnswer) []string {
	return kit.NamesOf(a.Roster.Members, func(m api.Member) string { return m.Name })
}

func membersDocument(a membersAnswer, removed bool) output.Document {
	return output.Document{Kind: "members", Value: a, Names: memberNames(a), View: func(wide bool) output.View {
		v := kit.HealthView(a.Health, a.Quorum, a.Leader, a.Term)
		if a.Settling != nil {
			v.Notes = append(v.Notes, kit.SettlingText(*a.Settling))
		}
		t := kit.Table("id>", "member", "role", "http", "grpc")
		note := len(a.Pending) > 0 || slices.ContainsFunc(a.Roster.Members, func(m api.Member) bool { return m.HoldShards })
		if note {
			kit.AddColumns(&t, "note")
		}
		if wide {
			kit.AddColumns(&t, "boot>", "capabilities", "incarnation")
		}
		for _, m := range a.Roster.Members {
			row := []string{words.Or(m.ID), words.Or(m.Name), doctor.RoleName(m.Role), words.Or(m.HTTPAddr), words.Or(m.GRPCAddr)}
			if a.Leader != nil && m.Name == *a.Leader {
				row[2] = "leader"
			}
			if p, ok := a.Pending[m.Name]; ok && m.Role == api.RoleLearner {
				row = append(row, kit.PendingText(p))
			} else if m.HoldShards {
				row = append(row, "holds shards")
			} else if note {
				row = append(row, "")
			}
			if wide {
				row = append(row, words.Count(m.BootEpoch), words.Or(strings.Join(m.Capabilities, ",")), words.Or(m.Incarnation))
			}
			kit.AddRow(&t, row...)
		}
		v.Sections = []output.Section{t}
		if removed {
			v.Sections = append(v.Sections, tombstonesTable(a.Roster.Tombstones))
		}
		return v
	}}
}

func tombstonesTable(tombstones []api.Tombstone) output.Section {
	t := kit.Table("id>", "member", "removed", "notified", "acked", "note")
	t.Title = "removed"
	for _, x := range tombstones {
		note := ""
		if x.Expired {
			note = "expired: it never connected"
		}
		kit.AddRow(&t, x.ID, words.Or(x.Name), x.RemovedAt.Format(time.RFC3339), kit.YesOrNo(x.Notified), kit.YesOrNo(x.Acked), note)
	}
	return t
}
