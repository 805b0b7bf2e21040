package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

const (
	// stepTimeout is how long to wait for the members after a step, unless --timeout is given.
	stepTimeout = 30 * time.Second
	// installTimeout bounds one run of --exec, unless --timeout is longer. It leaves time to type a password.
	installTimeout = 2 * time.Minute
)

const notRotated = "nothing was rotated"

func runRotate(ctx context.Context, o *rotateOptions) error {
	if !o.DryRun {
		if err := o.f.MayChange(); err != nil {
			return ctl.Failed(notRotated, err)
		}
	}

	// With --install, the refresh does this.
	if !o.DryRun && !o.Install {
		o.f.Dirs().RecordRemovals(ctx, o.Dir)
	}

	tx, err := o.f.Dirs().Begin(o.Dir)
	if err != nil {
		return ctl.Failed(notRotated, err)
	}
	o.warnOfOtherCluster(tx.Dir)

	c, err := o.f.Client(0)
	if err != nil {
		return ctl.Failed(notRotated, err)
	}

	if !o.DryRun {
		lock, err := rotation.Lock(tx.Dir)
		if err != nil {
			return notBegun(tx.Dir, err)
		}
		defer func() { _ = lock.Close() }() // The file has no content.
	}

	if o.Install {
		tx, err = o.refresh(ctx, tx.Dir)
		if err != nil {
			return ctl.Failed(notRotated, err)
		}
	}

	r, err := o.open(ctx, c, tx)
	if err != nil {
		return err
	}
	if o.DryRun {
		return o.preview(ctx, c, r)
	}
	if err := o.confirm(ctx, r); err != nil {
		return ctl.Failed(notRotated, err)
	}

	a, err := o.run(ctx, c, r)
	if err != nil {
		return err
	}

	// The operator may have meant to start a new rotation, but so far the command has only finished an
	// earlier one.
	forgotten := a.State == string(rotation.Finished) && r.Forgotten()
	takenBack := a.State == string(rotation.Abandoned) && !o.Abandon && (o.Now || !o.ClientsReady)
	if (forgotten || takenBack) && (o.Yes || o.f.CanAsk()) {
		return o.runAgain(ctx, c, r, a)
	}
	return o.f.Finish(o.document(r, a))
}

// warnOfOtherCluster explains the refusal that follows if --dir and the context name different clusters. To the members of another
// cluster, a directory merely looks outdated.
func (o *rotateOptions) warnOfOtherCluster(dir *setup.Dir) {
	if o.Dir == "" {
		return
	}

	own, err := o.f.Dirs().Open("")
	if err == nil && own.Name != dir.Name {
		o.f.Note("warning: --dir is the directory of " + dir.Name + ", but the current context belongs to " + own.Name + "; choose the cluster with -c")
	}
}

// open returns the rotation that the command begins or continues, once it has passed all checks.
func (o *rotateOptions) open(ctx context.Context, c *client.Client, tx *setup.Tx) (*rotation.Rotation, error) {
	r, err := rotation.Open(tx, o.Request, time.Now())
	if err != nil {
		return nil, notBegun(tx.Dir, outdatedOr(ctx, c, tx, err))
	}
	if err := r.CheckStart(ctx, c); err != nil {
		return nil, notBegun(tx.Dir, err)
	}

	// Repeating the last command of a rotation must not revoke what the clients have just been given.
	switch {
	case o.Abandon:
		err = r.CheckAbandon()
	case o.ClientsReady && !o.Now && !r.Begun():
		err = &cmderr.RefusedError{
			Code:   rotation.CodeNoRotation,
			Detail: "--clients-ready resumes a rotation, but none is in progress; start one without that flag, or with --now if it should not wait for the clients",
		}
	default:
		err = cmp.Or(r.CheckContinue(), hostaccess.CheckRevoked(r.Reinstated(), o.Override, "--ca-file", "choose another CA"))
	}
	if err != nil {
		return nil, notBegun(tx.Dir, err)
	}

	if o.ClientsReady && !o.Now {
		r.Attend()
	}
	return r, nil
}

