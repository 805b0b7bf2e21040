package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

const (
	// scaleTimeout is the default timeout for "members scale".
	scaleTimeout = 10 * time.Minute
	// scalePause is the pause before the status is read again.
	scalePause = 200 * time.Millisecond
	// scalePatience is long enough to ride out a restart of the DNS servers or of a member.
	scalePatience = 20 * time.Second
	// maxSetSize bounds --voters and --non-voters, far above the size of any cluster.
	maxSetSize = 1000
)

// scaleOptions are the flags of "members scale".
type scaleOptions struct {
	f                 *kit.Factory
	voters, nonVoters int
	prepare, dryRun   bool
	sameVersion       bool
	confirmed         string
	ifResolves        string
	override          []string
}

func newMembersScaleCmd(f *kit.Factory) *cobra.Command {
	f.Prints("member-scale", "The steps taken to scale a StatefulSet's members: members scale.", scaleAnswer{})
	o := &scaleOptions{f: f}
	cmd := &cobra.Command{
		Use:   "scale NAME --voters COUNT",
		Short: "Scale the membership to match a Kubernetes StatefulSet",
		Long: `Scale the membership to match a StatefulSet's replica count without failing any requests.
Voters are named NAME-0, NAME-1 and so on, and non-voters NAME-non-voter-0 and so on. Other
members are left alone. The Helm chart runs this command in its hooks.

Before you change the replica count or start a rollout, run it with --prepare. It waits until
the cluster is healthy, and refuses if a member would not come back after a restart. It then
demotes the surplus voters, and waits for their shards to move. Those members still serve
clients, but are now safe to stop. --override=healthy skips both checks, and also succeeds if
no member responds for 20 seconds, so that a rollback can bring them back.

Afterwards, run it without --prepare. It removes each surplus member once it has stopped,
promotes any demoted members that are staying, and waits until all new members have joined
and the cluster is healthy. Both forms remove unreachable surplus members, and both are safe
to run again.

--same-version says that the pods are to run the same version as this tidalctl. With --prepare,
the command then refuses if that version cannot read the cluster's data. Without it, the command
waits until every member runs that version, and finalizes a held upgrade as its last step.

Exit 0: done. 6: a check failed, or a change was refused for good. 124: the command timed out.
Refusals that may pass, such as for a lagging voter, are retried until then.`,
		Example: `  tidalctl members scale tidal --voters 3 --dry-run
  tidalctl members scale tidal --voters 3 --prepare --confirm=tidal
  tidalctl members scale tidal --voters 3 --non-voters 2 --confirm=tidal`,
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			goal, err := o.goal(args[0], cmd.Flags().Changed("non-voters"))
			if err != nil {
				return err
			}
			return o.run(cmd.Context(), args[0], goal)
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&o.voters, "voters", 0, "the desired voter `count`")
	flags.IntVar(&o.nonVoters, "non-voters", 0, "the desired non-voter `count` (default: leave non-voters alone)")
	flags.BoolVar(&o.prepare, "prepare", false, "only prepare the cluster for a new replica count")
	flags.BoolVar(&o.sameVersion, "same-version", false, "check or finalize an upgrade of the pods to this tidalctl's version")
	flags.StringVar(&o.ifResolves, "if-resolves", "", "do nothing if this `host` name does not exist, as before the first installation")
	flags.StringVar(&o.confirmed, "confirm", "", "confirm with the StatefulSet's `name` instead of typing it")
	flags.BoolVar(&o.dryRun, "dry-run", false, "show the steps and change nothing")
	kit.OverrideFlag(cmd, &o.override, "healthy")
	return cmd
}

