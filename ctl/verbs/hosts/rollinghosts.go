package hosts

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// This file lets restarts use the connection settings from "tidalctl hosts set" instead of --exec.

// restartOnHosts makes run perform its restarts on the hosts. Its other commands run as before.
func restartOnHosts(run *runbooks.Run, c *client.Client, hosts *ssh.Runner) {
	hosts.Timeout += run.Args.Down

	// A step's command line is only for display; no shell runs it.
	members := map[string]bundle.Member{}
	run.Args.Restart = func(region api.Region) string {
		m := kit.MemberOf(region)
		line := hosts.RestartLine(m)
		members[line] = m
		return line
	}

	other := run.Command
	run.Command = func(ctx context.Context, line string) error {
		m, restarts := members[line]
		if !restarts {
			return other(ctx, line)
		}

		c.CloseIdleConnections() // The member would wait for them until the end of its http.drain.
		if err := hosts.Restart(ctx, m); err != nil {
			return &runbooks.CommandError{Exit: exitcode.Failed, Why: err.Error()}
		}
		return nil
	}
}

// hostsUnless returns the runner for the hosts of the context's cluster directory. It returns nil if there is no
// directory, or if --exec was given.
func hostsUnless(f *kit.Factory, hasExec bool) (*ssh.Runner, error) {
	d, err := f.Dirs().Open("")
	if hasExec || err != nil {
		return nil, nil
	}
	return f.Hosts().Runner(d)
}

// RestartMembers performs a rolling restart of members. The caller must already have asked for confirmation.
// If members is empty, it only returns leadership to a member that an unfinished restart has displaced.
func RestartMembers(ctx context.Context, f *kit.Factory, c *client.Client, hosts *ssh.Runner, members []string) error {
	if len(members) == 0 {
		finishEarlierRestart(ctx, f, c)
		return nil
	}

	s, _, err := c.Status(ctx)
	if err != nil {
		return err
	}
	setups := f.ReadSetups(ctx, c, s)
	checks, err := kit.RestartChecks(doctor.Input{Status: s, Setups: setups}, nil)
	if err != nil {
		return err
	}
	if healthy := runs.HealthCheck(s); healthy.Warning {
		f.Note("warning: " + healthy.Detail)
	}

	// Applying pending settings is the point of this restart, so do not warn about it.
	for _, line := range runs.Warnings(slices.DeleteFunc(checks, func(c api.Check) bool { return c.Code == "restart_pending" })...) {
		f.Note(line)
	}

	run := runs.New(f, c.Endpoints(), c, runbooks.RollingRestart(), runbooks.Args{Only: members, Down: longestDrain(setups)})
	restartOnHosts(run, c, hosts)
	memo := newLeaderMemo(f)
	memo.attach(run)
	noteDisplaced(f, memo.displaced(s))

	report := run.Do(ctx)
	if report.Verdict == runbooks.Pass {
		return nil
	}

	if last := report.Steps[report.Decisive()]; len(report.Steps) == 1 && ctx.Err() == nil {
		return notHealthy(last.Name + ": " + last.Detail)
	}
	return stopped(ctx, report)
}

// finishEarlierRestart returns leadership to a member that an unfinished restart has displaced, if there is one.
func finishEarlierRestart(ctx context.Context, f *kit.Factory, c *client.Client) {
	s, _, err := c.Status(ctx)
	if err != nil {
		f.Note("warning: could not check whether an earlier restart has moved leadership: " + err.Error())
		return
	}
	memo := newLeaderMemo(f)
	leader := memo.displaced(s)
	if leader == "" {
		return
	}

	noteDisplaced(f, leader)
	run := runs.New(f, c.Endpoints(), c, runbooks.Runbook{}, runbooks.Args{})
	memo.attach(run)
	run.ReturnLeadership(ctx, memo.begin(s))
}
