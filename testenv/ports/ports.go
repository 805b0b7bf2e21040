// Package ports reserves loopback ports for a test that listens on them later, a second time, or never.
//
// A port that the system chose is free for any process as soon as its listener is closed, and `go test` runs several packages at
// once. The ports of this package are below the range from which the system chooses. They come in blocks, and a listener on the
// first port of a block locks it against the tests of all processes.
package ports

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

const (
	firstPort  = 10000
	blockPorts = 20
	blocks     = 1100
)

// Reserve returns base such that the n ports from base+1 on belong to the test until it ends. n is at most 19.
func Reserve(t testing.TB, n int) (base int) {
	t.Helper()
	if n >= blockPorts {
		t.Fatalf("%d ports were requested, and a block has %d", n, blockPorts-1)
	}
	for _, block := range rand.Perm(blocks) {
		base := firstPort + block*blockPorts
		lock, err := net.Listen("tcp", loopback(base))
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = lock.Close() })
		if unused(base+1, n) {
			return base
		}
	}
	t.Fatalf("no block has %d free ports", n)
	return 0
}

// Addr reserves one port, and returns it as host:port. It refuses connections until the test listens there.
func Addr(t testing.TB) string {
	t.Helper()
	return loopback(Reserve(t, 1) + 1)
}

// unused reports whether no other program listens on n ports. It connects instead of listening: a child process that is being
// started would keep the listener open for a moment.
func unused(from, n int) bool {
	for port := from; port < from+n; port++ {
		if conn, err := net.Dial("tcp", loopback(port)); err == nil {
			_ = conn.Close()
			return false
		}
	}
	return true
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }
