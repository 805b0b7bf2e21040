package operator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/datadir"
	table "github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/testenv/simfs"
	"github.com/tidaldb/tidal/testenv/simnet"
)

const simulatedDir = "/data"

// reservedIndexes is how many log indexes a recovery skips. The default would take too much CPU time.
const reservedIndexes = 1000

// clientHost is the machine of the operator and the clients.
const clientHost = "client"

// Simulated is an in-memory Site. It must be created inside a testing/synctest bubble.
type Simulated struct {
	t        *testing.T
	network  *simnet.Network
	client   *simnet.Process
	machines map[string]*simulatedMachine

	hosts      sync.Map // the IP address of each host name
	lookupTime atomic.Int64
	dead       DeadAddress // set before any member starts
	separate   bool        // the members cannot reach each other's client ports
}

type simulatedMachine struct {
	host    string // its name on the network, which Rename does not change
	listens string // for peers
	serves  string // for clients
	disk    *disk
	log     tail
	process *simnet.Process
	stop    func() // kills the daemon; nil if it is not running
	release func() // unblocks disk calls; nil if the disk has no fault
	failed  <-chan error
	ended   error
	starver table.Starver
}

// NewSimulated returns a site without machines, which ends with the test.
func NewSimulated(t *testing.T) *Simulated {
	network := simnet.New()
	s := &Simulated{t: t, network: network, client: network.Process(clientHost), machines: map[string]*simulatedMachine{}}
	t.Cleanup(func() {
		s.client.Kill()
		for name := range s.machines {
			s.Kill(name)
		}
		pass(time.Minute) // Timers of the libraries run out, because the bubble must end without goroutines.
	})
	return s
}

// Add implements Site.
func (s *Simulated) Add(name string) Addresses {
	s.machines[name] = &simulatedMachine{host: name}
	s.Wipe(name)
	host := fmt.Sprint("127.0.0.", len(s.machines))
	s.machines[name].listens = host + ":9601"
	s.machines[name].serves = host + ":9501"
	s.hosts.Store(name+".test", host)
	if s.separate {
		for other := range s.machines {
			s.SetClientPortForMembers(other, true)
		}
	}
	return Addresses{HTTP: s.machines[name].serves, GRPC: name + ".test:9601", Metrics: host + ":9701"}
}

// Rename changes the member name by which a machine is identified. Its addresses, links and process are unaffected.
func (s *Simulated) Rename(from, to string) {
	s.machines[to] = s.machines[from]
	delete(s.machines, from)
}

// hostOf returns the name by which the network identifies a machine. The clients' machine has no other.
func (s *Simulated) hostOf(name string) string {
	if m, exists := s.machines[name]; exists {
		return m.host
	}
	return name
}

// SeparateNetworks puts the client ports on a network that the other members cannot reach, so no member can join through a
// seed. Call it before Add.
func (s *Simulated) SeparateNetworks() { s.separate = true }

// SetClientPortForClients starts or stops dropping the packets between the clients and a member's client port.
func (s *Simulated) SetClientPortForClients(name string, closed bool) {
	s.network.SetPortCut(clientHost, s.machines[name].serves, closed)
}

// SetClientPortForMembers starts or stops dropping the packets between the other members and a member's client port. With
// separate networks, they are always dropped.
func (s *Simulated) SetClientPortForMembers(name string, closed bool) {
	for other, m := range s.machines {
		if other != name {
			s.network.SetPortCut(m.host, s.machines[name].serves, closed || s.separate)
		}
	}
}

// SetLookupTime implements Site.
func (s *Simulated) SetLookupTime(d time.Duration) { s.lookupTime.Store(int64(d)) }

// SetDeadAddress implements Site.
func (s *Simulated) SetDeadAddress(place DeadAddress) { s.dead = place }

// lookupHost is the name server of the members.
func (s *Simulated) lookupHost(ctx context.Context, host string) ([]string, error) {
	if wait := time.Duration(s.lookupTime.Load()); wait > 0 && !beat.Sleep(ctx, wait) {
		return nil, &net.DNSError{Err: "no response", Name: host, IsTimeout: true}
	}

	address, known := s.hosts.Load(host)
	if !known {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}

	switch s.dead {
	case DeadFirst:
		return []string{simnet.DeadHost, fmt.Sprint(address)}, nil
	case DeadLast:
		return []string{fmt.Sprint(address), simnet.DeadHost}, nil
	}
	return []string{fmt.Sprint(address)}, nil
}

// Dial implements Site.
func (s *Simulated) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return s.client.Dial(ctx, network, addr)
}

// NewProcess returns the network access of a program that runs beside the named member, and shares its link faults.
func (s *Simulated) NewProcess(name string) *simnet.Process {
	return s.network.Process(s.hostOf(name))
}

