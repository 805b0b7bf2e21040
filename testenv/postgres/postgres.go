//go:build unix

package postgres

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Start starts a server on a Unix socket in a temporary directory, and sets the environment so that psql
// connects to it. It skips the test if PostgreSQL is not installed.
func Start(t *testing.T) {
	t.Helper()
	if debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(debian) > 0 {
		t.Setenv("PATH", filepath.Dir(debian[0])+":"+os.Getenv("PATH"))
	}
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL is not installed")
	}
	dir, err := os.MkdirTemp("", "pg") // The socket path must be short, and accessible to the server's user.
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	var user *syscall.Credential
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		const nobody = 65534
		user = &syscall.Credential{Uid: nobody, Gid: nobody}
		must(t, os.Chown(dir, nobody, nobody))
	}
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "PG") { // They may point to another server.
			t.Setenv(name, "")
			must(t, os.Unsetenv(name))
		}
	}
	t.Setenv("PGHOST", dir)
	t.Setenv("PGUSER", "postgres")
	program := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(name, append(args, "-D", "data")...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: user}
		return cmd
	}
	if out, err := program("initdb", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	server := program("postgres", "-k", dir, "-c", "listen_addresses=", "-F")
	log, err := server.StderrPipe()
	must(t, err)
	must(t, server.Start())
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGINT) // it may have failed
		_, _ = io.Copy(io.Discard, log)
		_ = server.Wait()
	})
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if t.Log(lines.Text()); strings.Contains(lines.Text(), "ready to accept connections") {
			return
		}
	}
	t.Fatal("the server did not start")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
