package ssh

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// passwordAttempts is how many times the operator is prompted for one host's password.
const passwordAttempts = 2

// refusal is sudo's reason for not running a command.
type refusal int

const (
	notRefused refusal = iota
	needsPassword
	needsTerminal
	forbidden
)

// sudoMessage matches the prefix of sudo's messages, whose punctuation depends on the language.
var sudoMessage = regexp.MustCompile(`sudo(-rs)?\p{Zs}?[:：]`)

// commandNotFound is the exit code of a shell or env that cannot find its command.
const commandNotFound = 127

// optionAsCommand matches their message if that command is -n.
var optionAsCommand = regexp.MustCompile(`: \W?-n\W?: `)

// sharedPassword is the password that is tried on a host before the operator is asked. Its lock is held while
// a password is tested, so that a typo reaches only one host.
type sharedPassword struct {
	sync.Mutex
	password string
	// differs is set once a host has rejected it. It is then tried on no other host.
	differs bool
}

// sudoAt returns the position of sudo in a command, or -1.
func sudoAt(words []string) int {
	return slices.IndexFunc(words, func(word string) bool { return is(word, "sudo") })
}

// withSudoOptions makes sudo read its password from the first line of stdin or, without a password, fail if it
// needs one.
func withSudoOptions(words []string, hasPassword bool) []string {
	var added []string
	at := sudoAt(words)
	switch {
	case at < 0:
	case hasPassword:
		// With cached credentials, sudo would pass the password line on to the command. -k ignores the cache.
		added = []string{"-S", "-k", "--prompt="}
	case slices.Contains(words[at:], "-A"), slices.Contains(words[at:], "--askpass"):
		// The operator has set up another way to authenticate, which -n would disable.
	default:
		// Without -n, PAM counts the missing password as a failed authentication.
		added = []string{"-n"}
	}
	return slices.Concat(words[:at+1], added, words[at+1:])
}

// refusalIn returns whether sudo refused to run a command, and why. Only the last line of stderr counts,
// because sudo may print a warning before it runs a command that then fails.
func refusalIn(result Result) refusal {
	stderr := strings.TrimSpace(result.Stderr)
	last := stderr[strings.LastIndex(stderr, "\n")+1:]

	switch {
	case result.Exit != 1, !sudoMessage.MatchString(last):
		return notRefused
	case containsAny(last, "command not found", "unable to resolve host"):
		return notRefused
	case strings.Contains(last, "must have a tty"):
		return needsTerminal
	case containsAny(last, "I'm afraid I can't do that", "may not run sudo"): // sudo-rs
		return forbidden
	default:
		// The message may be translated, and this is by far the most common reason.
		return needsPassword
	}
}

// runAsRoot runs c, with a password only if sudo refuses to run it without one. That is decided for each
// command line, because for a NOPASSWD command, sudo would pass the password on as input.
func (r *Runner) runAsRoot(ctx context.Context, c call) (Result, error) {
	if slices.Contains(r.stateOf(c).needPassword, c.line()) {
		return r.runWithPassword(ctx, c)
	}

	result, err := r.attempt(ctx, c, "")
	if err == nil && r.mayNeedPlainSudo(c, result) {
		r.record(c, func(h *hostState) { h.plainSudo = true })
		result, err = r.attempt(ctx, c, "")
	}

	refused := refusalIn(result)
	if err != nil || sudoAt(c.via) < 0 || refused == notRefused {
		return result, err
	}

	if refused == needsTerminal {
		const advice = "; add 'Defaults:USER !requiretty' to the host's sudoers, or log in as root"
		return result, denied(lastLines(result.Stderr) + advice)
	}
	if refused == forbidden {
		return result, forbiddenError(c, result)
	}
	if r.AskPassword == nil {
		const advice = "; if sudo needs a password, run the command on a terminal without redirecting stderr, or permit tar and tidalctl with NOPASSWD"
		return result, r.abandon(c, denied(lastLines(result.Stderr)+advice))
	}

	r.record(c, func(h *hostState) { h.needPassword = append(h.needPassword, c.line()) })
	return r.runWithPassword(ctx, c)
}

