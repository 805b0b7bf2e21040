package ssh

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/testenv"
)

const (
	rightPassword = "open sesame"
	// oneTypo is what PAM records for one wrong password: sudo asks again, and finds the end of its input.
	oneTypo = "wrong\nmissing\n"
)

// fakeHosts is a Runner that uses the stand-ins for ssh and sudo in testdata.
type fakeHosts struct {
	*Runner
	t   *testing.T
	dir string
}

// newFakeHosts returns hosts whose operator is at a terminal, and must be asked for exactly these answers.
func newFakeHosts(t *testing.T, answers ...string) fakeHosts {
	testenv.NeedsLinux(t, "a shell script")
	dir := t.TempDir()
	t.Setenv("HOSTS", dir)
	t.Cleanup(func() {
		if len(answers) > 0 {
			t.Errorf("the operator was not asked for %q", answers)
		}
	})

	r := &Runner{Ways: Ways{Way: Way{Via: "testdata/ssh {name} testdata/sudo", Dir: t.TempDir()}}, Timeout: testenv.Budget()}
	r.AskPassword = func(_ context.Context, m bundle.Member) (string, error) {
		if len(answers) == 0 {
			t.Errorf("unexpected prompt for %s", m.Name)
			return "", nil
		}
		answer := answers[0]
		answers = answers[1:]
		return answer, nil
	}
	return fakeHosts{Runner: r, t: t, dir: dir}
}

