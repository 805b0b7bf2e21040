package hosts

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
)

const jobHelp = `

The command connects to the hosts as configured with "tidalctl hosts set". It refreshes the cluster
directory from them, makes the change, installs it on each host, and waits until the members are
using it. After an error or an interruption, rerun the command to complete the change.

Exit 0: done on all hosts. 3: done on only some hosts. 6: refused; nothing changed.
7: no host was reachable; nothing changed. 124: a member did not load its new files in time
(30s, or --timeout).`

// These are the error codes for exit codes 3 and 7.
const (
	codeHostsLeft = "hosts_left"
	codeNoHost    = "no_host"
)

const lockInterval = 250 * time.Millisecond

// task is one command that changes the hosts.
type task struct {
	f *kit.Factory

	// notDone is the error headline if nothing has changed, and unfinished is the headline otherwise.
	notDone, unfinished string
	// again is the command line that completes the task, without the name of the program.
	again []string

	// configure may adjust the options of the job. It may be nil.
	configure func(*job.Options)
	// confirm is called with a dry run of the job, before even the directory changes. It may be nil.
	confirm func(context.Context, *job.Job) error
	// change makes the change in memory, and returns a description of its effect.
	change func(context.Context, *job.Job) (effect string, _ error)
	// deliver installs the change on the hosts, and fills in the answer.
	deliver func(context.Context, *job.Job, *answer) error
	// first is set if the hosts may have no member yet.
	first bool
}

// newTaskCmd sets up cmd to run the task that plan builds from its arguments.
func newTaskCmd(f *kit.Factory, cmd *cobra.Command, plan func(args []string) (*task, error)) *cobra.Command {
	cmd.Annotations = ctl.ImpactChange.Annotation()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, err := plan(args)
		if err != nil {
			return err
		}
		if err := t.run(cmd.Context()); err != nil {
			return ctl.Failed(t.notDone, explained(err))
		}
		return nil
	}

	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		t, err := plan(args)
		if err != nil {
			return nil, err
		}
		checks, err := t.preview(ctx)
		return checks, explained(err)
	})
}

func (t *task) run(ctx context.Context) error {
	if err := t.f.MayChange(); err != nil {
		return err
	}
	d, err := t.f.Dirs().Open("")
	if err != nil {
		return err
	}

	lock, err := t.lock(ctx, d)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // The file has no content.

	hosts, err := t.f.Hosts().Runner(d)
	if err != nil {
		return err
	}
	if t.confirm != nil {
		options := t.options(hosts, true)
		options.Note = func(string) {}
		planned, err := t.f.Hosts().OpenJob(ctx, d, options)
		if err != nil {
			return err
		}
		if err := t.confirm(ctx, planned); err != nil {
			return err
		}
	}

	j, err := t.open(ctx, d, t.options(hosts, false))
	if err != nil {
		return err
	}
	t.f.Dirs().FollowMembers(j.Dir, d.Members)
	if _, err := t.change(ctx, j); err != nil {
		return err
	}

	var a answer
	err = t.deliver(ctx, j, &a)
	return t.finish(a, err)
}