// goal validates the flags and returns the desired state.
func (o *scaleOptions) goal(name string, withNonVoters bool) (scaleGoal, error) {
	const try = "tidalctl members scale tidal --voters 3 --dry-run"
	g := scaleGoal{sets: []memberSet{{name, o.voters, true}}, prepare: o.prepare, anyHealth: len(o.override) > 0, sameVersion: o.sameVersion}
	if o.voters < 1 || o.voters > maxSetSize {
		return g, kit.BadArgument(fmt.Sprintf("--voters is %d; expected 1 to %d", o.voters, maxSetSize), try)
	}
	if o.nonVoters < 0 || o.nonVoters > maxSetSize {
		return g, kit.BadArgument(fmt.Sprintf("--non-voters is %d; expected 0 to %d", o.nonVoters, maxSetSize), try)
	}
	if withNonVoters {
		g.sets = append(g.sets, memberSet{name + "-non-voter", o.nonVoters, false})
	}
	return g, nil
}

func (o *scaleOptions) run(ctx context.Context, name string, goal scaleGoal) error {
	answer := scaleAnswer{Name: name, DryRun: o.dryRun, Prepare: o.prepare, Steps: []scaleStep{}}
	// Resolve the name before creating the client, because its key and certificates may not exist before the
	// first installation either.
	if o.ifResolves != "" {
		err := resolve(ctx, lookupService, o.ifResolves, o.patience())
		if ctx.Err() != nil {
			return ctl.Failed(o.notDone(), context.Cause(ctx))
		}

		// A DNS failure says nothing about the members, so the command goes on, and needs them to respond.
		if isNoSuchHost(err) {
			answer.Skipped = o.ifResolves + " does not exist, so no member is running"
			return o.f.Printer().Print(scaleDocument(answer, nil))
		}
	}
	c, err := o.f.Client(client.ReadTimeout)
	if err != nil {
		return ctl.Failed(o.notDone(), err)
	}
	if o.dryRun {
		kit.WouldAsk(ctx, name)
		s, err := goal.read(ctx, c)
		if err != nil {
			return ctl.Failed(o.notDone(), err)
		}
		if goal.checksRestarts() {
			if err := o.checkRestarts(ctx, c, s); err != nil {
				return ctl.Failed(o.notDone(), err)
			}
		}

		answer.Steps = append(answer.Steps, goal.steps(s)...)
		for _, step := range answer.Steps {
			o.warnOfQueue(step)
		}
		answer.Checks = []api.Check{kit.Effect("%s would be taken", words.Plural(len(answer.Steps), "step"))}
		return o.f.Printer().Print(scaleDocument(answer, &s.Status))
	}
	err = o.f.ConfirmName(ctx, o.confirmed, name, func(ctx context.Context) (lines []string) {
		if s, err := goal.read(ctx, c); err == nil {
			lines = append(lines, kit.HealthLine(s.Status))
			for _, step := range goal.steps(s) {
				lines = append(lines, step.Action+": "+step.Detail)
			}
		}
		return append(lines, "Surplus members are removed once they have stopped. This cannot be undone.")
	})
	if err != nil {
		return ctl.Failed(o.notDone(), err)
	}
	s, err := o.reach(ctx, c, goal, &answer)
	if err != nil {
		return err
	}
	return o.f.Printer().Print(scaleDocument(answer, s))
}

// warnOfQueue warns if step removes a member. That member has stopped, so nobody can check its outbox.
func (o *scaleOptions) warnOfQueue(step scaleStep) {
	if step.Action == "remove" {
		o.f.Caution(api.CheckLastCopy, "if "+step.Member+" was cut off when it stopped, its volume may have the only copy of queued ack=local writes; "+
			"to rescue them, start it with that volume, and it hands them over automatically")
	}
}

// patience returns how long to keep trying before concluding that no member is running.
func (o *scaleOptions) patience() time.Duration {
	return min(scalePatience, o.f.Timeout(scaleTimeout)/2)
}

// resolve returns an error if host does not resolve. It retries every error except "no such host" for up to patience.
func resolve(ctx context.Context, lookup func(context.Context, string) ([]string, error), host string, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	end := waits.Begin(ctx, "the address of "+host)
	defer end()

	for {
		_, err := lookup(ctx, host)
		isFinal := err == nil || isNoSuchHost(err)
		if isFinal || client.Sleep(ctx, scalePause) != nil {
			return err
		}
	}
}

