package operator

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// gates carry the connections between real members, and stall those that are cut. The members cannot tell them from a network.
type gates struct {
	mu      sync.Mutex
	changed *sync.Cond
	cuts    map[[2]string]bool // by the member that dials and the one that is dialled
	pids    map[string]int
}

func newGates() *gates {
	g := &gates{cuts: map[[2]string]bool{}, pids: map[string]int{}}
	g.changed = sync.NewCond(&g.mu)
	return g
}

func (g *gates) change(do func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	do()
	g.changed.Broadcast()
}

func (g *gates) setCut(from, to string, cut bool) {
	g.change(func() { g.cuts[[2]string{from, to}] = cut })
}

// open forwards the connections at front to the process of a member, which listens at behind. Call closeGate after that has ended.
func (g *gates) open(name string, pid int, front, behind string) (closeGate func(), err error) {
	g.change(func() { g.pids[name] = pid })
	l, err := net.Listen("tcp", front)
	if err != nil {
		return func() {}, err
	}
	var carrying sync.WaitGroup
	carrying.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			carrying.Go(func() { g.connect(near, name, behind) })
		}
	})
	return func() {
		_ = l.Close()
		g.change(func() { delete(g.pids, name) })
		carrying.Wait()
	}, nil
}

// connect carries one connection until either end has closed it.
func (g *gates) connect(near net.Conn, to, behind string) {
	defer func() { _ = near.Close() }()
	from := g.dialler(near)
	far, err := net.Dial("tcp", behind)
	if err != nil {
		return
	}
	defer func() { _ = far.Close() }()
	carry := func(source, sink net.Conn) {
		defer func() { _, _ = source.Close(), sink.Close() }()
		buffer := make([]byte, 32<<10)
		for {
			n, err := source.Read(buffer)
			if !g.pass(from, to) || err != nil {
				return
			}
			if _, err := sink.Write(buffer[:n]); err != nil {
				return
			}
		}
	}
	var back sync.WaitGroup
	back.Go(func() { carry(far, near) })
	carry(near, far)
	back.Wait()
}

// pass waits while a direction is cut. It reports false if the member that was dialled has ended meanwhile, or the dialler is unknown.
func (g *gates) pass(from, to string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.cuts[[2]string{from, to}] && g.pids[to] != 0 {
		g.changed.Wait()
	}
	return from != "" && g.pids[to] != 0
}

// dialler returns the member whose process has the other end of a connection; empty if it has closed that already.
func (g *gates) dialler(c net.Conn) string {
	table, _ := os.ReadFile("/proc/net/tcp") // Without it, no connection passes.
	ends := func(a net.Addr) string { return fmt.Sprintf(":%04X", a.(*net.TCPAddr).Port) }
	socket := ""
	for line := range strings.Lines(string(table)) {
		if row := strings.Fields(line); len(row) > 9 && strings.HasSuffix(row[1], ends(c.RemoteAddr())) && strings.HasSuffix(row[2], ends(c.LocalAddr())) {
			socket = "socket:[" + row[9] + "]"
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, pid := range g.pids {
		descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // The pattern is valid.
		for _, descriptor := range descriptors {
			if target, err := os.Readlink(descriptor); err == nil && target == socket {
				return name
			}
		}
	}
	return ""
}
