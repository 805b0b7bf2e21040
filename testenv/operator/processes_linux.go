package operator

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/config"
	table "github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/testenv/process"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// Programs are the paths of two builds of tidald.
type Programs struct {
	Tidald string
	// Skewed has a wall clock that is ahead by the duration in the variable CLOCK_SKEW.
	Skewed string
}

// Processes is a Site of real processes on this machine. Each has a tmpfs as its disk, and a gate in front of its peer port
// or a network namespace.
type Processes struct {
	t        *testing.T
	programs Programs
	network  network
	machines map[string]*realMachine
	// fewClients makes the members that start from now on accept only mostProcessClients.
	fewClients bool
}

// network carries the connections between real members.
type network interface {
	// add makes a machine. listens is where its process has to listen for peers.
	add(name string) (_ Addresses, listens string)
	// launcher returns the command prefix, if any, that runs a program on the named machine.
	launcher(name string) []string
	// open makes the process of a member reachable at front. Call the function that it returns after that has ended.
	open(name string, pid int, front, behind string) (func(), error)

	setCut(from, to string, cut bool)
	setClosed(from, to string, closed bool)
	setLink(from, to string, link simnet.Link)
}

type realMachine struct {
	disk, dir string
	Addresses
	behind    string // where the process listens for peers
	log       tail
	process   *process.Process // nil if not running
	closeGate func()
	stderr    *logPipe
	tracer    *exec.Cmd // the strace process that delays its reads, if any
	starver   table.Starver

	throttle     api.Throttle
	throttleFile string
}

// NewProcesses returns a site without machines, which ends with the test. It skips the test if it may not mount file systems.
func NewProcesses(t *testing.T, programs Programs) *Processes {
	if os.Geteuid() != 0 {
		t.Skip("skipped: mounting small disks needs root")
	}
	return &Processes{t: t, programs: programs, network: newGates(t), machines: map[string]*realMachine{}}
}

func (p *Processes) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// Add implements Site.
func (p *Processes) Add(name string) Addresses {
	m := &realMachine{disk: p.t.TempDir()}
	m.Addresses, m.behind = p.network.add(name)
	m.throttle.BytesPerSecond = map[string]int{}
	m.throttleFile = filepath.Join(p.t.TempDir(), "throttle")
	m.dir, p.machines[name] = filepath.Join(m.disk, "data"), m
	if err := unix.Mount("tidal", m.disk, "tmpfs", 0, fmt.Sprint("size=", diskBytes)); err != nil {
		p.t.Skipf("skipped: mount: %v", err)
	}
	p.t.Cleanup(func() {
		p.Kill(name)
		p.check(unix.Unmount(m.disk, unix.MNT_DETACH))
	})
	return m.Addresses
}

// Dial implements Site.
func (p *Processes) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// mostProcessClients replaces mostClients for processes, whose connection limit is half of their file descriptors. The other
// half has to hold the tables of an import.
const mostProcessClients = 1000

// LimitClients lowers the connection limit of the members that start from now on, and returns it.
func (p *Processes) LimitClients() int {
	p.fewClients = true
	return mostProcessClients
}

// Start implements Site. It returns when the member responds, or its process has ended.
func (p *Processes) Start(flags config.Flags, skew time.Duration) error {
	m := p.machines[flags.Name]
	// A member reserves half of its file descriptors for clients. With a low limit, the rest are not enough
	// for a large snapshot.
	files := 4096
	if p.fewClients {
		files = 2 * mostProcessClients
	}
	args := append(p.network.launcher(flags.Name), "prlimit", fmt.Sprint("--nofile=", files))
	cmd := exec.Command(args[0], args[1:]...)
	if skew == 0 {
		cmd.Args = append(cmd.Args, p.programs.Tidald)
	} else {
		cmd.Args = append(cmd.Args, p.programs.Skewed)
		cmd.Env = append(os.Environ(), "CLOCK_SKEW="+skew.String())
	}
	cmd.Env = append(cmd.Environ(), api.EnvThrottleFile+"="+m.throttleFile)

	// Otherwise the Go runtime rereads its CPU quota with pread every second, and setReadsHang would hang its scheduler too.
	cmd.Env = append(cmd.Env, "GODEBUG=updatemaxprocs=0")

	cmd.Args = append(cmd.Args, "serve", "--config", flags.Config, "--name", flags.Name, "--data-dir", m.dir, "--grpc", m.behind, "--metrics", flags.Metrics)
	if flags.NonVoter {
		cmd.Args = append(cmd.Args, "--non-voter", "--advertise-http", flags.AdvertiseHTTP, "--advertise-grpc", flags.AdvertiseGRPC)
	}
	if flags.Rejoin {
		cmd.Args = append(cmd.Args, "--rejoin")
	}
	for _, seed := range flags.Seeds {
		cmd.Args = append(cmd.Args, "--seed", seed)
	}
	var said tail
	stderr, err := newLogPipe(&m.log, &said)
	p.check(err)
	m.stderr = stderr
	cmd.Stderr = stderr.writer
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	m.process, err = process.Start(cmd)
	p.check(err)
	m.closeGate, err = p.network.open(flags.Name, m.process.PID(), m.GRPC, m.behind)
	p.check(err)
	for !strings.Contains(said.String(), "listening") {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-m.process.Ended():
			p.Kill(flags.Name)
			if strings.Contains(said.String(), "tidald adopt") {
				return fmt.Errorf("%w: %s", errMoved, &said)
			}
			return errors.New(said.String())
		}
	}
	return nil
}