func (f fakeHosts) onLogin(host, script string) {
	f.t.Helper()
	if err := os.WriteFile(filepath.Join(f.dir, host+".rc"), []byte(script), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f fakeHosts) read(name string) string {
	f.t.Helper()
	text, err := os.ReadFile(filepath.Join(f.dir, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.t.Fatal(err)
	}
	return string(text)
}

// expectEcho requires that command, which copies its input, prints exactly that input on host.
func (f fakeHosts) expectEcho(host, command string) {
	f.t.Helper()
	const input = "a bundle\n" + marker + "\nwith several lines\n"
	result, err := f.Run(f.t.Context(), member(f.t, host), []byte(input), command)
	if err != nil || string(result.Stdout) != input || result.Stderr != "" {
		f.t.Errorf("%s on %s printed %q and %q: %v", command, host, result.Stdout, result.Stderr, err)
	}
}

func (f fakeHosts) expectUnreached(host, want string) {
	f.t.Helper()
	_, err := f.Run(f.t.Context(), member(f.t, host), nil, "true")
	if !IsUnreached(err) || !strings.Contains(err.Error(), want) {
		f.t.Errorf("%s: %v, want %q", host, err, want)
	}
}

func (f fakeHosts) expectFailures(want string) {
	f.t.Helper()
	if got := f.read("a.failures") + f.read("b.failures") + f.read("c.failures"); got != want {
		f.t.Errorf("the failed authentications are %q, want %q", got, want)
	}
}

func TestRunner_AsksOnceForThePasswordOfSudo(t *testing.T) {
	f := newFakeHosts(t, "typo", rightPassword)
	for range 2 {
		f.Each([]bundle.Member{member(t, "a"), member(t, "b"), member(t, "c")}, func(_ int, m bundle.Member) {
			f.expectEcho(m.Name, "cat")
		})
	}

	f.expectFailures(oneTypo)
	if logins := f.read("a.logins"); strings.Contains(logins, "sesame") {
		t.Errorf("the password is on a command line:\n%s", logins)
	}
}

func TestRunner_SendsThePasswordOnlyWhereSudoReadsIt(t *testing.T) {
	f := newFakeHosts(t, rightPassword)
	f.onLogin("a", "export NOPASSWD=cat")
	for _, command := range []string{"cat", "tee", "cat", "tee"} {
		f.expectEcho("a", command)
	}
	f.expectFailures("")
}

func TestRunner_StopsSharingAPasswordThatDiffers(t *testing.T) {
	f := newFakeHosts(t, "a", "b", "c")
	for _, host := range []string{"a", "b", "c", "a"} {
		f.onLogin(host, "export PASSWORD="+host)
		f.expectEcho(host, "cat")
	}
	f.expectFailures(oneTypo)
}

func TestRunner_GivesUpAfterTwoWrongPasswords(t *testing.T) {
	f := newFakeHosts(t, "typo", "another typo")
	f.expectUnreached("a", "did not accept the password, or does not permit the command")
	f.expectUnreached("a", "did not accept the password, or does not permit the command")
	f.expectFailures(oneTypo + oneTypo)
}

func TestRunner_DropsWhatTheLoginPrints(t *testing.T) {
	for _, greeting := range []string{"echo hi", "printf hi", "echo warning: hi >&2", "printf hi >&2", "trap 'echo bye' EXIT"} {
		f := newFakeHosts(t, rightPassword)
		f.onLogin("a", greeting)
		f.expectEcho("a", "cat")
	}
}

func TestRunner_FindsTheOutputBehindAWrapperScript(t *testing.T) {
	f := newFakeHosts(t, rightPassword)
	f.Ways.Via = "sh " + f.Ways.Via
	f.onLogin("a", "printf '[1] {mustard}'; printf hi >&2")

	archive, err := f.Archive(t.Context(), member(t, "a"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tar.NewReader(bytes.NewReader(archive)).Next(); err != nil {
		t.Error(err)
	}

	const output = `{"a":{}}` + "\n{}\n"
	result, err := f.Run(t.Context(), member(t, "a"), []byte(output), "sh", "-c", "cat", "-o", "json")
	if err != nil || string(result.Stdout) != output {
		t.Errorf("the output is %q: %v", result.Stdout, err)
	}
}

func TestRunner_WaitsOnlyOnceForAHangingLogin(t *testing.T) {
	f := newFakeHosts(t)
	f.onLogin("a", "exec sleep 600")
	f.ResponseTimeout = time.Millisecond
	f.expectUnreached("a", "the SSH login did not finish within 1ms")

	f.ResponseTimeout = time.Second
	f.expectUnreached("a", "the SSH login did not finish within 1ms")
}

func TestRunner_RunsCommandsConcurrentlyOnATerminal(t *testing.T) {
	f := newFakeHosts(t)
	f.Ways.Via = "testdata/ssh {name}"
	pipe := filepath.Join(f.dir, "pipe")
	if _, err := f.Run(t.Context(), member(t, "a"), nil, "mkfifo", pipe); err != nil {
		t.Fatal(err)
	}

	// Neither end of the pipe opens without the other.
	commands := []string{"cat", "tee"}
	f.Each([]bundle.Member{member(t, "a"), member(t, "b")}, func(i int, m bundle.Member) {
		if _, err := f.Run(t.Context(), m, nil, commands[i], pipe); err != nil {
			t.Error(err)
		}
	})
}

func TestRunner_LetsSSHPromptOnlyOnATerminal(t *testing.T) {
	f := newFakeHosts(t, rightPassword)
	const needsPrompt = `case $options in *BatchMode*) echo Permission denied >&2; exit 255; esac`
	f.onLogin("a", needsPrompt)
	f.expectEcho("a", "cat")

	f.AskPassword = nil
	f.onLogin("b", needsPrompt)
	f.expectUnreached("b", "Permission denied")
}

func TestRunner_SatisfiesAForcedCommand(t *testing.T) {
	f := newFakeHosts(t)
	f.onLogin("a", `export NOPASSWD=cat; [ "$*" = "testdata/sudo cat" ] || { echo "denied: $*"; exit 1; }`)
	f.expectEcho("a", "cat")
}

func TestRefusalIn(t *testing.T) {
	const warning = "sudo: unable to resolve host db1: Name or service not known\n"
	for _, c := range []struct {
		stderr string
		want   refusal
	}{
		{"sudo: a password is required\n", needsPassword},
		{"sudo\u00a0: il est nécessaire de saisir un mot de passe\n", needsPassword},
		{"sudo：需要密码\n", needsPassword},
		{"sudo-rs: interactive authentication is required\n", needsPassword},
		{warning + "sudo: a password is required\n", needsPassword},
		{"sudo: sorry, you must have a tty to run sudo\n", needsTerminal},
		{"sudo: tidalctl: command not found\n", notRefused},
		{warning, notRefused},
		{warning + "error: not started\n  try    sudo tidalctl start\n", notRefused},
		{"", notRefused},
	} {
		if got := refusalIn(Result{Exit: 1, Stderr: c.stderr}); got != c.want {
			t.Errorf("%q is refusal %d, want %d", c.stderr, got, c.want)
		}
	}
}

func TestErrorOf_ExplainsASilentFailureOfSSH(t *testing.T) {
	err := errorOf(Result{Exit: sshFailed}, nil)
	if !IsUnreached(err) || !strings.Contains(err.Error(), "loses its connection") {
		t.Errorf("got %v, want an unreached host and the likely cause", err)
	}
}

func TestRemoteCommandAt(t *testing.T) {
	for line, want := range map[string]string{
		"ssh root@db1":                   "",
		"ssh -Ap 22 -J bastion db1 sudo": "sudo",
		"ssh -p22 -lbob db1 sudo -u x":   "sudo -u x",
		"ssh db1 -i key -- sudo":         "sudo",
		"ssh bastion ssh db1 sudo":       "ssh db1 sudo",
	} {
		words := strings.Fields(line)
		if got := strings.Join(words[remoteCommandAt(words):], " "); got != want {
			t.Errorf("the remote command of %q is %q, want %q", line, got, want)
		}
	}
}

func TestStream_FindsAMarkerThatArrivesInPieces(t *testing.T) {
	s := stream{onMarker: func() {}}
	for _, c := range []byte("hi" + marker + "\r\noutput") {
		if _, err := s.Write([]byte{c}); err != nil {
			t.Fatal(err)
		}
	}
	if string(s.content) != "output" {
		t.Errorf("the stream has %q", s.content)
	}
}

func TestRunner_AuthenticatesWithAnAgentWithoutATerminal(t *testing.T) {
	f := newFakeHosts(t)
	f.AskPassword = nil
	f.HasAgent = true
	f.onLogin("a", "export TRUSTS_AGENT=1")

	for range 2 {
		f.expectEcho("a", "cat")
		f.expectUnreached("b", "NOPASSWD")
	}
	f.expectFailures("missing\n")
}

func TestRunner_WorksWithASudoThatHasNoOptions(t *testing.T) {
	f := newFakeHosts(t)
	shim := filepath.Join(f.dir, "sudo")
	if err := os.WriteFile(shim, []byte(`"$@"`), 0o600); err != nil {
		t.Fatal(err)
	}

	f.Ways.Via = "testdata/ssh {name} sh " + shim
	f.expectEcho("a", "cat")
}
