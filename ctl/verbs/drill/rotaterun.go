package drill

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup/rotation"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui/words"
)

const (
	// stepTimeout bounds the wait for the members after a step, where --timeout is not given.
	stepTimeout = 30 * time.Second
	// installTimeout bounds one run of --exec, unless --timeout is longer. It leaves time to type a password.
	installTimeout = 2 * time.Minute
)

func runRotate(ctx context.Context, o *rotateOptions) error {
	const notDone = "nothing was rotated"
	if !o.DryRun {
		if err := o.f.MayChange(); err != nil {
			return ctl.Failed(notDone, err)
		}
	}

	dir, err := o.f.SetupDir(o.Dir)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	c, err := o.f.Client(0)
	if err != nil {
		return ctl.Failed(notDone, err)
	}

	if !o.DryRun {
		lock, err := rotation.Lock(dir)
		if err != nil {
			return notBegun(notDone, err)
		}
		defer func() { _ = lock.Close() }() // The file has no content.
	}

	r, err := rotation.Open(dir, o.Request, time.Now())
	if err == nil {
		err = r.CheckStart(ctx, c)
	}
	if err != nil {
		return notBegun(notDone, err)
	}

	// Repeating the last command of a rotation must not revoke what the clients have just been given.
	if o.ClientsReady && !o.Now && !r.Begun() {
		return ctl.Failed(notDone, &ctl.RefusedError{
			Code:   "no_rotation",
			Detail: "--clients-ready continues a rotation, and none is unfinished; begin one without that flag, or with --now if it is not to stop for the clients",
		})
	}
	o.ClientsReady = o.ClientsReady || o.Now

	if o.DryRun {
		return o.preview(ctx, c, r)
	}

	if !r.Begun() {
		if err := o.f.Confirm(ctx, o.Yes, "Begin the rotation?", ctl.Lines(o.summary(r)...)); err != nil {
			return ctl.Failed(notDone, err)
		}
	}
	return o.run(ctx, c, r)
}

// notBegun is the error of a command that has changed nothing.
func notBegun(what string, err error) error {
	if refused, ok := errors.AsType[*rotation.RefusedError](err); ok {
		e := &ctl.RefusedError{Code: refused.Code, Detail: refused.Detail}
		if refused.Code == rotation.CodeMembersDiffer {
			e.Try = []string{"tidalctl doctor"}
		}
		err = e
	}
	return &ctl.ActionError{What: what, Err: err, Effect: api.EffectNone}
}

// summary returns the lines above the question.
func (o *rotateOptions) summary(r *rotation.Rotation) []string {
	lines := []string{"directory " + r.Dir().Path}
	if o.Kind == rotation.Authority && o.CAFile == "" {
		lines = append(lines, "the new authority is generated")
	}
	for i, step := range o.Steps() {
		lines = append(lines, fmt.Sprintf("%d. %s", i+1, step.Title))
	}
	return lines
}

func (o *rotateOptions) preview(ctx context.Context, c *client.Client, r *rotation.Rotation) error {
	a := newRotationAnswer(r, statePlanned)
	a.DryRun = true
	a.Checks = []api.Check{kit.Effect("a rotation of %s would begin", words.Plural(len(a.Steps), "step"))}
	if !r.Begun() {
		return o.f.Finish(o.document(r, a))
	}

	lags, err := r.Lagging(ctx, c)
	if err != nil {
		return notBegun("the state of the rotation is unknown", err)
	}
	a.State = stateUnfinished
	a.Lagging = append(a.Lagging, lags...)
	a.Checks = []api.Check{kit.Effect("the rotation would continue at step %d of %d", r.Step()+1, len(a.Steps))}
	return o.f.Finish(o.document(r, a))
}

func (o *rotateOptions) run(ctx context.Context, c *client.Client, r *rotation.Rotation) error {
	steps := o.Steps()
	label := func(step int) string { return fmt.Sprintf("step %d of %d", step+1, len(steps)) }

	progress := o.f.Progress("waiting for the members")
	defer progress.End()
	options := rotation.Options{
		Cluster:      c,
		Timeout:      o.f.Timeout(stepTimeout),
		ClientsReady: o.ClientsReady,
		Token: func() string {
			credentials, _ := o.f.Credentials() // The client sends the last usable key.
			return credentials.Token
		},
		Waiting: func(lags rotation.Lags) { progress.Show(strings.Join(lags.Members(), ", ")) },
		Done: func(step int) {
			progress.Clear()
			o.f.Note("ok    " + label(step) + ": " + steps[step].Title)
		},
	}
	if strings.TrimSpace(o.Exec) != "" {
		options.Install = o.installer(c.Endpoints())
	}

	outcome, lags, err := r.Run(ctx, options)
	progress.End()
	if err != nil {
		return o.interrupted(r, label(r.Step()), err)
	}

	a := newRotationAnswer(r, string(outcome))
	a.Lagging = append(a.Lagging, lags...)
	return o.f.Finish(o.document(r, a))
}

// installer returns the function that runs --exec for a member.
func (o *rotateOptions) installer(endpoints []string) func(context.Context, rotation.Lag) error {
	sh := shell{f: o.f, endpoints: endpoints}
	limit := max(installTimeout, o.f.Timeout(0))
	return func(ctx context.Context, lag rotation.Lag) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()

		err := sh.run(ctx, runbooks.FillInBundle(o.Exec, lag))
		if ctx.Err() != nil {
			return fmt.Errorf("--exec did not end in %s", limit)
		}
		return err
	}
}

// interrupted is the error of a rotation that has stopped at a step.
func (o *rotateOptions) interrupted(r *rotation.Rotation, step string, err error) error {
	if !r.Begun() {
		return notBegun("nothing was rotated", err)
	}

	e := &ctl.ActionError{
		What: "the rotation has stopped at " + step, Err: err, Effect: api.EffectApplied,
		State: "changed, but not completely: the same command continues",
		Try:   []string{o.again(o.ClientsReady)},
	}
	if late, ok := errors.AsType[*rotation.TimeoutError](err); ok {
		e.Err = &ctl.TimeoutError{After: o.f.Timeout(stepTimeout), Last: late.Error()}
		e.Try = append([]string{"tidalctl doctor"}, e.Try...)
		if o.Exec == "" {
			e.Try = append(installCommands(late.Lags), e.Try...)
		}
	}
	return e
}

// again returns the command that continues the rotation.
func (o *rotateOptions) again(clientsReady bool) string {
	line := runbooks.RotateCommand(o.Request)
	if o.Dir != "" {
		line += " --dir " + words.Quote(o.Dir)
	}
	if clientsReady {
		line += " --clients-ready"
	}
	if o.Exec != "" {
		line += " --exec " + words.Quote(o.Exec)
	}
	return line
}

// installCommands returns a command for each member that has a bundle.
func installCommands(lags rotation.Lags) (lines []string) {
	for _, lag := range lags {
		if lag.Bundle != "" {
			lines = append(lines, runbooks.FillInBundle(runbooks.InstallOverSSH, lag))
		}
	}
	return lines
}
