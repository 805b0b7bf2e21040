package kit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/charmbracelet/x/term"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// hostTimeout limits each command run on a host, unless --timeout is longer. It leaves time to answer an
	// ssh prompt.
	hostTimeout = 2 * time.Minute
	// minResponseTimeout keeps a short --timeout, which may be meant for the members, from failing normal logins.
	minResponseTimeout = 5 * time.Second
	// MembersTimeout is the default time to wait for the members to reload their files.
	MembersTimeout = 30 * time.Second
)

// Hosts returns a runner that connects to d's hosts as configured by "tidalctl hosts set".
func (f *Factory) Hosts(d *setup.Dir) (*ssh.Runner, error) {
	ways, err := ssh.Load(d)
	if err != nil {
		unreadable := &ctl.ConfigError{Where: d.File(ssh.File), Err: err}
		return nil, &ctl.ActionError{What: "the hosts could not be reached", Err: unreadable, Try: []string{"tidalctl hosts set --help  # delete the file and configure the hosts again"}}
	}
	return f.HostsBy(ways), nil
}

// HostsBy returns a runner that connects to hosts using the settings in ways.
func (f *Factory) HostsBy(ways ssh.Ways) *ssh.Runner {
	r := &ssh.Runner{Ways: ways, Timeout: max(hostTimeout, f.Timeout(0)), HasAgent: f.Env("SSH_AUTH_SOCK") != ""}
	r.Connections = f.sharedConnections()
	if timeout := f.Timeout(0); timeout > 0 {
		r.ResponseTimeout = min(max(timeout, minResponseTimeout), hostTimeout)
	}
	if f.CanAsk() {
		r.AskPassword = f.askPassword
		r.Note = f.Note
	}
	return r
}

// sharedConnections returns the command's SSH connections, which are closed when it ends.
func (f *Factory) sharedConnections() *ssh.Connections {
	if f.connections == nil {
		f.connections = &ssh.Connections{}
		f.AtExit(f.connections.Close)
	}
	return f.connections
}

// askPassword prompts for the sudo password on m's host, with echo turned off.
func (f *Factory) askPassword(ctx context.Context, m bundle.Member) (string, error) {
	terminal, ok := f.IO.In.(*os.File)
	if !ok {
		return "", errors.New("sudo needs a password, and there is no terminal")
	}
	state, err := term.GetState(terminal.Fd())
	if err != nil {
		return "", err
	}

	// Automation such as expect answers the prompt before ReadPassword can turn echo off.
	if err := disableEcho(terminal.Fd(), *state); err != nil {
		return "", err
	}

	resume := waits.Mute(ctx)
	defer resume()
	_, _ = fmt.Fprintf(f.IO.Err, "password for sudo on %s: ", m.Name) // There is no other place to report a failure.
	defer func() { _, _ = fmt.Fprintln(f.IO.Err) }()

	type answer struct {
		password []byte
		err      error
	}
	typed := make(chan answer, 1)
	go func() { // runs until a line is entered or the process exits
		password, err := term.ReadPassword(terminal.Fd())
		typed <- answer{password, err}
	}()

	select {
	case a := <-typed:
		return string(a.password), errors.Join(a.err, term.Restore(terminal.Fd(), state))
	case <-ctx.Done():
		return "", errors.Join(context.Cause(ctx), term.Restore(terminal.Fd(), state))
	}
}

// ConnectTo returns a client for the current context that also tries any members of d that the context does
// not list yet.
func (f *Factory) ConnectTo(d *setup.Dir) (*client.Client, error) {
	endpoints, _, err := f.Target()
	if err != nil {
		return nil, err
	}

	endpoints = slices.Clone(endpoints)
	for _, m := range d.Members {
		if !slices.Contains(endpoints, m.URL()) {
			endpoints = append(endpoints, m.URL())
		}
	}
	return f.On(endpoints, f.IO).Client(0)
}

// JobOptions returns the options for a job that runs its commands through hosts.
func (f *Factory) JobOptions(hosts *ssh.Runner, dryRun bool) job.Options {
	return job.Options{
		Runner: hosts, DryRun: dryRun, Timeout: f.Timeout(MembersTimeout), Note: f.Note,
		Connect: func(d *setup.Dir) (survey.Cluster, error) { return f.ConnectTo(d) },
	}
}

// OpenJob calls job.Open and converts its errors to command errors. It rereads the cluster directory, which
// may have changed before the caller acquired the lock.
func (f *Factory) OpenJob(ctx context.Context, d *setup.Dir, o job.Options) (*job.Job, error) {
	current, err := setup.Begin(d.Path)
	if err != nil {
		return nil, &ctl.ConfigError{Where: d.Path, Err: err}
	}

	// On a terminal, a progress line would overwrite an ssh prompt.
	if !f.CanAsk() {
		end := waits.Begin(ctx, "the hosts")
		defer end()
	}

	j, err := job.Open(ctx, current, o)
	if stale, ok := errors.AsType[*judge.Refusal](err); ok {
		return nil, &ctl.RefusedError{
			Code: CodeStaleDirectory, Detail: stale.Error() + "; no host with that change could be reached", Try: []string{"tidalctl hosts list"}, Retryable: true,
		}
	}
	if edited, ok := errors.AsType[*job.EditedError](err); ok {
		return nil, &ctl.RefusedError{Code: bundle.CodeEditedFile, Detail: edited.Error(), Try: []string{"tidalctl hosts sync --take-edits " + edited.Member}}
	}
	return j, err
}

// FollowDir updates the endpoints of the contexts that use d, after a job has refreshed d. former is the
// previous member list. The directory has already been written at this point, so a failure only prints a
// note.
func (f *Factory) FollowDir(d *setup.Dir, former []bundle.Member) {
	before := NamesOf(former, bundle.Member.URL)
	after := NamesOf(d.Members, bundle.Member.URL)

	left := slices.DeleteFunc(slices.Clone(before), func(url string) bool { return slices.Contains(after, url) })
	joined := slices.DeleteFunc(after, func(url string) bool { return slices.Contains(before, url) })
	f.UpdateContexts(d, left, joined)
}

// UpdateContexts removes and adds endpoints in every context that uses d, but never leaves a context without
// endpoints. A failure only prints a note.
func (f *Factory) UpdateContexts(d *setup.Dir, removed, added []string) {
	update := func(former []string) []string {
		endpoints := slices.DeleteFunc(slices.Clone(former), func(url string) bool { return slices.Contains(removed, url) })
		for _, url := range added {
			if !slices.Contains(endpoints, url) {
				endpoints = append(endpoints, url)
			}
		}
		if len(endpoints) == 0 {
			return former
		}
		return endpoints
	}

	contexts, err := f.Contexts()
	for _, c := range contexts.Contexts {
		usesDir := c.CAFile == d.File(bundle.Authorities)
		if usesDir && !slices.Equal(update(c.Endpoints), c.Endpoints) {
			err = errors.Join(err, contexts.ChangeEndpoints(c.Name, update))
		}
	}
	if err != nil {
		f.Note(fmt.Sprintf("the context's endpoints were not updated: %v", err))
	}
}

// MemberOf converts a status row to the cluster directory's member type.
func MemberOf(r api.Region) bundle.Member {
	return bundle.Member{Name: r.Name, HTTPAddr: r.HTTPAddr, GRPCAddr: r.GRPCAddr}
}
