package members

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// memberVerb defines the text and flags of a subcommand that changes one member.
type memberVerb struct {
	name    string
	short   string
	long    string
	example string
	impact  ctl.Impact
	done    string // as in "db1 was removed"
	effect  string // shown above the confirmation prompt
	fits    kit.Fit
	checks  []string // completions for --override
	shards  bool     // supports --hold-shards
	byID    bool     // supports --id
	action  ctl.Action
}

func memberVerbs() []memberVerb {
	return []memberVerb{
		{
			name: "promote", short: "Promote a learner or non-voter to voter", action: ctl.Action{On: "member", Rank: 20, Title: "Make {} a voter", Args: "{}", NotFor: api.RoleVoter},
			long: `Promote a learner or non-voter to voter. The leader promotes learners automatically once they
have caught up, but non-voters are promoted only by this command. It waits until the member
is a voter, or shows which check failed. If the member is already a voter, nothing changes.
A member that cannot reach all voters is refused if that would lower the fault tolerance.
To transfer leadership, use "tidalctl promote".`,
			example: `  tidalctl members promote eu-west --dry-run
  tidalctl members promote eu-west --yes`,
			impact: ctl.ImpactChange, done: "made a voter", effect: "It becomes a voter. To undo: tidalctl members demote %s", fits: promotable,
			checks: []string{api.CheckLinks, api.CheckDrained},
		},
		{
			name: "demote", short: "Demote a voter to non-voter (read replica)", action: ctl.Action{On: "member", Rank: 25, Title: "Make {} a non-voter", Args: "{}", NotFor: api.RoleNonVoter},
			long: `Demote a voter to non-voter (read replica). It keeps its data, serves reads and forwards
writes, but no longer counts towards the quorum, so writes never wait for it. The reachable
voters must form a quorum both before and after the change. If the member is the leader, it
transfers leadership first. Its shard replicas move to other members unless you pass
--hold-shards. If it is already a non-voter, the command only sets whether it holds shards.`,
			example: `  tidalctl members demote eu-west --dry-run
  tidalctl members demote eu-west --yes
  tidalctl members demote eu-west --hold-shards --yes`,
			impact: ctl.ImpactChange, done: "made a non-voter", effect: "It will serve reads, but not count towards the quorum. To undo: tidalctl members promote %s", fits: demotable,
			checks: []string{"rest_reachable", api.CheckLinks, api.CheckDrained}, shards: true,
		},
		{
			name: "remove", short: "Remove a member permanently", action: ctl.Action{On: "member", Rank: 90, Title: "Remove {}", Args: "{}"},
			long: `Remove (decommission) a member permanently. The voters that are up must form a quorum both
before and after the removal. If the member is the leader, it transfers leadership first.
Dead members can be removed in any order, and their shard replicas are rebuilt afterwards.

A reachable member first hands over its queued ack=local writes. If the removal would lose
queued writes, a shard's last replica or a change feed's unread changes, the command says
which, and requires --override=last_copy.

The command returns once a majority of the remaining voters has applied the removal. The
removed member stops serving as soon as it is notified, and its id is never reused. To join
again, it needs an empty data directory and --rejoin. If the context has a cluster directory,
the member is removed from that too, so it gets no new secrets and takes no part in a restore.

While a member is being replaced, a voter and a learner share its name. The command then lists
and removes both, unless the voter is reachable. Use --id to pick one.`,
			example: `  tidalctl members remove eu-west --dry-run
  tidalctl members remove eu-west --confirm=eu-west
  tidalctl members remove eu-west --confirm=eu-west --override=rest_reachable
  tidalctl members remove eu-west --confirm=eu-west --id 7`,
			impact: ctl.ImpactDestroy, done: "removed", effect: "%s leaves the cluster, and its data stays on its disk. This cannot be undone: it could only come back as a new member", fits: kit.AnyMember,
			checks: []string{"rest_reachable", api.CheckLastCopy, api.CheckLinks, api.CheckDrained, api.CheckClients}, byID: true,
		},
		{
			name: "replace", short: "Replace a member that has lost its data", action: ctl.Action{On: "member", Rank: 80, Title: "Replace {}", Args: "{}"},
			long: `Allow a member with an empty data directory to replace the member with the same name. The new
member gets its own id and takes over once it has caught up, so the number of voters never
drops. This usually happens automatically. You only need the command if
membership.replace_lost is manual, the member has been replaced too often, or its old process
is still responding or reports queued ack=local writes. You can start the new process before or after running it.`,
			example: `  tidalctl members replace eu-west --dry-run
  tidalctl members replace eu-west --confirm=eu-west`,
			impact: ctl.ImpactDestroy, done: "replaced", effect: "The old data directory of %s can no longer be used", fits: kit.AnyMember,
			checks: []string{"lost", api.CheckLastCopy, api.CheckDrained},
		},
	}
}