// Start implements Site.
func (s *Simulated) Start(flags config.Flags, skew time.Duration) error {
	m := s.machines[flags.Name]
	flags.DataDir = simulatedDir
	flags.GRPC = m.listens
	settings, err := config.Load(flags, func(string) string { return "" })
	if err != nil {
		return err
	}
	// Members that start in the same nanosecond would tick, and campaign, in step.
	pass(13 * time.Millisecond)
	m.process = s.network.Process(m.host)
	d, err := daemon.New(daemon.Options{
		Config: settings, Version: "simulated", FS: m.disk, Listen: m.process.Listen, Dial: m.process.Dial,
		LookupHost: s.lookupHost, MaxConnections: mostClients, ReservedIndexes: reservedIndexes,
		Now: func() time.Time { return time.Now().Add(skew) }, Logger: slog.New(slog.NewTextHandler(&m.log, nil)),
	})
	if _, moved := errors.AsType[*datadir.CopiedError](err); moved {
		return fmt.Errorf("%w: %w", errMoved, err)
	} else if err != nil {
		return err
	}
	m.failed = d.Failed()
	m.stop = func() {
		m.failed = nil
		m.ended = nil
		m.starver.Stop()
		m.process.Kill()
		m.disk = m.disk.afterKill()
		m.setDisk(DiskFault{})
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = d.Stop(ctx) // What it does reaches neither the network nor the disk of the next process.
	}
	if err := d.Start(); err != nil {
		s.Kill(flags.Name)
		return err
	}
	return nil
}

// Ended implements Site.
func (s *Simulated) Ended(name string) error {
	m := s.machines[name]
	select {
	case m.ended = <-m.failed:
	default:
	}
	return m.ended
}

// Kill implements Site.
func (s *Simulated) Kill(name string) {
	if m := s.machines[name]; m.stop != nil {
		m.stop()
		m.stop = nil
	}
}

// Pause implements Site. The timers of the daemon continue, which no other member can tell.
func (s *Simulated) Pause(name string) { s.machines[name].process.Pause() }

// SetStarved implements Site. As with Pause, only the traffic of the daemon stops.
func (s *Simulated) SetStarved(name string, starved bool) {
	m := s.machines[name]
	m.starver.Stop()
	if starved && m.stop != nil {
		m.starver.Start(m.process.SetSuspended)
	}
}

// RealTime implements Site.
func (s *Simulated) RealTime() bool { return false }

// SetLogBlocked implements Site. It does nothing, because standard error belongs to the program tidald and not to the daemon.
func (s *Simulated) SetLogBlocked(string, bool) {}

// SetLink implements Site.
func (s *Simulated) SetLink(from, to string, link simnet.Link) {
	s.network.SetLink(s.hostOf(from), s.hostOf(to), link)
}

// SetCut implements Site.
func (s *Simulated) SetCut(from, to string, cut bool) {
	s.network.SetCut(s.hostOf(from), s.hostOf(to), cut)
}

// SetClosed implements Site.
func (s *Simulated) SetClosed(from, to string, closed bool) {
	s.network.SetClosed(s.hostOf(from), s.hostOf(to), closed)
}

// Wipe implements Site.
func (s *Simulated) Wipe(name string) {
	s.machines[name].disk = &disk{FS: simfs.New()}
	s.Fill(name, 0)
	s.Move(name)
}

// Fill implements Site.
func (s *Simulated) Fill(name string, free int64) {
	d := s.machines[name].disk
	quota := int64(diskBytes)
	if free > 0 {
		quota = d.Used() + free
	}
	d.quota.Store(quota)
	d.SetQuota(quota)
}

// SetDisk implements Site.
func (s *Simulated) SetDisk(name string, fault DiskFault) { s.machines[name].setDisk(fault) }

func (m *simulatedMachine) setDisk(fault DiskFault) {
	if m.release != nil {
		m.disk.SetFault(nil)
		m.release()
		m.release = nil
	}
	if fault == (DiskFault{}) || m.stop == nil {
		return
	}

	released := make(chan struct{})
	m.release = func() { close(released) }
	m.disk.inject(fault, released)
}

// ReadsWait implements Site.
func (s *Simulated) ReadsWait(name string) bool { return s.machines[name].disk.waitingReads.Load() > 0 }

// Delete implements Site.
func (s *Simulated) Delete(name string) {
	if err := s.machines[name].disk.RemoveAll(simulatedDir); err != nil {
		s.t.Fatal(err)
	}
}

// Move implements Site.
func (s *Simulated) Move(name string) {
	inode, err := os.CreateTemp(s.t.TempDir(), "inode")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = inode.Close() })
	s.machines[name].disk.inode = inode
}

// Adopt implements Site.
func (s *Simulated) Adopt(name string) error {
	return daemon.Adopt(s.machines[name].disk, simulatedDir)
}

// Log implements Site.
func (s *Simulated) Log(name string) string { return s.machines[name].log.String() }

// tail keeps the last lines of a log. Each write is a line.
type tail struct {
	mu    sync.Mutex
	lines []string
}

// tailLines is how many lines of each member a failure shows.
const tailLines = 25

func (t *tail) Write(line []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines[max(0, len(t.lines)-tailLines+1):], string(line))
	return len(line), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.lines, "")
}
