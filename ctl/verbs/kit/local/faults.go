package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// Action is something that is done to the process of a member. Its value is the command below "tidalctl faults".
// An action whose result is already there does nothing.
type Action string

// The actions.
const (
	Kill    Action = "kill"    // with SIGKILL; the member stays down
	Revive  Action = "start"   // start it again with the data that it has; done when it listens
	Restart Action = "restart" // end it with SIGTERM, and start it again
	Pause   Action = "pause"   // with SIGSTOP; an error if it does not run
	Resume  Action = "resume"  // with SIGCONT
	// Empty kills it and deletes its data. It is started again, unless it had been killed before.
	Empty Action = "empty"

	// Heal ends sicknesses. Like the commands of the sicknesses, it is only for a Request.
	Heal Action = "heal"
	// Shutdown is the first half of a Restart, and has no command.
	Shutdown Action = "shutdown"
)

// Sickness returns the sickness that an action begins, if any.
func (a Action) Sickness() (faults.Fault, bool) {
	fault, _ := faults.ByCommand(string(a))
	return fault, fault.Class == faults.Sickness
}

// Do does something to members, in order, and returns when it has taken effect. Nothing protects the majority. Errors:
// *ctl.NotFoundError, before any member is touched; others say why the action failed.
func (c *Cluster) Do(ctx context.Context, a Action, names ...string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	members, err := c.named(names)
	if err != nil {
		return err
	}
	for _, m := range members {
		if err := c.do(ctx, a, m); err != nil {
			return fmt.Errorf("%s %s: %w", a, m.Name, err)
		}
	}
	return nil
}

func (c *Cluster) named(names []string) (members []*clusterMember, _ error) {
	for _, name := range names {
		m, err := c.member(name)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(members, m) {
			members = append(members, m)
		}
	}
	return members, nil
}

func (c *Cluster) do(ctx context.Context, a Action, m *clusterMember) error {
	switch a {
	case Kill:
		m.crashed = false
		return m.end(ctx, os.Kill)
	case Revive:
		return c.start(ctx, m)
	case Shutdown:
		return errors.Join(m.resume(), m.end(ctx, syscall.SIGTERM))
	case Restart:
		if err := c.do(ctx, Shutdown, m); err != nil {
			return err
		}
		return c.start(ctx, m)
	case Pause:
		if !m.runs() {
			return errors.New("it is not running")
		}
		m.starver.Stop() // It would resume the process.
		m.paused = true
		return m.process.Signal(pauseSignal)
	case Resume:
		return m.resume()
	case Empty:
		killed := m.process == nil
		if err := m.end(ctx, os.Kill); err != nil {
			return err
		}
		if err := c.root.RemoveAll(m.Name); err != nil || killed {
			return err
		}
		return c.start(ctx, m)
	}
	return errors.New("there is no such action")
}

// Repair ends all sicknesses, resumes the members that were paused and starts those that were killed. A member that has ended by
// itself stays down, so that a drill notices it.
func (c *Cluster) Repair(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := []error{c.tendErr, c.cure(func(sickness) bool { return true })}
	c.tendErr = nil
	for _, m := range c.members {
		errs = append(errs, m.resume())
		if m.process == nil {
			errs = append(errs, c.start(ctx, m))
		}
	}
	return errors.Join(errs...)
}

// superviseEvery is how long a member that has ended by itself stays down at most, if the cluster is supervised.
const superviseEvery = 2 * time.Second

func (c *Cluster) supervise() {
	for client.Sleep(c.life, superviseEvery) == nil {
		c.mu.Lock()
		for _, m := range c.members {
			if m.process != nil {
				_ = c.start(c.life, m) // The next round tries again.
			}
		}
		c.mu.Unlock()
	}
}

// changesWith reports whether the result of an action is not there already.
func (m *clusterMember) changesWith(a Action) bool {
	switch a {
	case Kill:
		return m.runs() || m.crashed
	case Revive:
		return !m.runs()
	case Pause:
		return !m.paused
	case Resume:
		return m.paused
	}
	return true
}

func (m *clusterMember) runs() bool { return m.process != nil && !m.process.hasEnded() }

func (m *clusterMember) resume() error {
	paused := m.paused && m.runs()
	m.paused = false
	if paused {
		return m.process.Signal(resumeSignal)
	}
	return nil
}

// end sends a signal to the process, and waits until that has ended.
func (m *clusterMember) end(ctx context.Context, signal os.Signal) error {
	m.starver.Stop()
	if m.process == nil {
		return nil
	}
	if err := m.process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	if signal == os.Kill { // It is certain to end, so an interrupted drill must still record that it was killed.
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, StartWithin)
	defer cancel()
	if err := Poll(ctx, m.process.hasEnded); err != nil {
		return errors.Join(err, m.killAfter(ctx, signal))
	}
	m.process, m.paused = nil, false
	return nil
}

// killAfter kills a process that has not ended after another signal.
func (m *clusterMember) killAfter(ctx context.Context, signal os.Signal) error {
	if signal == os.Kill {
		return nil
	}
	return m.end(ctx, os.Kill)
}

// start starts a member unless it runs, and waits until it listens. It runs on after the end of ctx: a drill that is stopped still
// audits its members.
func (c *Cluster) start(ctx context.Context, m *clusterMember, flags ...string) error {
	if m.runs() {
		return nil
	}
	m.crashed = false
	m.starver.Stop() // It belongs to the former process.

	args := []string{"serve", "--config", c.file(bundle.Settings), "--name", m.Name, "--data-dir", m.Dir}
	env := []string{"TMPDIR=" + c.scratch.dir, api.EnvThrottleFile + "=" + m.throttleFile()} // no key of another cluster
	p, err := startProcess(slices.Concat(args, m.flags, flags), env, m.log(), c.scratch.inherited())
	if err != nil {
		return err
	}
	m.process, m.paused = p, false
	ctx, cancel := context.WithTimeout(ctx, StartWithin)
	defer cancel()
	err = Poll(ctx, func() bool {
		conn, err := net.Dial("tcp", m.httpAddr)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil || p.hasEnded()
	})
	if p.hasEnded() {
		return m.ended()
	}
	return err
}

// log is the file with the output of the member.
func (m *clusterMember) log() string { return m.Dir + ".log" }

// ended describes a member whose process has ended by itself.
func (m *clusterMember) ended() error {
	said, _ := os.ReadFile(m.log()) // Without its log, the error only lacks the cause.
	text := strings.TrimSpace(string(said))
	return fmt.Errorf("%s has exited: %s", m.Name, text[strings.LastIndexByte(text, '\n')+1:])
}
