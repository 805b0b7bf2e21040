package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/drains"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

const (
	serviceUnit = "tidald.service"
	showJournal = "sudo journalctl -u tidald -n 20"
	// notRunningWhat is the headline of the error for a service that was started, and has failed.
	notRunningWhat = serviceUnit + " is not running"

	respondsWithin = 30 * time.Second
	pollEvery      = 100 * time.Millisecond

	// restartDrain covers the time until the other members see that this one is down.
	restartDrain = 30 * time.Second
	// restartWait is how long a restart waits for other operators.
	restartWait = 5 * time.Minute
)

// The codes with which start refuses to run a service.
const (
	codeOtherService  = "other_service"
	codeOtherProcess  = "other_process"
	codeRestartNeeded = "restart_needed"
)

// chooseService decides whether systemd runs the member.
func (o *startOptions) chooseService(ctx context.Context, l *launch) error {
	chosenDir := o.Dir != "" || o.f.Env(envConfig) != ""
	system := l.Dir == bundle.SystemDir
	if o.Foreground || chosenDir && !system {
		return nil
	}

	const stays = ", so the command stays in the foreground, and the member stops when it exits; "
	if !systemd.Runs() {
		o.f.Note("this machine has no systemd" + stays + "to keep it running, have your service manager run this command with --foreground")
		return nil
	}
	unit, err := systemd.Show(ctx, serviceUnit)
	if err != nil || !unit.Loaded {
		o.f.Note(serviceUnit + " is not installed" + stays + "to run it as a service, install the package or run the archive's install.sh, and rerun the command with sudo")
		return nil
	}

	if os.Geteuid() != 0 && (system || !exists(l.Dir)) {
		return kit.BadArgument("this machine has " + serviceUnit + "; run the command with sudo, or pass --foreground to run the member as this user")
	}
	if !system {
		return nil
	}

	// Enabling the unit makes systemd read its files again, so the checks must see them too. systemd does not notice every change.
	if !o.previewing {
		if err := systemd.Reload(ctx); err != nil {
			return err
		}
		unit, err = systemd.Show(ctx, serviceUnit)
		if err != nil {
			return err
		}
	}
	if unit.Masked {
		return &cmderr.RefusedError{Code: codeOtherService, Detail: serviceUnit + " is masked", Try: []string{"sudo systemctl unmask tidald"}}
	}

	l.unit = &unit
	l.tidald = cmp.Or(programOf(l.unit), l.tidald)
	return nil
}

// programOf returns the path of the tidald that unit runs, or an empty string if unit is nil or runs a
// script.
func programOf(unit *systemd.Unit) string {
	if unit == nil || len(unit.Command) == 0 || filepath.Base(unit.Command[0]) != "tidald" {
		return ""
	}
	return unit.Command[0]
}

// checkService decides whether the service has to restart, and refuses if it cannot run now.
func (o *startOptions) checkService(ctx context.Context, l *launch) error {
	s, running := o.runningMember(ctx, l)
	l.responds = running
	if running { // systemd may have started the process since the unit was read.
		unit, err := systemd.Show(ctx, serviceUnit)
		if err != nil {
			return err
		}
		l.unit = &unit
	}
	if running && !l.unit.Has(s.PID) {
		return &cmderr.RefusedError{
			Code:   codeOtherProcess,
			Detail: fmt.Sprintf("%s is running as process %d, which is not %s; stop that process and rerun the command", s.Name, s.PID, serviceUnit),
		}
	}
	if l.unit.PID == 0 {
		return nil
	}

	started, known := l.unit.StartedAt()
	if !known {
		started = time.Now()
	}
	changed, shown := o.changedSince(ctx, l, l.unit.PID, started)
	l.restarts = o.Restart
	if changed == "" || o.Restart {
		return nil
	}

	if !running || !o.isNeeded(ctx, l) {
		l.restarts = true
		o.f.Note(changed + " has changed since " + l.Bundle.Member.Name + " was started, which requires a restart")
		return nil
	}
	if !shown {
		o.warn(l, changed+" was modified after "+s.Name+" was started; if its content has changed, rerun the command with --restart")
		return nil
	}

	// Automation runs this command on all hosts at once, so checking the other members could not make a
	// restart safe.
	refusal := &cmderr.RefusedError{
		Code:   codeRestartNeeded,
		Detail: fmt.Sprintf("%s has changed since %s was started, but serving members are restarted only with --restart, one at a time", changed, s.Name),
		Try: []string{
			ctl.Elsewhere("tidalctl hosts sync && tidalctl rolling restart", "you ran init"),
			"sudo tidalctl start --restart  # this host only; pass the bundle if it is new",
		},
	}

	// A revocation needs no restart, and must not wait for one.
	if l.Revokes && !o.previewing {
		l.restartRefusal = refusal
		return nil
	}
	return refusal
}

// isNeeded reports whether the member serves in a cluster that a rolling restart would keep available.
func (o *startOptions) isNeeded(ctx context.Context, l *launch) bool {
	c, err := o.localClient(l)
	if err != nil {
		return true
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return l.hadData
	}

	serves := slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		isUp := r.Up != nil && *r.Up // Only voters have this field.
		return r.Name == l.Bundle.Member.Name && (isUp || r.Role == api.RoleNonVoter)
	})
	return serves && s.Leader != nil && s.Quorum.Voters >= 3
}