// outdatedOr returns a staleness error if tx is outdated, and otherwise err. Any other problem with an
// outdated directory is beside the point.
func outdatedOr(ctx context.Context, c *client.Client, tx *setup.Tx, err error) error {
	members, _ := survey.InFiles(ctx, c) // Without members, err stands.
	return cmp.Or(tx.CheckCurrent(members), err)
}

// confirm prompts before a rotation is started or rolled back. Otherwise, it prints what is being resumed.
func (o *rotateOptions) confirm(ctx context.Context, r *rotation.Rotation) (err error) {
	o.continues = r.Begun()
	remarks := o.remarks(r)
	lines := slices.Concat(o.summary(r), remarks, asWarnings(r.Warnings()))

	// Such a command goes on to the revocation without another stop.
	var used survey.Changes
	if o.Abandon || o.Now {
		used = r.InUse(o.Abandon)
	}

	asks := !o.Yes && o.f.CanAsk()
	switch {
	case o.Abandon && !r.Abandoned():
		err = o.ask(ctx, "Abandon the rotation?", lines, used)
	case !r.Begun():
		err = o.ask(ctx, "Begin the rotation?", lines, used)
	default:
		asks = false
	}

	if err == nil && !asks {
		for _, line := range remarks {
			o.f.Note(line)
		}
	}
	return err
}

// runAgain starts a new rotation after earlier has completed with the result finished.
func (o *rotateOptions) runAgain(ctx context.Context, c *client.Client, earlier *rotation.Rotation, finished rotationAnswer) error {
	o.f.Note("that completed an earlier rotation, whose credential may have been in use for a long time; starting a new rotation")
	tx, err := setup.Begin(earlier.Dir().Path)
	if err != nil {
		return ctl.Failed("the new rotation has not begun", err)
	}

	o.ClientsReady = false
	r, err := o.open(ctx, c, tx)
	if err != nil {
		return err
	}
	err = o.confirm(ctx, r)
	if _, declined := errors.AsType[*ctl.DeclinedError](err); declined {
		return o.f.Finish(o.document(earlier, finished))
	}
	if err != nil {
		return ctl.Failed("the new rotation has not begun", err)
	}

	a, err := o.run(ctx, c, r)
	if err != nil {
		return err
	}
	return o.f.Finish(o.document(r, a))
}

// notBegun returns the error for a command that has changed nothing.
func notBegun(dir *setup.Dir, err error) error {
	e := &ctl.ActionError{What: notRotated, Err: kit.RotationRefusal(err), Effect: api.EffectNone}
	if stale, ok := errors.AsType[*judge.Refusal](err); ok {
		e.Err = hostaccess.Outdated(dir, stale)
	}
	if survey.RefusesKey(err) || survey.HasOtherAuthority(err) {
		e.Try = []string{hostaccess.RefreshCommand(dir, "") + "  # if the directory is an old copy"}
	}
	return e
}

// summary returns the lines to show above the confirmation prompt.
func (o *rotateOptions) summary(r *rotation.Rotation) []string {
	lines := []string{"directory " + r.Dir().Path}
	if r.Void() {
		return append(lines, "the credential was changed by hand, and is left unchanged")
	}
	if o.Abandon {
		return append(lines, "the members revert to the old credential, and clients that have only the new one will fail")
	}

	if o.Kind == rotationplan.Authority && o.CAFile == "" {
		lines = append(lines, "a new CA will be generated")
	}
	for i, step := range r.Steps() {
		lines = append(lines, fmt.Sprintf("%d. %s", i+1, step.Title))
	}
	return lines
}

// remarks returns what the comparison with the members has shown, and what the rotation leaves out.
func (o *rotateOptions) remarks(r *rotation.Rotation) (lines []string) {
	reporting := r.Members().Reporting()
	others := r.OtherChanges()
	for _, change := range others {
		lines = append(lines, "warning: the bundles also "+change)
	}
	if len(reporting) > 0 && !r.Begun() && len(others) == 0 {
		lines = append(lines, "compared with "+strings.Join(reporting.Names(), ", ")+": the bundles change only the credential being rotated")
	}
	if silence := r.Members().Silence(); silence != "" {
		lines = append(lines, "could not compare with all members: "+silence)
	}
	if edits := r.Tx().Edits(); len(edits) > 0 {
		lines = append(lines, "your edit of "+strings.Join(edits, " and ")+" stays out of the bundles until you run tidalctl bundle write")
	}
	if r.Forgotten() && time.Since(r.Began()) > time.Hour {
		lines = append(lines, "this resumes the rotation that was started on "+r.Began().UTC().Format(time.DateOnly))
	}
	return lines
}

