package hostaccess

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/charmbracelet/x/term"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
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

// Hosts runs one command's jobs on the hosts. Its runners share their SSH connections until Close is called. All
// exported fields except Timeout, CanAsk and HasAgent are required.
type Hosts struct {
	// IO is the terminal for password prompts, which are shown only if CanAsk is set.
	IO     *iostreams.Streams
	CanAsk bool
	// Note prints a remark for the operator.
	Note func(line string)

	// Timeout is the value of --timeout, or zero if it was not given.
	Timeout time.Duration
	// HasAgent is set if an SSH agent is available.
	HasAgent bool

	// Endpoints returns the endpoints of the command's cluster.
	Endpoints func() ([]string, error)
	// ClientAt returns a client for endpoints that uses the command's credentials.
	ClientAt func(endpoints []string) (*client.Client, error)

	connections ssh.Connections
}

// Close closes the SSH connections of all runners.
func (h *Hosts) Close() { h.connections.Close() }

// Runner returns a runner that connects to d's hosts as configured by "tidalctl hosts set".
func (h *Hosts) Runner(d *setup.Dir) (*ssh.Runner, error) {
	ways, err := ssh.Load(d)
	if err != nil {
		unreadable := &cmderr.ConfigError{Where: d.File(ssh.File), Err: err}
		return nil, &ctl.ActionError{What: "the hosts could not be reached", Err: unreadable, Try: []string{"tidalctl hosts set --help  # delete the file and configure the hosts again"}}
	}
	return h.RunnerWith(ways), nil
}

// RunnerWith returns a runner that connects to hosts using the settings in ways.
func (h *Hosts) RunnerWith(ways ssh.Ways) *ssh.Runner {
	r := &ssh.Runner{Ways: ways, Timeout: max(hostTimeout, h.Timeout), HasAgent: h.HasAgent}
	r.Connections = &h.connections
	if h.Timeout > 0 {
		r.ResponseTimeout = min(max(h.Timeout, minResponseTimeout), hostTimeout)
	}
	if h.CanAsk {
		r.AskPassword = h.askPassword
		r.Note = h.Note
	}
	return r
}

// askPassword prompts for the sudo password on m's host, with echo turned off.
func (h *Hosts) askPassword(ctx context.Context, m bundle.Member) (string, error) {
	terminal, ok := h.IO.In.(*os.File)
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
	_, _ = fmt.Fprintf(h.IO.Err, "password for sudo on %s: ", m.Name) // There is no other place to report a failure.
	defer func() { _, _ = fmt.Fprintln(h.IO.Err) }()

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
func (h *Hosts) ConnectTo(d *setup.Dir) (*client.Client, error) {
	endpoints, err := h.Endpoints()
	if err != nil {
		return nil, err
	}

	endpoints = slices.Clone(endpoints)
	for _, m := range d.Members {
		if !slices.Contains(endpoints, m.URL()) {
			endpoints = append(endpoints, m.URL())
		}
	}
	return h.ClientAt(endpoints)
}

// JobOptions returns the options for a job that runs its commands through runner.
func (h *Hosts) JobOptions(runner *ssh.Runner, dryRun bool) job.Options {
	return job.Options{
		Runner: runner, DryRun: dryRun, Timeout: cmp.Or(h.Timeout, MembersTimeout), Note: h.Note,
		Connect: func(d *setup.Dir) (survey.Cluster, error) { return h.ConnectTo(d) },
	}
}

// OpenJob calls job.Open and converts its errors to command errors. It rereads the cluster directory, which
// may have changed before the caller acquired the lock.
func (h *Hosts) OpenJob(ctx context.Context, d *setup.Dir, o job.Options) (*job.Job, error) {
	current, err := setup.Begin(d.Path)
	if err != nil {
		return nil, &cmderr.ConfigError{Where: d.Path, Err: err}
	}

	// On a terminal, a progress line would overwrite an ssh prompt.
	if !h.CanAsk {
		end := waits.Begin(ctx, "the hosts")
		defer end()
	}

	j, err := job.Open(ctx, current, o)
	if stale, ok := errors.AsType[*judge.Refusal](err); ok {
		return nil, &cmderr.RefusedError{
			Code: CodeStaleDirectory, Detail: stale.Error() + "; no host with that change could be reached", Try: []string{"tidalctl hosts list"}, Retryable: true,
		}
	}
	if reinstated, ok := errors.AsType[*rotation.ReinstatedError](err); ok {
		return nil, refuseRefresh(d, reinstated)
	}
	if edited, ok := errors.AsType[*job.EditedError](err); ok {
		return nil, &cmderr.RefusedError{Code: bundle.CodeEditedFile, Detail: edited.Error(), Try: []string{"tidalctl hosts sync --take-edits " + edited.Member}}
	}
	return j, err
}