// demotable is the completion filter for "members demote". It selects voters.
func demotable(m kit.Candidate) (string, bool) {
	description, _ := kit.AnyMember(m)
	return description, m.Role == api.RoleVoter
}

// promotable is the completion filter for "members promote". It selects learners and non-voters.
func promotable(m kit.Candidate) (string, bool) {
	if m.Role == api.RoleNonVoter {
		return kit.AnyMember(m)
	}
	if m.Role != api.RoleLearner {
		return "", false
	}
	if p := m.PromotionPending; p != nil {
		return p.Reason + ", lag " + words.CountOf(m.LagEvents), true
	}
	return "learner", true
}

func newMemberChangeCmd(f *kit.Factory, v memberVerb) *cobra.Command {
	f.Prints("member-change", "A membership change, or its checks: members promote, demote, remove, replace.", memberChangeAnswer{})
	o := f.ChangeFlags(kit.ChangeTimeout)
	var override []string
	var holdShards bool
	var id string
	cmd := &cobra.Command{
		Use: v.name + " NAME", Short: v.short,
		Long: v.long + `

Exit 0: done. 6: a check failed, and nothing changed. 9: the outcome is unknown.`,
		Example:           v.example,
		Annotations:       v.impact.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteFitting(v.fits),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			watch := handoverWatch{member: name, unseats: !o.DryRun && (v.name == "remove" || v.name == "demote")}
			return kit.Perform(cmd, o, name+" was not "+v.done, func(c *client.Client, operation string) kit.Change[api.MemberChanged] {
				req := api.MemberRequest{Name: name, OperationID: operation, Override: leaderChecks(override), DryRun: o.DryRun, HoldShards: holdShards, ID: id, TimeoutMS: membersTimeout(f)}
				outbox := func(ctx context.Context) *api.Outbox {
					if v.impact != ctl.ImpactDestroy {
						return nil
					}
					return unreportedOutbox(ctx, c, name)
				}

				clients := sync.OnceValue(func() []api.Check {
					if !slices.Contains(v.checks, api.CheckClients) {
						return nil
					}
					return clientChecks(cmd.Context(), c, name)
				})
				refusal := func() error {
					if failed, isRefused := forecast.Blocker(clients(), override); isRefused {
						return clientsRefusal(failed)
					}
					return nil
				}

				plan := kit.Change[api.MemberChanged]{
					Doubt:    "it is unknown whether " + name + " was " + v.done,
					Question: "Continue?",
					Summary: func(ctx context.Context, s *api.Status) (lines []string) {
						preview := api.MemberRequest{Name: name, DryRun: true, HoldShards: holdShards, ID: id, TimeoutMS: api.MinMemberTimeoutMS * 20, Outbox: outbox(ctx)}
						if dry, _, err := c.ChangeMember(ctx, v.name, preview); err == nil {
							if len(dry.Removed) > 1 || len(dry.Removed) == 1 && id != "" {
								lines = append(lines, "This removes "+removedText(dry.Removed)+".")
							}
							lines = append(lines, kit.ForecastSummary(dry.Forecast, append(dry.Checks, clients()...))...)
						}
						if after := votersAfter(s, v.name, name); after != "" {
							lines = append(lines, "The quorum changes"+after+".")
						}
						if lost := copiesAfter(s, v.name, name, holdShards); lost != "" {
							lines = append(lines, "Warning: "+lost+".")
						}
						if advice := clusterIDAdvice(s, v.name, name); advice != "" {
							lines = append(lines, "Warning: "+advice+".")
						}
						return append(lines, fmt.Sprintf(v.effect, name))
					},
					NeedsLeader: true,
					Do: func(ctx context.Context) (api.MemberChanged, client.Source, error) {
						refused := refusal()
						if refused != nil && !o.DryRun {
							return api.MemberChanged{}, client.Source{}, refused
						}

						req.Outbox = outbox(ctx)
						watch.before(ctx, c)
						done, source, err := c.ChangeMember(ctx, v.name, req)
						done.Checks = append(done.Checks, clients()...)
						done.OK = done.OK && refused == nil
						return done, source, watch.after(ctx, c, name+" was not "+v.done, err)
					},
					Begin: func(ctx context.Context) (api.Operation, client.Source, error) {
						if err := refusal(); err != nil {
							return api.Operation{}, client.Source{}, err
						}

						req.Outbox = outbox(ctx)
						return c.BeginChangeMember(ctx, v.name, req)
					},
					Seen: func(ctx context.Context) (api.MemberChanged, client.Source, bool) {
						m, source, err := c.Members(ctx)
						role, id := v.seenIn(m, req)
						done := api.MemberChanged{OK: true, Op: operation, Verb: v.name, Name: name, ID: id, Role: role, Term: m.Term, Checks: []api.Check{}}
						return done, source, err == nil && role != ""
					},
					Document: func(done api.MemberChanged, source client.Source, s *api.Status) output.Document {
						return memberChangeDocument(done, holdShards, source, s)
					},
					Exit: func(done api.MemberChanged) error {
						if v.name == "remove" && done.OK && !o.DryRun {
							recordRemoval(cmd.Context(), f, done)
							warnOfStrandedStores(cmd.Context(), f, done.Name)
						}
						return kit.RefusedUnless(done.OK)
					},
				}
				if v.impact == ctl.ImpactDestroy {
					plan.Target = name
				}
				return plan
			})
		},
	}
	o.Flags(cmd)
	cmd.Flags().StringArrayVar(&override, "override", nil, "continue even if this `check` fails (repeatable)")
	kit.FlagWords(cmd, "override", v.checks...)
	if v.impact == ctl.ImpactDestroy {
		f.OfferMembers().Complete(cmd, "confirm")
	}
	if v.byID {
		cmd.Flags().StringVar(&id, "id", "", "remove only the member with this `id`, if two share the name")
		kit.FlagWords(cmd, "id")
	}
	if v.shards {
		cmd.Flags().BoolVar(&holdShards, "hold-shards", false, usageHoldShards)
	}
	return ctl.Offer(cmd, v.action)
}

