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
	// maxOutputBytes limits how much of a command's stdout or stderr is kept.
	maxOutputBytes = 80 << 20
	// maxQuotedLines limits how many lines of output an error includes.
	maxQuotedLines = 4
	// passwordAttempts is how many times the operator is prompted for one host's password.
	passwordAttempts = 2
)

// Result holds a command's output and exit code.
type Result struct {
	Stdout []byte
	Stderr string
	Exit   int
}

// Runner runs commands on the hosts. Ways and Timeout are required. It is safe for concurrent use.
type Runner struct {
	Ways Ways
	// Timeout is the time limit for each command.
	Timeout time.Duration
	// AskPassword prompts the operator for the sudo password on m's host. It is nil if there is no terminal,
	// in which case ssh may not prompt either.
	AskPassword func(ctx context.Context, m bundle.Member) (string, error)

	mu sync.Mutex
	// passwords caches the passwords that sudo accepted, by member. They are kept only in memory.
	passwords map[string]string
	// lastPassword is tried on the next host before the operator is asked again.
	lastPassword string
}

// Error reports that a command failed on a host.
type Error struct {
	// Unreached is set if the command was not run as root on the host, or if that is unknown.
	Unreached bool
	Detail    string
}

func (e *Error) Error() string { return e.Detail }

// IsUnreached reports whether err means that a host could not be reached.
func IsUnreached(err error) bool {
	failed, ok := errors.AsType[*Error](err)
	return ok && failed.Unreached
}

// Each calls do with each member and its index. In an interactive session the calls are sequential, so that
// ssh and sudo prompts do not interleave. Otherwise they are concurrent, so that a dead host does not delay
// the others.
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

// Run runs command on m's host. The arguments must not need shell quoting. Any error is an *Error, unless ctx
// is done. The Result is valid even if the command failed.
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

	// sudo's messages are localized, so probe instead of parsing them. If it can run another command, a
	// missing password was not the problem.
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

// isOfSudo reports whether result is a failure in sudo itself, meaning that the command never ran.
func isOfSudo(via []string, result Result) bool {
	return sudoAt(via) >= 0 && result.Exit == 1 && strings.Contains("\n"+result.Stderr, "\nsudo")
}

// authenticate returns a password that sudo accepts on m's host. It tests each candidate with a command that
// has no input, because after a wrong password sudo would treat the following lines as further attempts.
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

// attempt runs command once. It returns an error only if the command produced no exit code.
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

// errorOf returns err if it is not nil, and otherwise converts a non-zero exit code to an error.
func errorOf(result Result, err error) error {
	if err != nil || result.Exit == 0 {
		return err
	}

	detail := lastLines(result.Stderr)
	if detail == "" {
		detail = fmt.Sprintf("the command exited with %d", result.Exit)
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

// execute runs a program locally. It returns an error only if the program could not be started.
func execute(ctx context.Context, words []string, stdin []byte) (Result, error) {
	var stdout, stderr boundedBuffer
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdin = bytes.NewReader(stdin)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr

	// An ssh ControlMaster process stays in the background, and may keep the streams open.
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
