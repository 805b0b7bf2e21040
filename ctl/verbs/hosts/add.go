package hosts

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

type addOptions struct {
	f    *kit.Factory
	join kit.Join

	kit.JoinRequest
	Way   ssh.Way
	Certs string
	Yes   bool
}

// addAnswer is the output of "members add".
type addAnswer struct {
	kit.Joined
	Endpoint string `json:"endpoint"`
	// Hosts shows which hosts have the current keys and member list.
	Hosts []job.Outcome `json:"hosts"`
}

// NewMembersAddCmd makes "tidalctl members add".
func NewMembersAddCmd(f *kit.Factory, join kit.Join) *cobra.Command {
	f.Prints("member-added", "A member that was started and has joined: members add.", addAnswer{})
	o := &addOptions{f: f, join: join}
	cmd := &cobra.Command{
		Use:   "add HOST",
		Short: "Start a member on a new host and join it to the cluster",
		Long: `Install the cluster's keys and settings on HOST, start its member, and show the progress until
it has joined. HOST has the form [MEMBER=]HOST[:PORT[:PEERPORT]], as in "tidalctl init", and
needs the Tidal package. The command connects to it as it does to the other hosts, unless you
pass --via. In a cluster that was set up without init, use "tidalctl join" instead.

After an error or an interruption, rerun the command to continue. Once the join has begun, Ctrl-C
does not stop it. There is no time limit unless you pass --timeout.

Exit 0: the member has joined, and has the current keys. 3: it was started, but the join was refused
or its keys could not be updated. 6: refused; nothing changed. 7: the host or the cluster is
unreachable. 124: the join made no progress for --stall-timeout.`,
		Example: `  tidalctl members add db4.example
  tidalctl members add eu-west=10.0.3.1 --non-voter --dry-run`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.Names(o.offer).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.run(cmd.Context(), args[0]); err != nil {
				return ctl.Failed(notAdded, explained(err))
			}
			return nil
		},
	}

	flags := cmd.Flags()
	flags.BoolVar(&o.NonVoter, "non-voter", false, "add a read replica, which serves reads and never votes")
	flags.BoolVar(&o.HoldShards, "hold-shards", false, "let the non-voter hold shard replicas, as a voter does")
	flags.BoolVar(&o.Rejoin, "rejoin", false, "add the member even if one with this name was removed")
	flags.DurationVar(&o.Stall, "stall-timeout", kit.StallTimeout, "stop after this `duration` without progress")
	flags.StringVar(&o.Certs, "certs", "", "a `directory` with NAME.pem and NAME.key, if certificates are issued externally")
	flags.StringVar(&o.Way.Via, "via", "", "`command` prefix that runs its arguments as root on this host, saved for later commands")
	flags.BoolVar(&o.Yes, "yes", false, kit.UsageYes)
	kit.FlagFiles(cmd, "certs")
	return f.WithPreview(cmd, o.preview)
}

// offer completes the removed members with --rejoin, and otherwise the members added after init, whose join
// may have to be resumed.
func (o *addOptions) offer(ctx context.Context) []kit.Offer {
	d, err := o.f.Dirs().Open("")
	if err != nil {
		return nil
	}
	if o.Rejoin {
		return kit.Fixed(d.Removals().Names()...)(ctx)
	}
	return kit.Fixed(d.Shared().Later...)(ctx)
}

func (o *addOptions) preview(ctx context.Context, args []string) ([]api.Check, error) {
	d, hosts, err := o.prepare(args[0])
	if err != nil {
		return nil, err
	}
	j, err := o.plan(ctx, d, o.f.Hosts().JobOptions(hosts, true))
	if err != nil {
		return nil, explained(err)
	}

	checks := []api.Check{kit.Passed("host", "%s is reachable, and has no other member or its data", o.Member.Host())}
	if silence := j.Roster.Silence(); silence != "" {
		checks = append(checks, api.Check{Code: "members", OK: true, Warning: true, Detail: silence})
	}
	return append(checks, kit.Effect("%s", o.effect(j))), nil
}

func (o *addOptions) run(ctx context.Context, host string) error {
	if err := o.f.MayChange(); err != nil {
		return err
	}
	d, hosts, err := o.prepare(host)
	if err != nil {
		return err
	}
	if err := o.start(ctx, d, hosts); err != nil {
		return err
	}

	// A join can take hours, so the directory is unlocked meanwhile: a revocation must not wait for it.
	joined, err := o.join(ctx, o.f, o.JoinRequest)
	if err != nil {
		state := "its service is running"
		isRefused := ctl.Explain(err, ctl.ImpactChange).Exit == exitcode.Refused
		if isRefused && o.withdraw(ctx, hosts) {
			state = "its host has the cluster's files, and its service was stopped again"
		}
		return o.unfinished(o.Member.Name+" has not joined", state, err)
	}

	outcomes, err := o.updateHosts(ctx, d, hosts)
	if err != nil {
		return o.unfinished(o.Member.Name+" may lack the current keys", "it has joined", err)
	}
	return o.f.Finish(addAnswer{Joined: joined, Endpoint: o.Member.URL(), Hosts: outcomes}.document())
}

