package simnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// connect returns a process on the machine a, and both ends of its connection to the machine b.
func connect(t *testing.T, n *Network) (a *Process, near, far net.Conn) {
	t.Helper()
	a = n.Process("a")
	l, err := n.Process("b").Listen("127.0.0.2:1")
	if err != nil {
		t.Fatal(err)
	}
	near, err = a.Dial(t.Context(), "tcp", "127.0.0.2:1")
	if err != nil {
		t.Fatal(err)
	}
	far, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return a, near, far
}

// transferTime sends so many bytes, closes the connection, and returns how long they take to arrive intact.
func transferTime(t *testing.T, from, to net.Conn, size int) time.Duration {
	t.Helper()
	sent := make([]byte, size)
	for i := range sent {
		sent[i] = byte(i % 251)
	}

	began := time.Now()
	if _, err := from.Write(sent); err != nil {
		t.Fatal(err)
	}
	if err := from.Close(); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(to); err != nil || !bytes.Equal(got, sent) {
		t.Fatalf("%d of %d bytes have arrived, or others than were sent: %v", len(got), size, err)
	}
	return time.Since(began)
}

func TestLink_DelaysAStreamAndKeepsItsOrder(t *testing.T) {
	tests := map[string]struct {
		link        Link
		least, most time.Duration
	}{
		"Perfect": {Link{}, 0, 0},
		"Long":    {Link{Delay: 75 * time.Millisecond}, 75 * time.Millisecond, 75 * time.Millisecond},
		"Thin":    {Link{BytesPerSecond: 50_000}, 2 * time.Second, 2 * time.Second},
		"Lossy":   {Link{Loss: 0.2}, retransmitTime, time.Minute},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New()
				n.SetLink("a", "b", test.link)
				n.SetLink("b", "a", Link{Delay: time.Hour})
				_, near, far := connect(t, n)
				if took := transferTime(t, near, far, 100_000); took < test.least || took > test.most {
					t.Errorf("the transfer took %s, want %s to %s", took, test.least, test.most)
				}
			})
		})
	}
}

func TestLink_ARepairEndsTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		n.SetLink("a", "b", Link{BytesPerSecond: 1000})
		_, near, far := connect(t, n)
		time.AfterFunc(time.Second, func() { n.SetLink("a", "b", Link{}) })
		if took := transferTime(t, near, far, 100_000); took != time.Second {
			t.Errorf("the transfer took %s, want 1s", took)
		}
	})
}

func TestProcess_LosesNothingWhileSuspended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, near, far := connect(t, New())
		a.SetSuspended(true)
		time.AfterFunc(time.Second, func() { a.SetSuspended(false) })
		if took := transferTime(t, near, far, 100); took != time.Second {
			t.Errorf("the transfer took %s, want 1s", took)
		}
	})
}

func TestLink_ALargePacketHoldsItsStreamUntilTheRepair(t *testing.T) {
	for size, want := range map[int]time.Duration{1400: 0, 1401: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			n := New()
			n.SetLink("a", "b", Link{LargestPacket: 1400})
			_, near, far := connect(t, n)

			repair := time.AfterFunc(time.Minute, func() { n.SetLink("a", "b", Link{}) })
			defer repair.Stop()
			if took := transferTime(t, near, far, size); took != want {
				t.Errorf("%d bytes took %s, want %s", size, took, want)
			}
		})
	}
}

func TestDial_TakesARoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		n.SetLink("a", "b", Link{Delay: 100 * time.Millisecond})
		n.SetLink("b", "a", Link{Delay: 200 * time.Millisecond})

		began := time.Now()
		connect(t, n)
		if took, want := time.Since(began), 300*time.Millisecond+dialTime; took != want {
			t.Errorf("the dial took %s, want %s", took, want)
		}
	})
}

func TestDial_GetsNoResponseFromTheDeadHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		_, err := New().Process("a").Dial(ctx, "tcp", net.JoinHostPort(DeadHost, "1"))
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the dial ends with %v, want a timeout", err)
		}
	})
}