// read returns the cluster's current state, and checks that g applies to that cluster.
func (g scaleGoal) read(ctx context.Context, c *client.Client) (scaleState, error) {
	s, _, err := c.Status(ctx)
	if err != nil {
		return scaleState{}, err
	}
	roster, _, err := c.Members(ctx)
	if err != nil {
		return scaleState{}, err
	}
	state := scaleState{Status: s, holders: map[string]bool{}}
	for _, m := range roster.Members {
		state.holders[m.Name] = m.HoldShards
	}
	if err := g.fits(s); err != nil || !g.sameVersion {
		return state, err
	}

	state.upgrade, err = readCapabilities(ctx, c)
	if err != nil || !g.prepare {
		return state, err
	}
	return state, g.checkVersion(state)
}

// fits returns an error if no member belongs to g's voter set, which indicates a wrong name or the wrong
// cluster.
func (g scaleGoal) fits(s api.Status) error {
	voters := g.sets[0]
	if len(s.Regions) == 0 || slices.ContainsFunc(s.Regions, func(r api.Region) bool { return voters.ordinal(r.Name) >= 0 }) {
		return nil
	}
	return kit.BadArgument(fmt.Sprintf("no member has a name like %q", voters.name+"-0"), "tidalctl members list")
}

// reach is a reconciliation loop. It takes one step at a time until the cluster matches goal, records the
// changes in answer, and returns the final status. Each step is planned from a fresh status, so lost
// responses need no special handling. The status is nil if no member responded and goal allows that.
func (o *scaleOptions) reach(ctx context.Context, c *client.Client, goal scaleGoal, answer *scaleAnswer) (*api.Status, error) {
	within := o.f.Timeout(scaleTimeout)
	deadline, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	progress := o.f.Progress("scaling " + answer.Name)
	defer progress.End()
	seen, began, awaitsNewMember := runbooks.NoResponse, false, false
	// A rollback may be what brings the members back.
	maySkip, skipAt := goal.prepare && goal.anyHealth, time.Now().Add(o.patience())
	needsRestartCheck := goal.checksRestarts()
	for deadline.Err() == nil {
		s, err := goal.read(deadline, c)
		if err == nil && needsRestartCheck && isSettled(goal.steps(s)) {
			err = o.checkRestarts(deadline, c, s)
			needsRestartCheck = err != nil
		}
		if err == nil {
			maySkip = false
			steps := goal.steps(s)
			if len(steps) == 0 {
				return &s.Status, nil
			}
			seen = progressOf(steps)
			awaitsNewMember = slices.ContainsFunc(steps, func(step scaleStep) bool { return step == awaitJoin(step.Member) })
			progress.Show(seen)
			if step := steps[0]; step.Action != scaleWait {
				var changed bool
				changed, err = step.take(deadline, c)
				_, refused := errors.AsType[*client.ProblemError](err)
				began = began || !refused
				if err == nil && changed {
					answer.Steps = append(answer.Steps, step)
					o.warnOfQueue(step)
				}

				// A failure after this point would make Helm roll back to a version that can no longer run.
				if err == nil && step.Action == scaleFinalize {
					return &s.Status, nil
				}
			}
		}
		if err != nil && deadline.Err() == nil {
			if !mayPass(err) {
				return nil, o.failed(began, err)
			}
			if maySkip && time.Now().After(skipAt) {
				answer.Skipped = "no member responds, so none can be prepared"
				return nil, nil
			}
			seen = err.Error()
			progress.Show(seen)
		}
		_ = client.Sleep(deadline, scalePause) // The loop ends with the deadline.
	}
	if ctx.Err() != nil {
		return nil, o.failed(began, context.Cause(ctx))
	}
	if awaitsNewMember { // Waiting for a join is normal when scaling up, so give this hint only on timeout.
		seen += "; if it was removed earlier, it needs an empty volume"
	}
	return nil, o.failed(began, &ctl.TimeoutError{After: within, Last: seen, Try: []string{"tidalctl status"}})
}

