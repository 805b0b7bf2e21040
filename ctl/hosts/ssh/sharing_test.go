package ssh

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/testenv"
)

func controlPathIn(words []string) string {
	for _, word := range words {
		if path, ok := strings.CutPrefix(word, "ControlPath="); ok {
			return path
		}
	}
	return ""
}

// ssh only prints its configuration here, and connects to nothing.
func TestConnections_ShareUnlessTheOperatorHasSettings(t *testing.T) {
	testenv.NeedsLinux(t, "OpenSSH's ControlMaster")
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skip("skipped: ssh is not installed")
	}
	config := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(config, []byte("Host own\n  ControlMaster auto\n  ControlPath /nonexistent/%C\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	var c Connections
	socketFor := func(rest ...string) string {
		return controlPathIn(c.share(t.Context(), slices.Concat([]string{"ssh", "-F", config}, rest)))
	}
	first := socketFor("db1", "sudo")
	if again := socketFor("db1"); first == "" || again != first {
		t.Errorf("two commands for one host use the sockets %q and %q", first, again)
	}
	if other := socketFor("db2", "sudo"); other == "" || other == first {
		t.Errorf("another host uses the socket %q", other)
	}
	if own := socketFor("own", "sudo"); own != "" {
		t.Errorf("the operator's configuration is overridden with %q", own)
	}
	if off := socketFor("-o", "ControlPath=none", "db1"); off != "none" {
		t.Errorf("the operator's option is overridden with %q", off)
	}

	c.Close()
	if _, err := os.Stat(filepath.Dir(first)); err == nil {
		t.Error("the sockets' directory remains")
	}
}

// fakeMaster is the control socket of an ssh master, which keeps running for as long as it has a client.
type fakeMaster struct {
	t        *testing.T
	listener *net.UnixListener
}

// startMaster gives f shared connections if it has none, and listens on the control socket for host.
func (f fakeHosts) startMaster(host string) fakeMaster {
	f.t.Helper()
	if f.Connections == nil {
		f.Connections = &Connections{}
		f.t.Cleanup(f.Connections.Close)
	}

	socket := controlPathIn(f.Connections.share(f.t.Context(), []string{"testdata/ssh", host}))
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix", Name: socket})
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { _ = listener.Close() })
	return fakeMaster{t: f.t, listener: listener}
}

// accept returns the master's next client.
func (m fakeMaster) accept() *net.UnixConn {
	m.t.Helper()
	if err := m.listener.SetDeadline(time.Now().Add(testenv.Budget())); err != nil {
		m.t.Fatal(err)
	}
	client, err := m.listener.AcceptUnix()
	if err != nil {
		m.t.Fatalf("the master has no client, so it would expire: %v", err)
	}
	m.t.Cleanup(func() { _ = client.Close() })
	return client
}

// isConnected reports whether the other end of client is open, by sending it a byte as a master's greeting would.
func isConnected(t *testing.T, client io.Writer) bool {
	t.Helper()
	_, err := client.Write([]byte{0})
	if err != nil && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
		t.Fatal(err)
	}
	return err == nil
}

func TestRunner_KeepsTheMasterRunningUntilClose(t *testing.T) {
	f := newFakeHosts(t)
	f.Ways.Via = "testdata/ssh {name}"
	master := f.startMaster("db1")

	f.expectEcho("db1", "cat")
	first := master.accept()
	f.expectEcho("db2", "cat")
	if !isConnected(t, first) {
		t.Error("the master has no client between two commands")
	}

	// The connection breaks, and the next command starts another master.
	if err := master.listener.Close(); err != nil {
		t.Fatal(err)
	}
	master = f.startMaster("db1")
	f.expectEcho("db1", "cat")
	second := master.accept()
	if isConnected(t, first) {
		t.Error("the former master's client is leaked")
	}
	if !isConnected(t, second) {
		t.Error("the new master has no client")
	}

	f.Connections.Close()
	if isConnected(t, second) {
		t.Error("the master still has a client after Close")
	}
}

func TestRunner_KeepsTheMasterRunningAtTheSudoPrompt(t *testing.T) {
	f := newFakeHosts(t)
	master := f.startMaster("db1")

	heldAtPrompt := false
	f.AskPassword = func(context.Context, bundle.Member) (string, error) {
		heldAtPrompt = isConnected(t, master.accept())
		return rightPassword, nil
	}
	f.expectEcho("db1", "cat")
	if !heldAtPrompt {
		t.Error("the master has no client while the operator types the password")
	}
}

func TestReconnectDelay(t *testing.T) {
	t.Parallel()
	refused := Result{Exit: sshFailed, Stderr: "ssh: connect to host db1 port 22: Connection refused"}
	for name, tc := range map[string]struct {
		result      Result
		failures    int
		hasLoggedIn bool
		want        time.Duration // 0 for no retry
	}{
		"a first refusal":        {refused, 1, false, time.Second},
		"no sshd":                {refused, 2, false, 0},
		"a rate limit":           {refused, 2, true, rateLimitWindow},
		"sshd has stopped":       {refused, 3, true, 0},
		"a dead machine":         {Result{Exit: sshFailed, Stderr: "ssh: connect to host db1 port 22: No route to host"}, 1, true, 0},
		"a rejected key":         {Result{Exit: sshFailed, Stderr: "admin@db1: Permission denied (publickey)."}, 1, false, 0},
		"a forced command's own": {Result{Exit: 1, Stderr: "Connection refused"}, 1, false, 0},
	} {
		if delay, ok := reconnectDelay(tc.result, tc.failures, tc.hasLoggedIn); delay != tc.want || ok != (tc.want > 0) {
			t.Errorf("%s: the delay is %s, %t; want %s", name, delay, ok, tc.want)
		}
	}
}

func TestRunner_RetriesOnlyAConnectionOnWhichNothingRan(t *testing.T) {
	testenv.Slow(t)
	f := newFakeHosts(t)
	f.Ways.Via = "testdata/ssh {name}"
	const dropped = `echo "Connection closed by remote host" >&2; exit 255`

	f.onLogin("db1", `if [ ! -e "$HOST.seen" ]; then touch "$HOST.seen"; `+dropped+`; fi`)
	f.expectEcho("db1", "cat")

	script := filepath.Join(f.dir, "drop")
	if err := os.WriteFile(script, []byte(dropped), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := f.Run(t.Context(), bundle.Member{Name: "db2", HTTPAddr: "db2:9500", GRPCAddr: "db2:9600"}, nil, "sh", script)
	if logins := strings.Count(f.read("db2.logins"), "\n"); err == nil || logins != 1 {
		t.Errorf("a command that lost its connection ran %d times: %v", logins, err)
	}
}

func TestRunner_DoesNotAskForAPasswordThatCannotHelp(t *testing.T) {
	f := newFakeHosts(t)
	sudo := filepath.Join(f.dir, "sudo")
	script := "#!/bin/sh\necho \"sudo-rs: I'm sorry admin. I'm afraid I can't do that\" >&2\nexit 1\n"
	if err := os.WriteFile(sudo, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	f.Ways.Via = "testdata/ssh {name} " + sudo

	_, err := f.Archive(t.Context(), bundle.Member{Name: "db1", HTTPAddr: "db1:9500", GRPCAddr: "db1:9600"})
	if err == nil || !strings.Contains(err.Error(), "do not permit tar") {
		t.Errorf("the error is %v", err)
	}
}