// forbiddenError returns the error for a command that sudo's rules do not permit, with any password.
func forbiddenError(c call, result Result) error {
	detail := "sudo's rules do not permit " + c.line() + " (" + lastLines(result.Stderr) + "); permit tar and tidalctl in the host's sudoers"
	return denied(detail)
}

// denied returns the error for a command that sudo did not run.
func denied(detail string) *Error {
	return &Error{Unreached: true, Denied: true, Detail: detail}
}

// mayNeedPlainSudo reports whether c did not run, but might without -n.
func (r *Runner) mayNeedPlainSudo(c call, result Result) bool {
	host := r.stateOf(c)
	if sudoAt(c.via) < 0 || host.plainSudo || host.restricted {
		return false
	}

	// Where the login is already root, sudo is often a script that takes -n for the command.
	isShim := result.Exit == commandNotFound && optionAsCommand.MatchString(result.Stderr)

	// -n also skips pam_ssh_agent_auth. With no way to ask for a password, that module is the only chance, and is
	// worth one failed authentication.
	mayUseAgent := r.HasAgent && r.AskPassword == nil && refusalIn(result) == needsPassword
	return isShim || mayUseAgent
}

// runWithPassword runs c with its host's password, which it first obtains if necessary.
func (r *Runner) runWithPassword(ctx context.Context, c call) (Result, error) {
	if r.stateOf(c).password == "" {
		if c.brief {
			return r.authenticate(ctx, c)
		}

		// After a wrong password, sudo would treat c's input as further attempts. sudo -v tests the password
		// without a command, so it needs no sudoers rule.
		validate := call{member: c.member, via: c.via[:sudoAt(c.via)+1], command: []string{"-v"}, brief: true}
		result, err := r.authenticate(ctx, validate)
		if err != nil || result.Exit != 0 {
			return result, err
		}
	}

	result, err := r.attempt(ctx, c, r.stateOf(c).password)
	if err == nil && refusalIn(result) == forbidden {
		return result, forbiddenError(c, result)
	}
	if err == nil && refusalIn(result) != notRefused {
		return result, r.abandon(c, denied(lastLines(result.Stderr)))
	}
	return result, err
}

// authenticate tries passwords with the brief command c until sudo accepts one, and returns c's result.
func (r *Runner) authenticate(ctx context.Context, c call) (Result, error) {
	r.shared.Lock()
	defer r.shared.Unlock()

	if r.shared.password != "" && !r.shared.differs {
		result, rejected, err := r.tryPassword(ctx, c, r.shared.password)
		if !rejected {
			return result, err
		}
		r.shared.differs = true
	}

	reason := "no password was entered for sudo"
	for range passwordAttempts {
		password, err := r.ask(ctx, c)
		if err != nil {
			return Result{}, err
		}
		if password == "" {
			continue
		}

		result, rejected, err := r.tryPassword(ctx, c, password)
		if !rejected {
			return result, err
		}

		// A translated refusal cannot be told from a wrong password.
		reason = "sudo did not accept the password, or does not permit the command: " + lastLines(result.Stderr)
		if r.Note != nil {
			r.Note("sudo on " + c.member.Name + " did not accept the password")
		}
	}
	return Result{}, r.abandon(c, denied(reason))
}

// tryPassword runs c with password, and stores the password if sudo accepts it. REQUIRES: r.shared held.
func (r *Runner) tryPassword(ctx context.Context, c call, password string) (_ Result, rejected bool, _ error) {
	result, err := r.attempt(ctx, c, password)
	if err != nil || IsUnreached(errorOf(result, nil)) {
		return result, false, err
	}
	if refusalIn(result) == forbidden {
		return result, false, forbiddenError(c, result)
	}
	if refusalIn(result) != notRefused {
		return result, true, nil
	}

	r.record(c, func(h *hostState) { h.password = password })
	r.shared.password = password
	return result, false, nil
}

// ask prompts for the password on c's host, once no other host is using the terminal.
func (r *Runner) ask(ctx context.Context, c call) (string, error) {
	r.terminal.Lock()
	defer r.terminal.Unlock()
	if err := context.Cause(ctx); err != nil {
		return "", err
	}
	return r.AskPassword(ctx, c.member)
}