// take carries out a step that is not a wait, and reports whether it has changed anything.
func (step scaleStep) take(ctx context.Context, c *client.Client) (changed bool, err error) {
	if step.Action == scaleFinalize {
		_, _, err = c.FinalizeUpgrade(ctx)
		return err == nil, err
	}

	done, _, err := c.ChangeMember(ctx, step.Action, api.MemberRequest{Name: step.Member, OperationID: client.NewOperationID()})
	return done.Index != 0, err
}

// checkRestarts returns a refusal if a rollout would break a member or the cluster, by the gates of "rolling restart".
func (o *scaleOptions) checkRestarts(ctx context.Context, c *client.Client, s scaleState) error {
	in := doctor.Input{Status: s.Status, Setups: o.f.ReadSetups(ctx, c, s.Status)}
	if err := ctx.Err(); err != nil {
		return err // Members that had no time to report would only count as warnings.
	}

	_, err := kit.RestartChecks(in, nil)
	return err
}

// progressOf describes the first step. If that step is waiting for the cluster to become healthy, it also
// lists the members being waited for, since they may be the cause.
func progressOf(steps []scaleStep) string {
	text := steps[0].Detail
	for _, step := range steps[1:] {
		if steps[0].Member == "" && step.Action == scaleWait {
			text += "; " + step.Detail
		}
	}
	return text
}

// mayPass reports whether err is transient, so that a retry may succeed.
func mayPass(err error) bool {
	if refused, ok := errors.AsType[*cmderr.RefusedError](err); ok {
		// After a pod has restarted, name servers return its old address for a while.
		return refused.Code == "connections_fail"
	}
	return client.Retryable(err) || client.Transient(err) || errors.Is(err, context.DeadlineExceeded)
}

// notDone is the headline of an error. With --prepare, the command also guards rollouts that scale nothing.
func (o *scaleOptions) notDone() string {
	if o.prepare {
		return "the cluster is not ready for the change"
	}
	return "the members were not scaled"
}

// failed wraps err for a run that did not reach its goal. began is true if the run may have changed the
// membership.
func (o *scaleOptions) failed(began bool, err error) error {
	if began {
		return ctl.Doubtful("the members were only partly scaled; run the same command to resume", err, "tidalctl members list")
	}
	return ctl.Failed(o.notDone(), err)
}

// scaleAnswer is the output of "members scale".
type scaleAnswer struct {
	Name    string `json:"name"`
	DryRun  bool   `json:"dry_run"`
	Prepare bool   `json:"prepare"`
	// Skipped is the reason why the command did nothing, if it was skipped.
	Skipped string `json:"skipped,omitempty"`
	// Steps lists the changes made or, in a dry run, the planned steps.
	Steps []scaleStep `json:"steps"`
	// Checks holds a dry run's effect, for consistency with other commands.
	Checks []api.Check `json:"checks,omitempty"`
	kit.ClusterHealth
}

func scaleDocument(a scaleAnswer, s *api.Status) output.Document {
	a.ClusterHealth = kit.HealthOf(s)
	var names, notes []string
	for _, step := range a.Steps {
		if step.Action != scaleWait && step.Member != "" {
			names = append(names, step.Member)
		}
		if a.DryRun {
			notes = append(notes, "would "+step.Action+": "+step.Detail)
		} else {
			notes = append(notes, step.Action+"d "+cmp.Or(step.Member, "the upgrade"))
		}
	}
	switch {
	case a.Skipped != "":
		notes = append(notes, a.Skipped+"; nothing changed")
	case a.DryRun:
		notes = append(notes, "dry run: nothing changed")
	case a.Prepare:
		notes = append(notes, "the replica count of "+a.Name+" can be changed now")
	default:
		notes = append(notes, "the members match the replica count of "+a.Name)
	}
	return output.Document{Kind: "member-scale", Value: a, Names: names, View: func(bool) output.View {
		v := kit.Head(s)
		v.Notes = notes
		return v
	}}
}