// seenIn returns the member's role and id if the roster m already reflects req, and empty strings otherwise.
func (v memberVerb) seenIn(m api.Members, req api.MemberRequest) (role, id string) {
	name := req.Name
	i := slices.IndexFunc(m.Members, func(m api.Member) bool { return m.Name == name && (req.ID == "" || m.ID == req.ID) })
	switch {
	case m.Leader == nil:
	case v.name == "promote" && i >= 0 && m.Members[i].Role == api.RoleVoter:
		return api.RoleVoter, m.Members[i].ID
	case v.name == "demote" && i >= 0 && m.Members[i].Role == api.RoleNonVoter && m.Members[i].HoldShards == req.HoldShards:
		return api.RoleNonVoter, m.Members[i].ID
	case v.name == "remove" && i < 0:
		for _, t := range m.Tombstones {
			if t.Name == name && (req.ID == "" || t.ID == req.ID) {
				role, id = api.RoleRemoved, t.ID
			}
		}
	}
	return role, id
}

// removedText lists the removed members with their ids and roles.
func removedText(removed []api.RemovedMember) string {
	var names []string
	for _, m := range removed {
		names = append(names, "member "+m.ID+" ("+doctor.RoleName(m.Role)+")")
	}
	return strings.Join(names, " and ")
}

// noSpareVoter is the suffix of votersAfter's result when the cluster could not tolerate any voter failure.
const noSpareVoter = "any failure stops writes"

// votersAfter returns a clause that gives the voter count and fault tolerance after a promotion or demotion.
// It returns "" if the count does not change or s is nil.
func votersAfter(s *api.Status, verb, name string) string {
	has := func(role string) bool {
		return s != nil && slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == name && r.Role == role })
	}
	var voters int
	switch {
	case verb == "promote" && has(api.RoleNonVoter):
		voters = s.Quorum.Voters + 1
	case verb == "demote" && has(api.RoleVoter):
		voters = s.Quorum.Voters - 1
	default:
		return ""
	}
	if voters <= 2 {
		return fmt.Sprintf(": with %s, %s", words.Plural(voters, "voter"), noSpareVoter)
	}
	return fmt.Sprintf(": of %d voters, %d can fail", voters, (voters-1)/2)
}

// copiesAfter returns a warning if a demotion or removal would leave too few members to maintain the
// replication factor. It returns "" otherwise, or if s is nil.
func copiesAfter(s *api.Status, verb, name string, holdShards bool) string {
	if s == nil || verb != "demote" && verb != "remove" || holdShards {
		return ""
	}
	holders, members, copies := map[string]bool{}, map[string]bool{}, 0
	var counts []int
	for _, r := range s.Regions {
		members[r.Name] = true
		if r.Role == api.RoleVoter {
			holders[r.Name] = true
		}
	}
	for _, shard := range s.Shards {
		// A removed member stays in the placement until its replicas have been rebuilt.
		placed := slices.DeleteFunc(slices.Clone(shard.Copies), func(c api.ShardCopy) bool { return !members[c.Member] })
		counts = append(counts, len(placed))
		for _, c := range placed {
			holders[c.Member] = true
		}
	}
	if len(counts) > 0 {
		copies = slices.Min(counts) // A shard has an extra replica while one is being moved.
	}
	if delete(holders, name); len(holders) >= copies {
		return ""
	}
	warning := fmt.Sprintf("each shard's replica count drops from %d to %d, because no other member can take over from %s", copies, len(holders), name)
	if verb == "demote" {
		warning += "; --hold-shards keeps them"
	}
	return warning
}