// lock locks the directory. It waits for a while if another command holds the lock, because that may be a
// scheduled renewal.
func (t *task) lock(ctx context.Context, d *setup.Dir) (io.Closer, error) {
	end := waits.Begin(ctx, "another command in "+d.Path)
	defer end()

	deadline := time.Now().Add(t.f.Timeout(hostaccess.MembersTimeout))
	for {
		lock, err := rotation.Lock(d)
		busy, held := errors.AsType[*rotation.RefusedError](err)
		if !held {
			return lock, err
		}
		if time.Now().After(deadline) {
			return nil, &cmderr.RefusedError{Code: busy.Code, Detail: "another command is changing the hosts from " + d.Path, Retryable: true}
		}
		if client.Sleep(ctx, lockInterval) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

func (t *task) options(hosts *ssh.Runner, dryRun bool) job.Options {
	options := t.f.Hosts().JobOptions(hosts, dryRun)
	if t.configure != nil {
		t.configure(&options)
	}
	return options
}

// open returns the job, with a directory that is up to date.
func (t *task) open(ctx context.Context, d *setup.Dir, options job.Options) (*job.Job, error) {
	j, err := t.f.Hosts().OpenJob(ctx, d, options)
	if err != nil || t.first {
		return j, err
	}
	if !j.Reached() {
		return nil, noHost(t.notDone, describe(j.States()), "tidalctl hosts set --help  # explains how to connect to the hosts")
	}
	if err := j.FollowRoster(); err != nil {
		return nil, err
	}

	for _, line := range j.Tx.Uninstalled(j.Roster).Lines() {
		t.f.Note("including an earlier change that is not on all hosts yet: " + line)
	}
	if edits := j.Tx.Edits(); len(edits) > 0 {
		t.f.Note("your edit of " + strings.Join(edits, " and ") + " stays out of the bundles until you run tidalctl bundle write")
	}
	return j, nil
}

func (t *task) preview(ctx context.Context) ([]api.Check, error) {
	d, err := t.f.Dirs().Open("")
	if err != nil {
		return nil, err
	}
	hosts, err := t.f.Hosts().Runner(d)
	if err != nil {
		return nil, err
	}
	j, err := t.open(ctx, d, t.options(hosts, true))
	if err != nil {
		return nil, err
	}
	effect, err := t.change(ctx, j)
	if err != nil {
		return nil, err
	}

	var checks []api.Check
	for _, o := range j.States() {
		check := kit.Passed("host", "%s already has the files", o.Member)
		if o.State == job.Behind {
			check = kit.Passed("host", "%s would get new files", o.Member)
		}
		if o.Detail != "" {
			check = api.Check{Code: "host", OK: true, Warning: true, Detail: o.Member + ": " + o.Detail}
		}
		checks = append(checks, check)
	}
	return append(checks, kit.Effect("%s", effect)), nil
}

// install calls Job.Deliver while showing progress.
func (t *task) install(ctx context.Context, j *job.Job, a *answer) error {
	progress := t.f.Progress("waiting for the members")
	defer progress.Clear()
	j.Waiting = func(members []string) { progress.Show(strings.Join(members, ", ")) }

	outcomes, err := j.Deliver(ctx)
	a.Members = outcomes
	return err
}

// finish prints a, and returns an error that describes any remaining work. err is the error from t.deliver.
func (t *task) finish(a answer, err error) error {
	if a.Members == nil {
		return err
	}

	left := a.left()
	a.Done = err == nil && len(left) == 0
	if unwritten := t.f.Finish(a.document()); unwritten != nil || a.Done {
		return unwritten
	}

	if said, ok := errors.AsType[*ctl.ActionError](err); ok && said.State != "" {
		return err
	}
	e := &ctl.ActionError{
		What: t.unfinished, Err: err, Effect: api.EffectApplied, Try: []string{commandLine(t.again)},
		State: "partially applied: rerun the command to finish",
	}
	if err != nil {
		cause := ctl.Explain(err, ctl.ImpactChange)
		e.Try = append(cause.Try, e.Try...)

		// A later step, such as the restart, was refused. ExitRefused would wrongly imply that nothing
		// changed.
		if cause.Exit == exitcode.Refused {
			e.Exit = exitcode.Partial
		}
		if inner, ok := errors.AsType[*ctl.ActionError](err); ok {
			e.Err = inner.Err
		}
		return e
	}

	e.Err = &cmderr.RefusedError{Code: codeHostsLeft, Detail: describe(left), Retryable: true}
	e.Exit = exitcode.Partial
	e.State = "not done on " + strings.Join(namesOf(left), ", ") + "; rerun the command to finish"
	if slices.ContainsFunc(left, func(o job.Outcome) bool { return len(o.Edited) > 0 }) {
		e.State += " once you have adopted or discarded the edit"
	}
	if !slices.ContainsFunc(left, func(o job.Outcome) bool { return o.State != job.NotInUse }) {
		e.Err = &ctl.TimeoutError{After: t.f.Timeout(hostaccess.MembersTimeout), Last: describe(left)}
		e.Exit = 0
	}
	e.Try = append(e.Try, advise(left)...)
	return e
}

// advise suggests commands to unblock the members in left.
func advise(left []job.Outcome) (try []string) {
	for _, o := range left {
		switch {
		case len(o.Edited) > 0 && o.State != job.Unreached:
			try = append(try, adviseOnEdit(o)...)
		case o.State == job.Unreached:
			try = append(try, "tidalctl members remove "+words.Quote(o.Member)+"  # only if its host is gone for good")
		case o.State == job.Empty:
			try = append(try, "tidalctl hosts start "+words.Quote(o.Member))
		case o.State == job.NotInUse && !slices.Contains(try, "tidalctl doctor"):
			try = append(try, "tidalctl doctor", "tidalctl rolling restart  # if doctor reports that a restart would change a member's files")
		}
	}
	return try
}

// adviseOnEdit suggests how to resolve a host's local edit. It offers --take-edits only for files that
// operators write, because the other files contain secrets that rotations replace.
func adviseOnEdit(o job.Outcome) []string {
	files := strings.Join(o.Edited, " and ")
	try := []string{"tidalctl hosts sync --overwrite  # discards the edit of " + files}

	isGenerated := func(name string) bool { return name != bundle.APIKeys && name != bundle.Settings }
	if !slices.ContainsFunc(o.Edited, isGenerated) {
		try = append(try, "tidalctl hosts sync --take-edits "+o.Member+"  # or copies it to all hosts, except for revoked keys")
	}
	return try
}

// noHost returns the error for a command that could not read any host.
func noHost(what, reasons, try string) error {
	unread := &cmderr.RefusedError{Code: codeNoHost, Detail: "no host could be read: " + reasons, Try: []string{try}, Retryable: true}
	return &ctl.ActionError{What: what, Err: unread, Exit: exitcode.Unreachable}
}

// explained maps package job's errors to exit codes, and returns other errors unchanged.
func explained(err error) error {
	if refused, ok := errors.AsType[*job.RefusedError](err); ok {
		return &cmderr.RefusedError{Code: refused.Code, Detail: refused.Detail}
	}
	return err
}

func commandLine(args []string) string {
	line := "tidalctl"
	for _, arg := range args {
		if strings.HasPrefix(arg, "--") { // The flags are constants of this package.
			line += " " + arg
		} else {
			line += " " + words.Quote(arg)
		}
	}
	return line
}

// memberNamed looks up the named member in d. It also finds a removed member whose address is recorded.
func memberNamed(d *setup.Dir, name string) (bundle.Member, error) {
	if removed, _ := d.Removals().Find(name); removed.HTTPAddr != "" {
		return removed, nil
	}

	m, listed := d.Member(name)
	if !listed {
		names := kit.NamesOf(d.Members, func(m bundle.Member) string { return m.Name })
		return m, &cmderr.NotFoundError{Kind: "member", Name: name, Nearest: api.Nearest(name, names), Try: []string{"tidalctl hosts list", "tidalctl members add HOST  # for a new one"}}
	}
	return m, nil
}

// offerMembers completes member names from the cluster directory, so the members need not be running.
func offerMembers(f *kit.Factory) kit.Names {
	return func(ctx context.Context) []kit.Offer {
		d, err := f.Dirs().Open("")
		if err != nil {
			return nil
		}
		return kit.Fixed(kit.NamesOf(d.Members, func(m bundle.Member) string { return m.Name })...)(ctx)
	}
}
