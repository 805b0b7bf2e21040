package operator

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/testenv/ports"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// gates are transparent TCP proxies between real members. They stall partitioned connections and delay those
// on high-latency or lossy links.
type gates struct {
	t *testing.T

	mu      sync.Mutex
	changed *sync.Cond
	cuts    map[[2]string]bool        // keyed by {dialler, listener}
	closed  map[[2]string]bool        // likewise; only new connections stall
	links   map[[2]string]simnet.Link // keyed by {sender, receiver}
	pids    map[string]int
}

func newGates(t *testing.T) *gates {
	g := &gates{t: t, cuts: map[[2]string]bool{}, closed: map[[2]string]bool{}, links: map[[2]string]simnet.Link{}, pids: map[string]int{}}
	g.changed = sync.NewCond(&g.mu)
	return g
}

func (g *gates) add(string) (_ Addresses, listens string) {
	return Addresses{HTTP: ports.Addr(g.t), GRPC: ports.Addr(g.t), Metrics: ports.Addr(g.t)}, ports.Addr(g.t)
}

func (g *gates) launcher(string) []string { return nil }

func (g *gates) change(do func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	do()
	g.changed.Broadcast()
}

func (g *gates) setCut(from, to string, cut bool) {
	g.change(func() { g.cuts[[2]string{from, to}] = cut })
}

func (g *gates) setClosed(from, to string, closed bool) {
	g.change(func() { g.closed[[2]string{from, to}] = closed })
}

func (g *gates) setLink(from, to string, link simnet.Link) {
	g.change(func() { g.links[[2]string{from, to}] = link })
}

func (g *gates) link(from, to string) simnet.Link {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.links[[2]string{from, to}]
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
	if !g.pass(g.closed, from, to) {
		return
	}

	far, err := net.Dial("tcp", behind)
	if err != nil {
		return
	}
	defer func() { _ = far.Close() }()
	var back sync.WaitGroup
	back.Go(func() { g.carry(far, near, [2]string{to, from}, [2]string{from, to}) })
	g.carry(near, far, [2]string{from, to}, [2]string{from, to})
	back.Wait()
}

// chunk is a piece of a stream in transit. A chunk with no data marks the end of the stream.
type chunk struct {
	data    []byte
	arrival time.Time
}

// carry copies one direction of a connection and then closes both ends. way is {sender, receiver}, and
// dialled is {dialler, listener}.
func (g *gates) carry(source, sink net.Conn, way, dialled [2]string) {
	underWay := make(chan chunk, 1024)
	go g.read(source, way, underWay)

	for c := range underWay {
		pass(time.Until(c.arrival))
		if !g.pass(g.cuts, dialled[0], dialled[1]) || c.data == nil {
			break
		}

		// The rest of the stream is lost behind a packet that is too large, until an end gives the connection up.
		if g.link(way[0], way[1]).Drops(len(c.data)) {
			for range underWay {
			}
			break
		}
		if _, err := sink.Write(c.data); err != nil {
			break
		}
	}

	_ = source.Close()
	_ = sink.Close()
	for range underWay { // The reader ends with its source.
	}
}

// read queues data from source on underWay. It does not wait for delivery, so latency does not limit
// bandwidth.
func (g *gates) read(source net.Conn, way [2]string, underWay chan<- chunk) {
	defer close(underWay)

	buffer := make([]byte, 32<<10)
	random := rand.New(rand.NewPCG(rand.Uint64(), 0))
	for {
		n, err := source.Read(buffer)
		arrival := time.Now().Add(g.link(way[0], way[1]).TravelTime(random))
		if err != nil {
			underWay <- chunk{arrival: arrival}
			return
		}
		underWay <- chunk{bytes.Clone(buffer[:n]), arrival}
	}
}

// pass waits while a direction is blocked. It reports false if the member that was dialled has ended meanwhile, or the dialler is unknown.
func (g *gates) pass(blocked map[[2]string]bool, from, to string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for blocked[[2]string{from, to}] && g.pids[to] != 0 {
		g.changed.Wait()
	}
	return from != "" && g.pids[to] != 0
}

// dialler returns the member whose process has the other end of a connection; empty if it has closed that already.
func (g *gates) dialler(c net.Conn) string {
	inode, err := socketInode(c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr))
	if err != nil {
		return ""
	}
	socket := fmt.Sprintf("socket:[%d]", inode)
	g.mu.Lock()
	pids := maps.Clone(g.pids)
	g.mu.Unlock()
	for name, pid := range pids {
		descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // The pattern is valid.
		for _, descriptor := range descriptors {
			if target, err := os.Readlink(descriptor); err == nil && target == socket {
				return name
			}
		}
	}
	return ""
}

// socketInode asks the kernel for the inode of one TCP socket, see sock_diag(7). Reading /proc/net/tcp for each connection takes
// so long that members give up and dial again.
func socketInode(local, remote *net.TCPAddr) (uint32, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return 0, err
	}
	defer func() { _ = unix.Close(fd) }()
	type socketID struct {
		Ports     [4]byte // big-endian
		Addresses [2][16]byte
		Interface uint32
		Cookie    uint64
	}
	var request struct {
		Header           unix.NlMsghdr
		Family, Protocol uint8
		_                uint16
		States           uint32
		ID               socketID
	}
	request.Header = unix.NlMsghdr{Len: uint32(binary.Size(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	request.Family, request.Protocol, request.States, request.ID.Cookie = unix.AF_INET, unix.IPPROTO_TCP, ^uint32(0), ^uint64(0)
	for i, end := range []*net.TCPAddr{local, remote} {
		binary.BigEndian.PutUint16(request.ID.Ports[2*i:], uint16(end.Port))
		copy(request.ID.Addresses[i][:], end.IP.To4())
	}
	message, err := binary.Append(nil, binary.NativeEndian, request)
	if err != nil {
		return 0, err
	}
	if _, err := unix.Write(fd, message); err != nil {
		return 0, err
	}
	var response struct {
		Header unix.NlMsghdr
		_      uint32
		_      socketID
		_      [4]uint32
		Inode  uint32
	}
	message = make([]byte, 1024)
	if _, err := unix.Read(fd, message); err != nil {
		return 0, err
	}
	if _, err := binary.Decode(message, binary.NativeEndian, &response); err != nil || response.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return 0, os.ErrNotExist
	}
	return response.Inode, nil
}