// start starts the member with the cluster's current files. It never publishes the new member list: the
// directory lists the member only once the roster does, so a restore cannot wait for an abandoned attempt.
func (o *addOptions) start(ctx context.Context, d *setup.Dir, hosts *ssh.Runner) error {
	lock, err := o.task().lock(ctx, d)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // The file has no content.

	j, err := o.plan(ctx, d, o.f.Hosts().JobOptions(hosts, false))
	if err != nil {
		return err
	}
	if err := o.f.Confirm(ctx, o.Yes, "Add "+o.Member.Name+"?", ctl.Lines(o.effect(j))); err != nil {
		return err
	}
	if err := o.saveWay(d); err != nil {
		return err
	}
	if _, running := j.Roster.Reporting().Named(o.Member.Name); running {
		return nil
	}

	// An earlier attempt may have left a process of another release. If there is none, this does nothing.
	if _, belongs := j.Roster.Named(o.Member.Name); !belongs {
		o.withdraw(ctx, hosts)
	}

	o.f.Note("starting " + o.Member.Name + " on " + o.Member.Host())
	outcomes, err := j.Start(ctx, []bundle.Member{o.Member})
	if err == nil && !outcomes[0].Done() {
		cause := describe(outcomes)
		if outcomes[0].State == job.Failed { // An earlier release may reject the cluster's keys or settings.
			cause += "; if the cause is unclear, check that the host has the same Tidal version as the other members"
		}
		err = errors.New(cause)
	}
	if err != nil {
		return o.unfinished(o.Member.Name+" was not started", "its host may have the cluster's files", err)
	}
	return nil
}

// saveWay stores --via for later commands.
func (o *addOptions) saveWay(d *setup.Dir) error {
	if o.Way.Via == "" {
		return nil
	}

	_, err := ssh.Update(d, func() (ssh.Ways, error) {
		ways, err := ssh.Load(d)
		return o.withWay(ways), err
	})
	return err
}

// updateHosts gives every host the new member list, and gives the new member any change that it missed before
// it was in the roster. Another host's failure is only a warning, because members are often added to replace a
// dead one.
func (o *addOptions) updateHosts(ctx context.Context, d *setup.Dir, hosts *ssh.Runner) ([]job.Outcome, error) {
	t := o.task()
	lock, err := t.lock(ctx, d)
	if err != nil {
		return nil, err
	}
	defer func() { _ = lock.Close() }() // The file has no content.

	// The contexts follow the changes to the member list, and starting the member may already have changed it.
	d, err = setup.Open(d.Path)
	if err != nil {
		return nil, err
	}

	options := o.f.Hosts().JobOptions(hosts, false)
	options.Added = o.Member.Name
	j, err := t.open(ctx, d, options)
	if err != nil {
		return nil, err
	}
	o.f.Dirs().FollowMembers(j.Dir, d.Members)
	if _, belongs := j.Roster.Named(o.Member.Name); !belongs {
		return nil, cmp.Or(j.RosterErr, errors.New("the member that responded does not list it yet"))
	}

	var a answer
	if err := t.install(ctx, j, &a); err != nil {
		return nil, err
	}

	left := a.left()
	if slices.Contains(namesOf(left), o.Member.Name) {
		return nil, &cmderr.RefusedError{Code: codeHostsLeft, Detail: describe(left), Try: advise(left), Retryable: true}
	}
	if len(left) > 0 {
		o.f.Note("warning: not all hosts have the new member list: " + describe(left) + "; to finish, run tidalctl hosts sync")
	}
	return a.Members, nil
}

// task returns the steps that this command shares with the other jobs.
func (o *addOptions) task() *task { return &task{f: o.f, notDone: notAdded} }

// unfinished returns the error for a failure after the host has changed. state says how far the command got.
func (o *addOptions) unfinished(what, state string, err error) error {
	inner, described := errors.AsType[*ctl.ActionError](err)
	if described && (inner.Effect == api.EffectApplied || inner.Effect == api.EffectUnknown) {
		return err
	}

	again := o.Command()
	if o.Certs != "" {
		again += " --certs " + words.Quote(o.Certs)
	}
	cause := ctl.Explain(err, ctl.ImpactChange)
	e := &ctl.ActionError{What: what, Err: err, Effect: api.EffectApplied, State: state + "; rerun the command to continue", Try: append(cause.Try, again)}
	if described {
		e.Err = inner.Err
	}

	// ExitRefused would wrongly imply that nothing changed.
	if cause.Exit == exitcode.Refused {
		e.Exit = exitcode.Partial
	}
	return e
}

func (a addAnswer) document() output.Document {
	return output.Document{Kind: "member-added", Value: a, Names: []string{a.Name}, View: func(bool) output.View {
		t := kit.Table("member", "id", "role", "endpoint")
		kit.AddRow(&t, a.Name, a.ID, doctor.RoleName(a.Role), a.Endpoint)
		return output.View{Sections: []output.Section{t}}
	}}
}