// drain records the restart in the cluster, and waits if it would do harm together with another operator's. Any other
// failure is ignored, because the restart may be what repairs the member.
func (o *startOptions) drain(ctx context.Context, l *launch) error {
	c, err := o.localClient(l)
	if err != nil || !o.isNeeded(ctx, l) {
		return nil
	}
	defer c.CloseIdleConnections() // The member would wait for them until the end of its http.drain.

	req := api.DrainRequest{Name: l.Bundle.Member.Name, By: drains.Operator(o.f.Env), Reason: "start --restart", DurationMS: restartDrain.Milliseconds()}
	if _, err := drains.Record(ctx, c, req); !isRefusal(err) {
		return nil
	}

	progress := o.f.Progress("waiting until " + req.Name + " can be stopped")
	defer progress.End()
	_, err = drains.Await(ctx, c, req, o.f.Timeout(restartWait), progress.Show)
	if isRefusal(err) || ctx.Err() != nil {
		return err
	}
	return nil
}

func isRefusal(err error) bool {
	_, is := errors.AsType[*cmderr.RefusedError](err)
	return is
}

// startService makes the unit run with the files, now and at every boot.
func (o *startOptions) startService(ctx context.Context, l *launch) error {
	// The drain is requested from the member itself, so one that hangs would only delay its restart.
	if l.restarts && l.responds {
		if err := o.drain(ctx, l); err != nil {
			return kit.Halfway("the member was not restarted", err, "its files are in "+l.Dir+"; it is safe to rerun the command")
		}
	}

	// Stop a member with outdated settings before it can use the permission to bootstrap. Stopping also lets
	// a unit skip its restart delay.
	if l.restarts || l.unit.PID == 0 {
		if err := systemd.Do(ctx, serviceUnit, "stop"); err != nil {
			return l.halfway(err)
		}
	}
	if err := l.permitNewCluster(); err != nil {
		return l.halfway(err)
	}
	if err := o.giveData(l); err != nil {
		return l.halfway(err)
	}

	began := time.Now()
	if err := systemd.Do(ctx, serviceUnit, "enable", "--now"); err != nil {
		return notRunning(ctx, began, err)
	}
	if !l.hadData {
		restartAgent(ctx)
	}
	s, err := o.awaitService(ctx, l, began)
	if err != nil {
		return err
	}

	l.recordContents()
	if s.Phase == api.RoleRemoved {
		defer o.f.Note("warning: " + s.Name + " was removed from its cluster, and cannot participate with the data in " + l.dataDir + "; see tidalctl explain removed or, if an empty disk has replaced it, tidalctl explain former_disk")
	} else if s.Phase != api.PhaseServing {
		defer o.adviseNext(l)
	}
	return o.f.Finish(hostDocument(l, s.Phase))
}

// giveData ensures that the data directory exists, and that it and its contents belong to the service's user.
//
// REQUIRES: tidald has accepted the directory, which therefore contains no other program's files.
func (o *startOptions) giveData(l *launch) error {
	uid, gid, ok := idsOf(l.unit)
	if !ok {
		return nil
	}
	if err := bundle.MakeDataDir(l.dataDir); err != nil {
		return err
	}

	changed, err := owner.Give(l.dataDir, uid, gid)
	if changed > 0 && l.hadData {
		o.f.Note(fmt.Sprintf("gave %s access to %s in %s", l.unit.User, words.Plural(changed, "file"), l.dataDir))
	}
	return err
}

// awaitService returns the member's status as soon as the unit's process responds. It ignores responses from
// any other process.
func (o *startOptions) awaitService(ctx context.Context, l *launch, began time.Time) (api.LocalStatus, error) {
	waiting, cancel := o.f.Within(ctx, respondsWithin)
	defer cancel()
	var silence error
	for {
		s, err := o.localStatus(waiting, l)
		if waiting.Err() == nil || silence == nil {
			silence = err
		}

		unit, showErr := systemd.Show(ctx, serviceUnit)
		switch {
		case showErr != nil:
			return s, l.halfway(showErr)
		case err == nil && unit.Has(s.PID):
			return s, nil
		case unit.Ended:
			return s, notRunning(ctx, began, errors.New("its process has exited"))
		case err == nil:
			silence = fmt.Errorf("%s responds at its address as process %d, which is not the service", s.Name, s.PID)
		}

		if client.Sleep(waiting, pollEvery) != nil {
			return s, ctl.Doubtful(serviceUnit+" was started, but the member does not respond", silence, showJournal)
		}
	}
}

// notRunning returns the error for a service that failed after began. The service's last output takes
// precedence over cause.
func notRunning(ctx context.Context, began time.Time, cause error) error {
	if said := systemd.LastWords(ctx, serviceUnit, began); said != "" {
		cause = errors.New(said)
	}
	return &ctl.ActionError{
		What: notRunningWhat, Err: cause, Effect: api.EffectApplied,
		State: "its files are installed, and systemd keeps retrying; it is safe to rerun the command", Try: []string{showJournal},
	}
}
