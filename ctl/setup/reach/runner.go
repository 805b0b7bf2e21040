package reach

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
)

const (
	// maxOutputBytes bounds what is kept of each stream of a command.
	maxOutputBytes = 80 << 20
	// maxQuotedLines bounds the output that an error repeats.
	maxQuotedLines = 4
	// passwordAttempts is how often the operator is asked for the password of one host.
	passwordAttempts = 2
)

// Result is what a command has left.
type Result struct {
	Stdout []byte
	Stderr string
	Exit   int
}

// Runner runs commands on the hosts. Ways and Timeout are required. It is safe for concurrent use.
type Runner struct {
	Ways Ways
	// Timeout bounds each command.
	Timeout time.Duration
	// AskPassword asks the operator for the password of sudo on a host. nil: there is no terminal, so ssh may not ask either.
	AskPassword func(ctx context.Context, m bundle.Member) (string, error)

	mu sync.Mutex
	// passwords has those that sudo has accepted, by member. They are only in memory.
	passwords map[string]string
	// lastPassword is tried on the next host before the operator is asked again.
	lastPassword string
}

// Error is the failure of a command for a host.
type Error struct {
	// Unreached is set if the command was not run as root on the host, or if that is unknown.
	Unreached bool
	Detail    string
}

func (e *Error) Error() string { return e.Detail }

// IsUnreached reports whether err says that a host was not reached.
func IsUnreached(err error) bool {
	failed, ok := errors.AsType[*Error](err)
	return ok && failed.Unreached
}

// Each calls do for all members, with their index. While a person attends, it takes one after the other, so that the questions of ssh
// and sudo do not mix. Otherwise a dead host does not delay the others.
func (r *Runner) Each(members []bundle.Member, do func(int, bundle.Member)) {
	var running sync.WaitGroup
	for i, m := range members {
		if r.AskPassword != nil {
			do(i, m)
		} else {
			running.Go(func() { do(i, m) })
		}
	}
	running.Wait()
}

// Run runs a command on the host of a member. Its words must need no quotes in a shell. The error is an *Error, unless ctx has ended.
// The result is also valid after a command that has failed.
func (r *Runner) Run(ctx context.Context, m bundle.Member, stdin []byte, command ...string) (Result, error) {
	via, err := r.Ways.To(m.Name).Words(m)
	if err != nil {
		return Result{}, &Error{Unreached: true, Detail: err.Error()}
	}

	r.mu.Lock()
	password := r.passwords[m.Name]
	r.mu.Unlock()

	result, err := r.attempt(ctx, via, password, stdin, command)
	if err != nil || password != "" || !isOfSudo(via, result) {
		return result, errorOf(result, err)
	}

	// The words of sudo depend on the locale. If it runs another command, what it has lacked is no password.
	probe, err := r.attempt(ctx, via, "", nil, []string{"true"})
	if err != nil || probe.Exit == 0 {
		return result, errorOf(result, err)
	}
	password, err = r.authenticate(ctx, m, via, result)
	if err != nil {
		return result, err
	}

	result, err = r.attempt(ctx, via, password, stdin, command)
	return result, errorOf(result, err)
}

// isOfSudo reports whether sudo itself has failed, and so has not run the command.
func isOfSudo(via []string, result Result) bool {
	return sudoAt(via) >= 0 && result.Exit == 1 && strings.Contains("\n"+result.Stderr, "\nsudo")
}

// authenticate returns a password that sudo accepts on a host. It tries each with a command that has no input, because sudo would
// take the lines after a wrong password for further attempts.
func (r *Runner) authenticate(ctx context.Context, m bundle.Member, via []string, refusal Result) (string, error) {
	if r.AskPassword == nil {
		return "", &Error{Unreached: true, Detail: lastLines(refusal.Stderr) + "; if sudo needs a password, run the command on a terminal, " +
			"or permit tar and tidalctl with NOPASSWD"}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	password := r.lastPassword
	for asked := 0; ; asked++ {
		if password != "" {
			result, err := r.attempt(ctx, via, password, nil, []string{"true"})
			if err != nil {
				return "", err
			}
			if result.Exit == 0 {
				break
			}
			refusal = result
		}
		if asked == passwordAttempts {
			return "", &Error{Unreached: true, Detail: lastLines(refusal.Stderr)}
		}

		typed, err := r.AskPassword(ctx, m)
		if err != nil {
			return "", err
		}
		password = typed
	}

	if r.passwords == nil {
		r.passwords = map[string]string{}
	}
	r.passwords[m.Name] = password
	r.lastPassword = password
	return password, nil
}

// attempt runs a command once. The error is for one that has no exit code.
func (r *Runner) attempt(ctx context.Context, via []string, password string, stdin []byte, command []string) (Result, error) {
	words := withSSHOptions(withSudoOptions(via, password != ""), r.AskPassword != nil)
	if password != "" {
		stdin = slices.Concat([]byte(password+"\n"), stdin)
	}

	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	result, err := execute(limited, slices.Concat(words, command), stdin)

	switch {
	case ctx.Err() != nil:
		return result, context.Cause(ctx)
	case limited.Err() != nil:
		detail := fmt.Sprintf("%s did not finish within %s: %s", strings.Join(command, " "), r.Timeout, lastLines(result.Stderr))
		return result, &Error{Unreached: true, Detail: strings.TrimSuffix(detail, ": ")}
	case err != nil:
		return result, &Error{Unreached: true, Detail: err.Error()}
	}
	return result, nil
}

// errorOf returns err, or else the error of an exit code other than 0.
func errorOf(result Result, err error) error {
	if err != nil || result.Exit == 0 {
		return err
	}

	detail := lastLines(result.Stderr)
	if detail == "" {
		detail = fmt.Sprintf("the command exited with %d", result.Exit)
	}

	// From 126 on, a code is that of a shell that could not run the command, of a signal, or of ssh itself.
	notRun := result.Exit >= 126 || result.Exit < 0
	return &Error{Unreached: notRun, Detail: detail}
}

// lastLines returns the reason in the output of a command as one line. The advice of tidalctl is left out, because it is for a person
// on that host.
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

// execute runs a program on this machine. The error is only for one that was not started.
func execute(ctx context.Context, words []string, stdin []byte) (Result, error) {
	var stdout, stderr boundedBuffer
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdin = bytes.NewReader(stdin)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr

	// A master connection of ssh stays in the background, and may keep the streams open.
	cmd.WaitDelay = time.Second

	err := cmd.Run()
	if cmd.ProcessState == nil {
		return Result{}, err
	}
	return Result{Stdout: stdout.content, Stderr: string(stderr.content), Exit: cmd.ProcessState.ExitCode()}, nil
}

// boundedBuffer keeps the first maxOutputBytes that are written to it.
type boundedBuffer struct{ content []byte }

func (b *boundedBuffer) Write(p []byte) (int, error) {
	b.content = append(b.content, p[:min(len(p), maxOutputBytes-len(b.content))]...)
	return len(p), nil
}
