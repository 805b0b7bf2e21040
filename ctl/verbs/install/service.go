package install

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/waits"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

const (
	serviceUnit = "tidald.service"
	// systemdRuns exists if systemd is the init of the machine, as sd_booted(3) has it.
	systemdRuns = "/run/systemd/system"

	respondsWithin = 30 * time.Second
	pollEvery      = 100 * time.Millisecond
)

// chooseService decides whether systemd runs the member.
func (o *startOptions) chooseService(ctx context.Context, l *launch) error {
	chosenDir := o.Dir != "" || o.f.Env("TIDAL_CONFIG") != ""
	system := l.Dir == bundle.SystemDir
	if o.Foreground || chosenDir && !system || !exists(systemdRuns) {
		return nil
	}
	if systemctl(ctx, "cat", serviceUnit) != nil {
		o.f.Note(serviceUnit + " is not installed, so the member runs in the foreground")
		return nil
	}

	if os.Geteuid() != 0 && !exists(l.Dir) {
		return kit.BadArgument("this machine has " + serviceUnit + "; run the command with sudo, or pass --foreground to run the member as this user")
	}
	l.systemd = system
	return nil
}

func systemctl(ctx context.Context, args ...string) error {
	end := waits.Begin(ctx, "systemctl "+strings.Join(args, " "))
	defer end()
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// environ returns the environment of tidald. A service does not get that of this process.
func (l *launch) environ() (all []string) {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if _, replaced := l.env[name]; !replaced && !l.systemd {
			all = append(all, pair)
		}
	}
	for name, value := range l.env {
		all = append(all, name+"="+value)
	}
	return all
}

// checkWithTidald returns the reasons for which tidald would not start. Under systemd, they would be only in the journal.
func (l *launch) checkWithTidald(ctx context.Context) error {
	check := exec.CommandContext(ctx, l.tidald, "config", "check", filepath.Join(l.Dir, bundle.Settings))
	check.Env = l.environ()
	out, err := check.CombinedOutput()
	if _, ran := errors.AsType[*exec.ExitError](err); ran {
		return &ctl.ConfigError{Where: "tidald config check", Err: errors.New(strings.TrimSpace(string(out)))}
	}
	return err
}

// startService starts the unit, now and at every boot, and waits until the member responds.
func (o *startOptions) startService(ctx context.Context, l *launch) error {
	if err := systemctl(ctx, "enable", "--now", serviceUnit); err != nil {
		return kit.Halfway(notStarted, err, "its files are in "+l.Dir+"; the command can be repeated")
	}

	ctx, cancel := o.f.Within(ctx, respondsWithin)
	defer cancel()
	for {
		s, err := o.localStatus(ctx, l)
		if err == nil {
			if s.Phase != api.PhaseServing {
				defer o.adviseNext(l)
			}
			return o.f.Finish(hostDocument(l.Installation, s.Phase))
		}
		if client.Sleep(ctx, pollEvery) != nil {
			return ctl.Doubtful(serviceUnit+" was started, but the member does not respond", err, "journalctl -u tidald -n 20")
		}
	}
}

// startInForeground replaces this process with tidald, which then gets its signals and sets its exit code.
func (o *startOptions) startInForeground(ctx context.Context, l *launch) error {
	if o.NewCluster { // A member that runs and waits needs only the permission.
		if s, err := o.localStatus(ctx, l); err == nil {
			return o.f.Finish(hostDocument(l.Installation, s.Phase))
		}
	}

	o.f.Note(fmt.Sprintf("%s runs in the foreground, with its files in %s and its data in %s", l.Bundle.Member.Name, l.Dir, l.dataDir))
	o.adviseNext(l)
	return ctl.Failed(notStarted, syscall.Exec(l.tidald, []string{l.tidald, "serve"}, l.environ()))
}

func (o *startOptions) localStatus(ctx context.Context, l *launch) (api.LocalStatus, error) {
	c, err := o.f.AtHost(l.Dir).Client(client.EndpointTimeout)
	if err != nil {
		return api.LocalStatus{}, err
	}
	s, _, err := c.LocalStatus(ctx)
	return s, err
}

// adviseNext says what a member without data waits for.
func (o *startOptions) adviseNext(l *launch) {
	switch {
	case l.hadData:
	case l.Bundle.Joins:
		o.f.Note("next, run on this host: " + l.commandPrefix(o.f) + "tidalctl join --seed " + l.Bundle.Seed)
	case l.permit || exists(filepath.Join(l.dataDir, api.NewClusterFile)):
		o.f.Note("the member waits for the others; a new cluster begins once all its members have started")
	default:
		o.f.Note("the disk is empty, so the member joins the others; if none of them has data, a new cluster needs this on each host: tidalctl start --new-cluster")
	}
}

// commandPrefix returns the words with which another command finds this member.
func (l *launch) commandPrefix(f *kit.Factory) string {
	switch {
	case l.Dir != f.HostDir():
		return "TIDAL_CONFIG=" + words.Quote(filepath.Join(l.Dir, bundle.Settings)) + " "
	case f.Env("SUDO_USER") != "":
		return "sudo "
	}
	return ""
}
