//go:build (full || soak) && linux

package netns

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// expectReachable waits until the machine with a number refuses a connection, which only a reachable machine can do.
func expectReachable(t *testing.T, number int) {
	t.Helper()
	must(t, testenv.Poll(testenv.Budget(), 10*time.Millisecond, func() error {
		conn, err := net.DialTimeout("tcp", Address(number)+":80", 100*time.Millisecond)
		if err == nil {
			return errors.Join(errors.New("the connection was accepted"), conn.Close())
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		}
		return err
	}))
}

// expectDevice waits until the description of a machine's device contains a text.
func expectDevice(t *testing.T, name, want string) {
	t.Helper()
	args := append(Launcher(name), "ip", "address", "show", "eth0")
	must(t, testenv.Poll(testenv.Budget(), 10*time.Millisecond, func() error {
		out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput()
		if err == nil && !strings.Contains(string(out), want) {
			return errors.New(want + " is missing in " + string(out))
		}
		return err
	}))
}

func TestBridge_ConnectsMachines(t *testing.T) {
	if !Inside() {
		Require(t, "")
		Rerun(t, os.Environ())
		return
	}

	bridge := NewBridge(t)
	bridge.Add("db1", 2)
	expectDevice(t, "db1", "10.0.0.2/24")
	expectReachable(t, 2)

	bridge.SetConnected("db1", false)
	expectDevice(t, "db1", "NO-CARRIER")
	bridge.SetConnected("db1", true)
	expectReachable(t, 2)

	bridge.Remove("db1")
	bridge.Add("db1", 3)
	expectDevice(t, "db1", "10.0.0.3/24")
	expectReachable(t, 3)

	machine := exec.CommandContext(t.Context(), "sleep", "3600")
	machine.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	must(t, machine.Start())
	t.Cleanup(func() { _ = machine.Wait() }) // The context of the test has killed it.
	bridge.Attach(machine.Process.Pid, 4)
	expectReachable(t, 4)

	// The process keeps its namespace alive, as the sockets of a machine that was killed can.
	bridge.Detach(machine.Process.Pid)
	if conn, err := net.DialTimeout("tcp", Address(4)+":80", 100*time.Millisecond); err == nil || errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a detached machine still responds: %v, %v", conn, err)
	}
	bridge.Detach(machine.Process.Pid) // The kernel may delete the port first.
}
