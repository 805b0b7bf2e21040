package simnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestNetwork_CutsOneDirectionOfDialling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		n := New()
		a, b := n.Process("a"), n.Process("b")
		dial := func(p *Process, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return p.Dial(ctx, "tcp", addr)
		}
		_, err := a.Listen("127.0.0.1:1")
		check(err)
		l, err := b.Listen("127.0.0.2:1")
		check(err)
		near, err := dial(a, "127.0.0.2:1")
		check(err)
		far, err := l.Accept()
		check(err)

		n.SetCut("a", "b", true)
		_, err = near.Write([]byte("late"))
		check(err)
		check(far.SetReadDeadline(time.Now().Add(time.Second)))
		if _, err := far.Read(make([]byte, 4)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a read during the cut: %v", err)
		}
		if _, err := dial(a, "127.0.0.2:1"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a dial during the cut: %v", err)
		}
		_, err = dial(b, "127.0.0.1:1")
		check(err)

		n.SetCut("a", "b", false)
		a.Kill()
		check(far.SetReadDeadline(time.Time{}))
		if got, err := io.ReadAll(far); string(got) != "late" || err != nil {
			t.Errorf("after the cut: %q, %v", got, err)
		}
		if _, err := dial(b, "127.0.0.1:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a dial to a process that has ended: %v", err)
		}
	})
}

// As in TCP, a writer cannot learn that its peer has closed before its own reads do. gRPC relies on that, and otherwise
// retries in a busy loop, which stops the fake clock.
func TestConn_WritesSucceedUntilTheCloseHasArrived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		n := New()
		l, err := n.Process("b").Listen("127.0.0.2:1")
		check(err)
		near, err := n.Process("a").Dial(t.Context(), "tcp", "127.0.0.2:1")
		check(err)
		far, err := l.Accept()
		check(err)

		n.SetLink("b", "a", Link{Delay: time.Second})
		_, err = far.Write([]byte("bye"))
		check(err)
		check(far.Close())
		if _, err := near.Write([]byte("x")); err != nil {
			t.Errorf("a write before the close has arrived: %v", err)
		}

		_, err = io.ReadAll(near)
		check(err)
		if _, err := near.Write([]byte("x")); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("a write after the close has arrived: %v", err)
		}
	})
}

func TestNetwork_CutsOnePortForOneMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clientPort, peerPort = "127.0.0.1:1", "127.0.0.1:2"
		n := New()
		server := n.Process("server")
		for _, addr := range []string{clientPort, peerPort} {
			if _, err := server.Listen(addr); err != nil {
				t.Fatal(err)
			}
		}
		dial := func(machine, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return n.Process(machine).Dial(ctx, "tcp", addr)
		}

		n.SetPortCut("a", clientPort, true)
		if _, err := dial("a", clientPort); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a dial to the cut port: %v", err)
		}
		if _, err := dial("a", peerPort); err != nil {
			t.Errorf("a dial to another port: %v", err)
		}
		established, err := dial("b", clientPort)
		if err != nil {
			t.Fatalf("a dial from another machine: %v", err)
		}

		n.SetPortCut("b", clientPort, true)
		server.Kill()
		if err := established.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := established.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the end of a connection has passed the cut: %v", err)
		}
	})
}