// shardsToMove returns a warning if a member that gives up its shard replicas still holds some in s, which may be nil.
func shardsToMove(s *api.Status, name string) []string {
	if s == nil {
		return nil
	}

	held := 0
	for _, shard := range s.Shards {
		if slices.ContainsFunc(shard.Copies, func(c api.ShardCopy) bool { return c.Member == name }) {
			held++
		}
	}
	if held == 0 {
		return nil
	}
	return []string{fmt.Sprintf("warning: %s holds %s, which move in the background; keep it running until tidalctl shards no longer lists it",
		name, words.Plural(held, "shard replica"))}
}

// memberChangeAnswer is the output of a membership change: the response, and the member that sent it.
type memberChangeAnswer struct {
	api.MemberChanged
	kit.Observed
}

func memberChangeDocument(c api.MemberChanged, holdShards bool, source client.Source, s *api.Status) output.Document {
	role := doctor.RoleName(c.Role)
	if c.Verb == "demote" { // Mention shards, since nothing else changes if it is already a non-voter.
		role = nonVoterWith(holdShards)
	}
	does := map[string]string{"promote": "be a voter", "demote": "be " + role, "remove": "leave the cluster permanently", "replace": "be replaced by a member with the same name and an empty data directory"}
	lost := copiesAfter(s, c.Verb, c.Name, holdShards)
	if c.DryRun && lost != "" {
		c.Checks = append(slices.Clip(c.Checks), api.Check{Code: "shard_copies", OK: true, Warning: true, Detail: lost})
	}
	after := votersAfter(s, c.Verb, c.Name)
	subject := c.Name
	hasNamesake := s != nil && slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == c.Name && r.ID != c.ID })
	if hasNamesake && len(c.Removed) < 2 && c.Verb == "remove" {
		subject = "member " + c.ID + " named " + c.Name
	}
	if c.Role == api.RoleRemoved {
		does["remove"] = "stay removed"
	}
	c.Checks = kit.WithEffect(c.Checks, c.DryRun && c.OK, "%s would %s%s", subject, does[c.Verb], after)
	if c.DryRun && c.OK && strings.HasSuffix(after, noSpareVoter) {
		c.Checks[len(c.Checks)-1].Warning = true
	}
	return output.Document{Kind: "member-change", Value: memberChangeAnswer{c, kit.SeenBy(source, s)}, Names: []string{c.Name}, View: func(bool) output.View {
		v := kit.Head(s)
		switch {
		case c.DryRun:
			v.Notes = append(v.Notes, kit.DryRunNotes("change", c.OK, c.Forecast, c.Checks)...)
		case c.Verb == "replace":
			v.Notes = append(v.Notes,
				fmt.Sprintf("now start tidald for %s with an empty data directory: it has ten minutes to replace member %s", c.Name, words.Or(c.ID)),
				"to wait until it has done so: tidalctl wait --for=healthy --timeout 10m")
		case c.Index == 0:
			v.Notes = append(v.Notes, fmt.Sprintf("%s is already %s; nothing changed", subject, role))
		default:
			note := fmt.Sprintf("%s, member %s, is %s as of index %s", c.Name, words.Or(c.ID), role, words.Count(c.Index))
			if len(c.Removed) > 1 {
				note = fmt.Sprintf("%s, %s, are %s as of index %s", c.Name, removedText(c.Removed), role, words.Count(c.Index))
			}
			if !c.Settled {
				note += "; a majority of the voters has not applied it yet"
			}
			v.Notes = append(v.Notes, note)
		}
		for _, check := range c.Checks {
			// A narrow terminal cuts the table, and this text ends with the command that rescues the data.
			if check.Code == api.CheckLastCopy && (check.Warning || !check.OK && c.OK) {
				v.Notes = append(v.Notes, "warning: "+check.Detail)
			}
		}
		if lost != "" {
			v.Notes = append(v.Notes, "warning: "+lost)
		}
		if c.Verb == "demote" && c.OK && !holdShards {
			v.Notes = append(v.Notes, shardsToMove(s, c.Name)...)
		}
		if advice := clusterIDAdvice(s, c.Verb, c.Name); advice != "" {
			v.Notes = append(v.Notes, "warning: "+advice)
		}
		v.Sections = kit.ChecksTable(c.Checks)
		return v
	}}
}
