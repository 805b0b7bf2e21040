package ssh

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/base/waits"
)

// defaultResponseTimeout allows for a login that is delayed by a D-Bus timeout, which takes 25 seconds.
const defaultResponseTimeout = 30 * time.Second

// attempt runs c's command at most once, giving sudo the password unless it is empty. It returns an error
// only if there is no exit code.
//
// ssh first runs in batch mode even on a terminal, because that is the only way to tell a hanging login from
// one that is waiting for the operator.
func (r *Runner) attempt(ctx context.Context, c call, password string) (Result, error) {
	for {
		host := r.stateOf(c)
		e, err := r.connect(ctx, c, host, password)
		r.record(c, func(h *hostState) { h.countLogin(e.loggedIn) })
		if err != nil || e.loggedIn || !expectsMarker(c, host) {
			return e.Result, err
		}

		// Without the marker, the command has not run, so it is safe to log in again, or differently.
		delay, isTransient := reconnectDelay(e.Result, host.failedLogins+1, host.hasLoggedIn)
		switch {
		case isTransient:
			if err := pause(ctx, c, delay); err != nil {
				return e.Result, err
			}
		case r.AskPassword != nil && !host.sshPrompts && promptMayHelp(e.Result):
			r.record(c, func(h *hostState) { h.sshPrompts = true })
		case e.Exit >= 0 && e.Exit != sshFailed:
			r.record(c, func(h *hostState) { h.restricted = true })
		default:
			return e.Result, nil
		}
	}
}

func expectsMarker(c call, host hostState) bool { return is(c.via[0], "ssh") && !host.restricted }

// localCommand returns the program and arguments that run c on its host.
func localCommand(c call, host hostState, hasPassword bool) []string {
	words := c.via

	// A forced command may compare the command line with an allowlist, so it gets no avoidable options.
	acceptsOptions := !host.restricted && !host.plainSudo
	if hasPassword || acceptsOptions {
		words = withSudoOptions(words, hasPassword)
	}
	if expectsMarker(c, host) {
		words = withMarker(words)
	}
	return slices.Concat(withSSHOptions(words, host.sshPrompts), c.command)
}

// connect makes one connection to c's host, and enforces the time limits.
func (r *Runner) connect(ctx context.Context, c call, host hostState, password string) (execution, error) {
	stdin := c.stdin
	if password != "" {
		stdin = slices.Concat([]byte(password+"\n"), stdin)
	}

	releaseTerminal := r.reserveTerminal(ctx, host)
	defer releaseTerminal()

	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()

	// A host responds by finishing a brief command, or else by printing the marker.
	responseLimit := r.responseLimit(c, host)
	responded := func() {}
	if c.brief || expectsMarker(c, host) {
		responded = awaitResponse(ctx, c, responseLimit, cancel)
	}
	defer responded()

	var onLogin func()
	if expectsMarker(c, host) {
		onLogin = func() {
			releaseTerminal()
			if !c.brief {
				responded()
			}
		}
	}
	e, err := execute(limited, localCommand(c, host, password != ""), stdin, onLogin)
	r.Connections.keepAlive(c.via)

	late := func(what string, limit time.Duration) string {
		return strings.TrimSuffix(fmt.Sprintf("%s did not finish within %s: %s", what, limit, lastLines(e.Stderr)), ": ")
	}
	timedOut := limited.Err() != nil
	switch {
	case ctx.Err() != nil:
		return e, context.Cause(ctx)
	case timedOut && expectsMarker(c, host) && !e.loggedIn:
		return e, r.abandon(c, &Error{Unreached: true, Detail: late("the SSH login", responseLimit)})
	case timedOut && c.brief:
		return e, r.abandon(c, &Error{Unreached: true, Detail: late(c.line(), responseLimit)})
	case timedOut:
		return e, &Error{Unreached: true, Detail: late(c.line(), r.Timeout)}
	case err != nil:
		return e, &Error{Unreached: true, Detail: err.Error()}
	}
	return e, nil
}

// reserveTerminal keeps other hosts from prompting until release is called, which may happen repeatedly. Any
// login may prompt, because batch mode does not apply to a jump host.
func (r *Runner) reserveTerminal(ctx context.Context, host hostState) (release func()) {
	if r.AskPassword == nil {
		return func() {}
	}

	r.terminal.Lock()
	resume := func() {}
	if host.sshPrompts {
		resume = waits.Mute(ctx)
	}
	return sync.OnceFunc(func() {
		resume()
		r.terminal.Unlock()
	})
}

// responseLimit returns how long c's host may take to respond.
func (r *Runner) responseLimit(c call, host hostState) time.Duration {
	switch {
	case r.ResponseTimeout > 0:
		return min(r.ResponseTimeout, r.Timeout)
	case is(c.via[0], "ssh") && !host.sshPrompts:
		return min(defaultResponseTimeout, r.Timeout)
	default:
		return r.Timeout
	}
}

// awaitResponse reports the wait for c's host to the operator, and calls abort unless responded is called
// within limit.
func awaitResponse(ctx context.Context, c call, limit time.Duration, abort func()) (responded func()) {
	endWait := waits.Begin(ctx, fmt.Sprintf("%s's host to respond, for up to %s", c.member.Name, limit))
	timer := time.AfterFunc(limit, abort)
	return sync.OnceFunc(func() {
		timer.Stop()
		endWait()
	})
}