// Kill implements Site.
func (p *Processes) Kill(name string) {
	if m := p.machines[name]; m.process != nil {
		m.starver.Stop()
		_ = m.process.Signal(syscall.SIGKILL) // It may have ended.
		p.SetDisk(name, DiskFault{})
		<-m.process.Ended()
		m.closeGate()
		m.process = nil
		p.check(m.stderr.close())
	}
}

// Ended implements Site.
func (p *Processes) Ended(name string) error {
	m := p.machines[name]
	if m.process == nil {
		return nil
	}
	select {
	case <-m.process.Ended():
		return errors.New("its log says why")
	default:
		return nil
	}
}

// Pause implements Site.
func (p *Processes) Pause(name string) {
	m := p.machines[name]
	m.starver.Stop() // It would let the process continue.
	p.check(m.process.Signal(syscall.SIGSTOP))
}

// SetFrozen suspends or resumes a running member's process.
func (p *Processes) SetFrozen(name string, frozen bool) {
	signal := syscall.SIGCONT
	if frozen {
		signal = syscall.SIGSTOP
	}
	p.check(p.machines[name].process.Signal(signal))
}

// SetStarved implements Site.
func (p *Processes) SetStarved(name string, starved bool) {
	m := p.machines[name]
	m.starver.Stop()
	if !starved || m.process == nil {
		return
	}
	m.starver.Start(func(paused bool) {
		signal := syscall.SIGCONT
		if paused {
			signal = syscall.SIGSTOP
		}
		_ = m.process.Signal(signal) // It may have ended.
	})
}

// RealTime implements Site.
func (p *Processes) RealTime() bool { return true }

// SetLogBlocked implements Site.
func (p *Processes) SetLogBlocked(name string, blocked bool) {
	if m := p.machines[name]; m.process != nil {
		m.stderr.setBlocked(blocked)
	}
}

// SetCut implements Site.
func (p *Processes) SetCut(from, to string, cut bool) { p.network.setCut(from, to, cut) }

// SetClosed implements Site.
func (p *Processes) SetClosed(from, to string, closed bool) { p.network.setClosed(from, to, closed) }

// SetLookupTime implements Site. The members have IP addresses.
func (p *Processes) SetLookupTime(time.Duration) {}

// SetDeadAddress implements Site. The members have IP addresses.
func (p *Processes) SetDeadAddress(DeadAddress) {}

// Wipe implements Site.
func (p *Processes) Wipe(name string) {
	p.Fill(name, 0)
	p.check(os.RemoveAll(p.machines[name].dir))
}

// Fill implements Site.
func (p *Processes) Fill(name string, free int64) {
	disk := p.machines[name].disk
	ballast := filepath.Join(disk, "ballast")
	p.check(os.RemoveAll(ballast))
	var usage unix.Statfs_t
	p.check(unix.Statfs(disk, &usage))
	size := int64(usage.Bavail)*usage.Bsize - free
	if free == 0 || size <= 0 {
		return
	}
	f, err := os.Create(ballast)
	p.check(err)
	p.check(errors.Join(unix.Fallocate(int(f.Fd()), 0, 0, size), f.Close()))
}

// Delete implements Site. The member may create a file while the directory is emptied, so it is renamed first.
func (p *Processes) Delete(name string) {
	dir := p.machines[name].dir
	p.check(os.Rename(dir, dir+".deleted"))
	p.check(os.RemoveAll(dir + ".deleted"))
}

// Move implements Site. The copy passes through another file system, because the disk may be full.
func (p *Processes) Move(name string) {
	m, aside := p.machines[name], filepath.Join(p.t.TempDir(), "data")
	for _, way := range [][2]string{{m.dir, aside}, {aside, m.dir}} {
		if out, err := exec.Command("mv", way[0], way[1]).CombinedOutput(); err != nil {
			p.t.Fatalf("mv: %v: %s", err, out)
		}
	}
}

// Adopt implements Site.
func (p *Processes) Adopt(name string) error {
	if out, err := exec.Command(p.programs.Tidald, "adopt", "--data-dir", p.machines[name].dir).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// Log implements Site.
func (p *Processes) Log(name string) string { return p.machines[name].log.String() }
