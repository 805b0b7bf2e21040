package hosts

import (
	"context"
	"io"
	"regexp"
	"strings"

	"github.com/tidaldb/tidal/testenv"
)

// Password is the operator's password after RequireSudoPassword.
const Password = "open-sesame"

// passwordPrompt matches the password prompts of sudo, tidalctl and ssh.
var passwordPrompt = regexp.MustCompile(`\[sudo\] password for \w+: |password for sudo on \S+: |'s password: `)

// RequireSudoPassword makes sudo ask the operator for Password on the named hosts.
func (l *Lab) RequireSudoPassword(names ...string) {
	l.t.Helper()
	for _, name := range names {
		l.setPassword(l.host(name))
		l.RunAsRoot(name, "sed -i s/NOPASSWD:// /etc/sudoers.d/admin")
	}
}

func (l *Lab) setPassword(h *host) {
	l.t.Helper()
	if !h.hasPassword {
		l.RunAsRoot(h.name, "echo "+operator+":"+Password+" | chpasswd")
		h.hasPassword = true
	}
}

// RunWhereSudoAsks is like RunOnTerminal, but sudo asks for a password on every running host until the script
// has finished.
func (l *Lab) RunWhereSudoAsks(script string) string {
	l.t.Helper()

	// sudo reads its files in alphabetical order, and the last matching rule wins.
	const rule = "/etc/sudoers.d/zz-password"
	for _, h := range l.hosts[1:] {
		if h.init.ProcessState == nil {
			l.setPassword(h)
			l.writeFile(h, rule, []byte(operator+" ALL=(ALL) PASSWD: ALL\n"))
			defer l.writeFile(h, rule, nil)
		}
	}
	return l.RunOnTerminal(script)
}

// TryOnTerminal is like Try, but runs script on a terminal. It answers the first password prompts with
// passwords, and any further ones with Password. It answers no other question.
func (l *Lab) TryOnTerminal(script string, passwords ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*testenv.Budget())
	defer cancel()

	cmd := l.hosts[0].command(ctx, operator, `SHELL=/bin/bash TERM=dumb exec script --quiet --return --command "$1" /dev/null`)
	cmd.Args = append(cmd.Args, "terminal", "set -e\n"+script)
	keyboard, err := cmd.StdinPipe()
	if err != nil {
		return "", err
	}

	user := &typist{keyboard: keyboard, passwords: passwords}
	cmd.Stdout = user
	cmd.Stderr = user
	err = cmd.Run()
	return strings.ReplaceAll(string(user.screen), "\r", ""), err
}

// RunOnTerminal is like TryOnTerminal, but fails the test if the script fails.
func (l *Lab) RunOnTerminal(script string, passwords ...string) string {
	l.t.Helper()
	out, err := l.TryOnTerminal(script, passwords...)
	if err != nil {
		l.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

// typist records a terminal's output, and types a password at each prompt.
type typist struct {
	keyboard  io.Writer
	passwords []string

	screen   []byte
	answered int // the offset in screen at which the last prompt ends
}

func (t *typist) Write(p []byte) (int, error) {
	t.screen = append(t.screen, p...)
	prompt := passwordPrompt.FindIndex(t.screen[t.answered:])
	if prompt == nil {
		return len(p), nil
	}
	t.answered += prompt[1]

	password := Password
	if len(t.passwords) > 0 {
		password = t.passwords[0]
		t.passwords = t.passwords[1:]
	}
	_, err := io.WriteString(t.keyboard, password+"\n")
	return len(p), err
}