func (o *rotateOptions) preview(ctx context.Context, c *client.Client, r *rotation.Rotation) error {
	a := newRotationAnswer(r, statePlanned)
	a.DryRun = true
	for _, line := range append(o.remarks(r), asWarnings(r.Warnings())...) {
		a.Checks = append(a.Checks, kit.Passed("members", "%s", line))
	}
	if !r.Begun() {
		a.Checks = append(a.Checks, kit.Effect("a rotation of %s would begin", words.Plural(len(a.Steps), "step")))
		return o.f.Finish(o.document(r, a))
	}

	lags, err := r.Lagging(ctx, c)
	if err != nil {
		return &ctl.ActionError{What: "the state of the rotation is unknown", Err: err, Effect: api.EffectNone}
	}
	a.State = stateUnfinished
	a.Lagging = append(a.Lagging, lags...)
	a.Steps[r.Step()].Done = len(lags) == 0 && r.Written()

	effect := kit.Effect("the rotation would continue at step %d of %d", r.Step()+1, len(a.Steps))
	if o.Abandon && !r.Abandoned() {
		effect = kit.Effect("the rotation would be rolled back from step %d of %d", r.Step()+1, len(a.Steps))
	}
	a.Checks = append(a.Checks, effect)
	return o.f.Finish(o.document(r, a))
}

func (o *rotateOptions) run(ctx context.Context, c *client.Client, r *rotation.Rotation) (rotationAnswer, error) {
	label := func(step int) string { return fmt.Sprintf("step %d of %d", step+1, len(r.Steps())) }

	progress := o.f.Progress("waiting for the members")
	defer progress.End()
	options := rotation.Options{
		Cluster:      c,
		Timeout:      o.f.Timeout(stepTimeout),
		ClientsReady: o.ClientsReady || o.Now,
		Abandon:      o.Abandon,
		Token: func() string {
			credentials, _ := o.f.Selection().Credentials() // The client sends the last usable key.
			return credentials.Token
		},
		Revoking: func(ctx context.Context, used survey.Changes) error {
			progress.Clear()
			return o.confirmRevocation(ctx, used)
		},
		Waiting: func(lags rotation.Lags) { progress.Show(strings.Join(lags.Members(), ", ")) },
		Done: func(step int) {
			progress.Clear()
			o.f.Note("ok    " + label(step) + ": " + r.Steps()[step].Title)
		},
	}
	if strings.TrimSpace(o.Exec) != "" {
		options.Install = o.installer(c.Endpoints())
	}
	if o.Install {
		options.Install = func(ctx context.Context, lag rotation.Lag) error { return o.install(ctx, r.Dir(), lag) }
	}

	outcome, lags, err := r.Run(ctx, options)
	progress.End()
	if err != nil {
		return rotationAnswer{}, o.interrupted(r, label(r.Step()), err)
	}

	a := newRotationAnswer(r, string(outcome))
	a.RevokedInUse = o.revokedInUse
	a.Lagging = append(a.Lagging, lags...)
	return a, nil
}

// ask is like Factory.Confirm, but adds a warning about the recently used secrets in used, which may be
// empty.
func (o *rotateOptions) ask(ctx context.Context, question string, lines []string, used survey.Changes) error {
	if len(used) == 0 {
		return o.f.Confirm(ctx, o.Yes, question, ctl.Lines(lines...))
	}

	err := o.f.Confirm(ctx, o.Yes, question, ctl.Lines(append(lines, o.describeUse(used))...))
	if missing, ok := errors.AsType[*cmderr.UsageError](err); ok {
		missing.Detail = o.describeUse(used) + "; " + missing.Detail
	}
	o.revocationConfirmed = err == nil
	return err
}

