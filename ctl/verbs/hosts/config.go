package hosts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const restartHelp = `

Once all hosts have the new file, each member checks that it could start with it. If any check
fails, the previous file is restored on all hosts. Otherwise, the members whose settings changed
restart as in "tidalctl rolling restart": one at a time, and only while the cluster is healthy.`

// Restart restarts the given members one at a time.
// If members is empty, it only finishes an earlier restart by returning leadership to the original leader.
type Restart func(ctx context.Context, f *kit.Factory, c *client.Client, hosts *ssh.Runner, members []string) error

type configOptions struct {
	f       *kit.Factory
	restart Restart

	NoRestart bool
	Yes       bool

	settings []job.Setting
	// undo reverts the change. It is nil if this run did not make it.
	undo func()
	// before holds the members' reports from before the change.
	before restarts
}

// NewConfigCmds makes "tidalctl config set" and "tidalctl config unset".
func NewConfigCmds(f *kit.Factory, restart Restart) []*cobra.Command {
	set := &cobra.Command{
		Use:   "set SETTING=VALUE...",
		Short: "Change settings on all hosts, with a rolling restart",
		Long: `Change settings in tidal.yaml on all hosts. SETTING is a key listed by "tidalctl config show", and
VALUE is YAML, as you would write it in the file.` + restartHelp + jobHelp,
		Example: "  tidalctl config set drills.enabled=true\n  tidalctl config set 'http.cors_origins=[https://shop.example.com]' auth.rates.shop=100",
	}
	unset := &cobra.Command{
		Use:     "unset SETTING...",
		Short:   "Reset settings on all hosts, with a rolling restart",
		Long:    "Remove settings from tidal.yaml on all hosts, so that they revert to their defaults." + restartHelp + jobHelp,
		Example: "  tidalctl config unset drills.enabled",
	}
	return []*cobra.Command{newConfigCmd(f, restart, set, parseAssignment), newConfigCmd(f, restart, unset, parseKey)}
}

func newConfigCmd(f *kit.Factory, restart Restart, cmd *cobra.Command, parse func(string) (job.Setting, error)) *cobra.Command {
	o := &configOptions{f: f, restart: restart}
	cmd.Args = cobra.MinimumNArgs(1)
	cmd.ValidArgsFunction = func(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		offered, directive := kit.Fixed(job.SettingKeys()...).Suggest(cmd, "")
		return offered, directive | cobra.ShellCompDirectiveNoSpace
	}
	cmd.Flags().BoolVar(&o.NoRestart, "no-restart", false, "only install the file; it takes effect at each member's next restart")
	cmd.Flags().BoolVar(&o.Yes, "yes", false, "do not ask for confirmation")

	return newTaskCmd(f, cmd, func(args []string) (*task, error) {
		for _, arg := range args {
			s, err := parse(arg)
			if err != nil {
				return nil, err
			}
			o.settings = append(o.settings, s)
		}

		t := &task{
			f: f, notDone: "no setting was changed", unfinished: "not all members are using the new settings",
			again: append([]string{"config", cmd.Name()}, args...), change: o.change,
		}
		if o.NoRestart {
			t.again = append(t.again, "--no-restart")
		}
		t.deliver = func(ctx context.Context, j *job.Job, a *answer) error { return o.deliver(ctx, t, j, a) }
		return t, nil
	})
}

func parseAssignment(arg string) (job.Setting, error) {
	key, value, _ := strings.Cut(arg, "=")
	if strings.TrimSpace(value) == "" {
		return job.Setting{}, kit.BadArgument(fmt.Sprintf("%q has no value; expected SETTING=VALUE, such as drills.enabled=true", arg), "tidalctl config unset SETTING  # restores its default")
	}
	return job.Setting{Key: key, Value: value}, checkKey(key)
}

func parseKey(arg string) (job.Setting, error) {
	if strings.Contains(arg, "=") {
		return job.Setting{}, kit.BadArgument(fmt.Sprintf("%q has a value; expected only a setting, such as drills.enabled", arg))
	}
	return job.Setting{Key: arg}, checkKey(arg)
}

func checkKey(key string) error {
	if job.IsSetting(key) {
		return nil
	}
	return &cmderr.NotFoundError{Kind: "setting", Name: key, Nearest: api.Nearest(key, job.SettingKeys()), Try: []string{"tidalctl config show"}}
}

func (o *configOptions) change(ctx context.Context, j *job.Job) (_ string, err error) {
	credentials, _ := o.f.Selection().Credentials() // The job has connected with them.
	o.undo, err = j.Configure(o.settings, credentials.TLS != nil && len(credentials.TLS.Certificates) > 0)
	if refused, ok := errors.AsType[*job.SettingError](err); ok {
		return "", kit.BadArgument(refused.Error())
	}
	if err != nil {
		return "", err
	}

	o.before, _ = readRestarts(ctx, o.f, j) // The job goes on without the members, and then reports them.
	behind := slices.ContainsFunc(j.States(), func(state job.Outcome) bool { return state.State == job.Behind })
	if !behind && (o.NoRestart || len(o.before.members) == 0) {
		return "the hosts already have these settings", nil
	}

	lines := o.describe()
	effect := "the hosts would get the settings, and the affected members would restart one at a time"
	if o.NoRestart {
		effect = "the hosts would get the settings, and no member would restart"
	} else if len(j.Roster) > 0 && len(j.Roster) < 3 {
		effect += "; with fewer than three members, writes stop during a restart"
	}
	if j.DryRun {
		return strings.Join(append(lines, effect), "; "), nil
	}
	return effect, o.f.Confirm(ctx, o.Yes, "Change the settings?", ctl.Lines(append(lines, effect)...))
}

