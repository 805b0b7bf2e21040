package ssh

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// maxQuotedLines limits how many lines of output an error includes.
const maxQuotedLines = 4

// Result holds a command's exit code and its output, without any greeting from the login shell.
type Result struct {
	Stdout []byte
	Stderr string
	Exit   int
}

// Runner runs commands on the hosts. Ways and Timeout are required. It is safe for concurrent use.
//
// A Runner serves one tidalctl command. Once a host has failed to respond in time, or has rejected the
// operator's passwords, the Runner does not connect to it again.
type Runner struct {
	Ways Ways
	// Timeout is the time limit for each command.
	Timeout time.Duration
	// ResponseTimeout is the time limit for an SSH login, and for reading a host's files. If it is zero, the
	// limit is 30 seconds, or Timeout if the operator may have to answer a prompt.
	ResponseTimeout time.Duration
	// AskPassword prompts the operator for the sudo password on m's host. It is nil if there is no terminal,
	// in which case ssh may not prompt either.
	AskPassword func(ctx context.Context, m bundle.Member) (string, error)

	// Note, which may be nil, prints a message for the operator.
	Note func(string)
	// HasAgent is set if the operator runs an SSH agent, against which sudo may be able to authenticate.
	HasAgent bool
	// Connections, which may be nil, holds the connections that all Runners of the command share.
	Connections *Connections

	// terminal is held during anything that may prompt, so that prompts do not interleave.
	terminal sync.Mutex
	// shared is locked before terminal.
	shared sharedPassword

	mu    sync.Mutex
	hosts map[string]hostState // by hostKey
}

// hostState records what earlier commands have found out about a host.
type hostState struct {
	// sshPrompts is set if ssh cannot log in without the operator.
	sshPrompts bool
	// restricted is set if the login does not run shell commands, as with a forced command in authorized_keys.
	restricted bool
	// plainSudo is set if sudo must run without -n.
	plainSudo bool
	// password is the password that sudo accepted. It is kept only in memory.
	password string
	// needPassword lists the command lines that sudo has refused to run without it.
	needPassword []string
	// hasLoggedIn is set once an SSH login has worked, and failedLogins counts the failures since the last one.
	hasLoggedIn  bool
	failedLogins int
	// abandoned, if not nil, is the error that all further commands return.
	abandoned error
}

// call is one command for one host.
type call struct {
	member  bundle.Member
	via     []string
	command []string
	stdin   []byte
	// brief is set if the command changes nothing, has no input, and finishes at once on a working host.
	brief bool
}

func (c call) line() string { return strings.Join(c.command, " ") }

// hostKey includes the address, because a member can move to another host.
func (c call) hostKey() string { return c.member.Name + "=" + c.member.Host() }

// Error reports that a command failed on a host.
type Error struct {
	// Unreached is set if the command was not run as root on the host, or if that is unknown.
	Unreached bool
	// Denied is set if the host responded, but sudo did not run the command.
	Denied bool
	Detail string
}

func (e *Error) Error() string { return e.Detail }

// IsUnreached reports whether err means that a host could not be reached.
func IsUnreached(err error) bool {
	failed, ok := errors.AsType[*Error](err)
	return ok && failed.Unreached
}

// IsDenied reports whether err means that sudo refused to run a command on a host that is up.
func IsDenied(err error) bool {
	failed, ok := errors.AsType[*Error](err)
	return ok && failed.Denied
}

// Each calls do concurrently with each member and its index, and waits for all the calls to return. Run makes
// sure that only one host prompts the operator at a time.
func (r *Runner) Each(members []bundle.Member, do func(int, bundle.Member)) {
	var running sync.WaitGroup
	for i, m := range members {
		running.Go(func() { do(i, m) })
	}
	running.Wait()
}

// Run runs command on m's host. The arguments must not need shell quoting. Any error is an *Error, unless ctx
// is done. The Result is valid even if the command failed.
func (r *Runner) Run(ctx context.Context, m bundle.Member, stdin []byte, command ...string) (Result, error) {
	return r.run(ctx, call{member: m, command: command, stdin: stdin})
}

func (r *Runner) run(ctx context.Context, c call) (Result, error) {
	if err := r.stateOf(c).abandoned; err != nil {
		return Result{}, err
	}
	via, err := r.Ways.To(c.member.Name).Words(c.member)
	if err != nil {
		return Result{}, &Error{Unreached: true, Detail: err.Error()}
	}
	c.via = r.Connections.share(ctx, via)

	result, err := r.runAsRoot(ctx, c)
	if result.Exit == 0 && printsJSON(c.command) {
		result.Stdout = skipToJSON(result.Stdout)
	}
	return result, errorOf(result, err)
}

// stateOf returns a copy of the state of c's host.
func (r *Runner) stateOf(c call) hostState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hosts[c.hostKey()]
}

// record applies change to the state of c's host.
func (r *Runner) record(c call, change func(*hostState)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hosts == nil {
		r.hosts = map[string]hostState{}
	}

	state := r.hosts[c.hostKey()]
	change(&state)
	r.hosts[c.hostKey()] = state
}

// abandon gives up on c's host, and returns the error that its commands fail with.
func (r *Runner) abandon(c call, err *Error) error {
	r.record(c, func(h *hostState) { h.abandoned = err })
	return err
}

// errorOf returns err if it is not nil, and otherwise converts a non-zero exit code to an error.
func errorOf(result Result, err error) error {
	if err != nil || result.Exit == 0 {
		return err
	}

	detail := lastLines(result.Stderr)
	if detail == "" {
		detail = fmt.Sprintf("the command exited with %d", result.Exit)
		if result.Exit == sshFailed {
			detail += ", as ssh does when it loses its connection"
		}
	}

	// Exit codes of 126 and above come from a shell that could not run the command, from a signal, or from
	// ssh itself.
	notRun := result.Exit >= 126 || result.Exit < 0
	return &Error{Unreached: notRun, Detail: detail}
}

// lastLines condenses a failed command's output into a one-line reason. It drops tidalctl's advice, which is
// meant for someone logged in to that host.
func lastLines(output string) string {
	output, _, _ = strings.Cut(output, "\n  state ")
	var lines []string
	for line := range strings.Lines(output) {
		line = strings.TrimPrefix(strings.TrimPrefix(line, "error: "), "  why ")
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return strings.Join(lines[max(len(lines)-maxQuotedLines, 0):], "; ")
}