func (o *rotateOptions) describeUse(used survey.Changes) string {
	return fmt.Sprintf("the secret of %s that is about to be revoked was used %s ago, on %s; clients that still send it will fail",
		o.Key, words.AgeOf(used[0].IdleMS), strings.Join(used[0].Members, ", "))
}

// confirmRevocation prompts an interactive user before revoking a secret that clients recently used. A script
// only gets a warning, because it has declared the clients ready, and the use may predate their switch. --now
// already accepts that clients may fail.
func (o *rotateOptions) confirmRevocation(ctx context.Context, used survey.Changes) error {
	if o.Yes || o.Now || o.revocationConfirmed || !o.f.CanAsk() {
		o.f.Note("warning: " + o.describeUse(used))
		o.revokedInUse = true
		return nil
	}

	if err := o.ask(ctx, "Revoke it?", nil, used); err != nil {
		return &ctl.ActionError{What: "the secret was not revoked", Err: err, Effect: api.EffectNone, State: "the members accept both secrets"}
	}
	return nil
}

// installer returns the function that runs --exec for a member.
func (o *rotateOptions) installer(endpoints []string) func(context.Context, rotation.Lag) error {
	sh := runs.Shell{Factory: o.f, Endpoints: endpoints}
	limit := max(installTimeout, o.f.Timeout(0))
	return func(ctx context.Context, lag rotation.Lag) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()

		err := sh.Run(ctx, runbooks.FillInBundle(o.Exec, lag.Member, lag.Host, lag.Bundle))
		if ctx.Err() != nil {
			return fmt.Errorf("--exec did not finish within %s", limit)
		}

		// The full output has already been shown. Quoting only its end would repeat a refusal's advice
		// without its reason.
		if failed, ok := errors.AsType[*runbooks.CommandError](err); ok {
			failed.Why = strings.Join(strings.Fields(failed.Why), " ")
			if failed.Exit == exitcode.Refused {
				failed.Why = "the host refuses its bundle; run tidalctl bundle install --dry-run there to see why"
			}
		}
		return err
	}
}

// interrupted returns the error for a rotation that stopped at step.
func (o *rotateOptions) interrupted(r *rotation.Rotation, step string, err error) error {
	if !r.Begun() {
		return notBegun(r.Dir(), err)
	}
	if _, explained := errors.AsType[*ctl.ActionError](err); explained {
		return err
	}

	e := &ctl.ActionError{
		What: "the rotation has stopped at " + step, Err: kit.RotationRefusal(err), Effect: api.EffectApplied,
		State: "partially applied: rerun the command to resume",
		Try:   []string{o.again(o.ClientsReady || o.Now)},
	}
	if late, ok := errors.AsType[*rotation.TimeoutError](err); ok {
		e.Err = &ctl.TimeoutError{After: o.f.Timeout(stepTimeout), Last: late.Error()}
		e.Try = append([]string{"tidalctl doctor"}, e.Try...)
		if o.Exec == "" && !o.Install {
			e.Try = append(installCommands(late.Lags), e.Try...)
		}
	}
	return e
}

// again returns the command that continues the rotation.
func (o *rotateOptions) again(clientsReady bool) string {
	line := o.Command()
	if o.Dir != "" {
		line += " --dir " + words.Quote(o.Dir)
	}
	switch {
	case o.Abandon:
		line += " --abandon"
	case clientsReady:
		line += " --clients-ready"
	}

	// There is no state file, so the command must repeat its flags.
	if o.Kind == rotationplan.Certificates {
		for _, flag := range [][2]string{{"--certs", o.Certs}, {"--alt-name", o.AddNames}} {
			if flag[1] != "" {
				line += " " + flag[0] + " " + words.Quote(flag[1])
			}
		}
	}
	if o.Install {
		line += " --install"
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
			lines = append(lines, runbooks.FillInBundle(runbooks.CopyAndInstall, lag.Member, lag.Host, lag.Bundle))
		}
	}
	return lines
}