// describe returns each setting's current value, and any other changes that a restart would apply.
func (o *configOptions) describe() (lines []string) {
	for _, s := range drift.Settings(o.before.running) {
		if o.concerns(s.Key) {
			lines = append(lines, "currently, "+s.String())
		}
	}
	for _, c := range o.before.changes {
		if !o.concerns(c.Key) && !o.NoRestart {
			lines = append(lines, fmt.Sprintf("restarting %s also changes %s from %s to %s", c.Member, c.Key, drift.Shown(c.From), drift.Shown(c.To)))
		}
	}
	return lines
}

func (o *configOptions) concerns(key string) bool {
	return slices.ContainsFunc(o.settings, func(s job.Setting) bool { return s.Concerns(key) })
}

func (o *configOptions) deliver(ctx context.Context, t *task, j *job.Job, a *answer) error {
	if err := t.install(ctx, j, a); err != nil {
		return err
	}

	// Check even if a host was missed: a file that keeps a member from starting must not be left on the hosts
	// until the next reboot.
	after, err := readRestarts(ctx, o.f, j)
	if problems := after.problemsBeyond(o.before); o.undo != nil && len(problems) > 0 {
		return o.takeBack(ctx, t, j, a, problems)
	}
	if problems := after.problemsBeyond(restarts{}); len(problems) > 0 {
		return &ctl.ActionError{
			What: t.unfinished, Err: errors.New(strings.Join(problems, "; ")), Effect: api.EffectApplied,
			State: "the hosts have the settings, and no member was restarted", Try: []string{"tidalctl config set SETTING=VALUE  # if a setting is the cause", "tidalctl doctor"},
		}
	}

	a.RestartPending = after.members
	if len(a.left()) > 0 {
		o.f.Note("no member restarts until all hosts have the settings, and all members respond")
		return nil
	}
	if err != nil {
		return err
	}

	for _, warning := range j.Overridden(o.settings, after.next) {
		o.f.Note("warning: " + warning)
	}
	a.headline = "the hosts have the settings"
	if o.NoRestart {
		return nil
	}
	return o.restartPending(ctx, j, a)
}

// restartPending restarts the members in a.RestartPending. Any that it does not get to remain in that list.
// The restart runs even if the list is empty, because an earlier one may have stopped before it returned leadership.
func (o *configOptions) restartPending(ctx context.Context, j *job.Job, a *answer) error {
	c, err := o.f.Hosts().ConnectTo(j.Dir)
	if err != nil {
		return err
	}
	err = o.restart(ctx, o.f, c, j.Runner, a.RestartPending)
	if len(a.RestartPending) == 0 {
		return err
	}
	if err == nil {
		a.headline = "the members are using the new settings"
		a.Restarted = a.RestartPending
		a.RestartPending = nil
		return nil
	}

	// Query the members to see how far the restart got. One that does not report counts as pending.
	rest, _ := readRestarts(ctx, o.f, j)
	isDone := func(member string) bool { return rest.next[member] != nil && !slices.Contains(rest.members, member) }
	for _, member := range a.RestartPending {
		if isDone(member) {
			a.Restarted = append(a.Restarted, member)
		}
	}
	a.RestartPending = slices.DeleteFunc(a.RestartPending, isDone)
	if len(a.RestartPending) > 0 {
		o.f.Note("left to restart: " + strings.Join(a.RestartPending, ", "))
	}
	return err
}

// takeBack restores the previous settings on the hosts.
func (o *configOptions) takeBack(ctx context.Context, t *task, j *job.Job, a *answer, problems []string) error {
	o.undo()
	refused := &ctl.ActionError{
		What: t.notDone, Err: &cmderr.RefusedError{Code: job.CodeNotRolling, Detail: strings.Join(problems, "; ")}, Effect: api.EffectNone,
		State: "nothing changed: the previous settings were restored on the hosts",
	}

	received := slices.DeleteFunc(slices.Clone(a.Members), func(state job.Outcome) bool { return !state.Changed })
	err := t.install(ctx, j, a)
	stuck := slices.ContainsFunc(a.Members, func(state job.Outcome) bool {
		return !state.Changed && slices.Contains(namesOf(received), state.Member)
	})
	if err != nil || stuck {
		refused.Effect = api.EffectApplied
		refused.Exit = exitcode.Partial
		refused.State = "partially applied: a host still has settings that would keep its member from starting"
		refused.Try = []string{"tidalctl hosts sync  # restores its previous settings"}
		return refused
	}

	a.Members = nil
	return refused
}
