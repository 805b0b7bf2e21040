package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/supervise"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// Action is an operation on a member's process. Its value is the name of the "tidalctl faults" subcommand. An
// action does nothing if the member is already in the resulting state.
type Action string

// The actions.
const (
	Kill    Action = "kill"    // send SIGKILL; the member stays down
	Revive  Action = "start"   // start with the existing data, and wait until it listens
	Restart Action = "restart" // send SIGTERM, then start again
	Pause   Action = "pause"   // send SIGSTOP; fails if the member is not running
	Resume  Action = "resume"  // send SIGCONT
	// Empty kills the member and deletes its data. It then restarts the member, unless it had already been
	// killed.
	Empty Action = "empty"

	// Heal ends timed faults. Like the actions that inject them, it is valid only in a Request, and not in
	// Cluster.Do.
	Heal Action = "heal"
	// Shutdown is the first half of a Restart, and has no command.
	Shutdown Action = "shutdown"
)

// Sickness returns the timed fault that a injects, if any.
func (a Action) Sickness() (faults.Fault, bool) {
	fault, _ := faults.ByCommand(string(a))
	return fault, fault.Class == faults.Sickness
}

// Do applies a to the named members in order, and returns once it has taken effect. It makes no attempt to
// preserve quorum. If a name is unknown, it returns a *ctl.NotFoundError without touching any member.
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
		return m.kill()
	case Revive:
		return c.start(ctx, m)
	case Shutdown:
		return errors.Join(m.resume(), m.shutdown(ctx))
	case Restart:
		if err := c.do(ctx, Shutdown, m); err != nil {
			return err
		}
		return c.start(ctx, m)
	case Pause:
		if !m.runs() {
			return errors.New("it is not running")
		}
		m.starver.Stop() // The starver would otherwise resume the process.
		m.paused = true
		return m.process.Signal(pauseSignal)
	case Resume:
		return m.resume()
	case Empty:
		killed := m.process == nil
		if err := m.kill(); err != nil {
			return err
		}
		if err := c.root.RemoveAll(m.Name); err != nil || killed {
			return err
		}
		return c.start(ctx, m)
	}
	return errors.New("there is no such action")
}

// Repair heals all timed faults, resumes paused members and restarts killed ones. A member that exited on its
// own stays down, so that the drill notices.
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

// superviseEvery is how often a supervised cluster restarts members that exited on their own.
const superviseEvery = 2 * time.Second

func (c *Cluster) restartExited() {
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

// changesWith reports whether a would change m's state.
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

func (m *clusterMember) runs() bool { return m.process != nil && !m.process.HasExited() }

func (m *clusterMember) resume() error {
	paused := m.paused && m.runs()
	m.paused = false
	if paused {
		return m.process.Signal(resumeSignal)
	}
	return nil
}

// kill kills m's process, if it has one, and waits for it to exit.
func (m *clusterMember) kill() error {
	m.starver.Stop()
	if m.process == nil {
		return nil
	}
	if err := m.process.Kill(); err != nil {
		return err
	}

	m.process = nil
	m.paused = false
	return nil
}

// shutdown is like kill, but first gives the process StartWithin to exit after SIGTERM.
func (m *clusterMember) shutdown(ctx context.Context) error {
	m.starver.Stop()
	if m.process == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, StartWithin)
	defer cancel()
	return errors.Join(m.process.Stop(ctx), m.kill())
}

// start starts m if it is not running, and waits until it listens. The process outlives ctx, because an
// interrupted drill still audits its members.
func (c *Cluster) start(ctx context.Context, m *clusterMember) error {
	if m.runs() {
		return nil
	}
	if err := c.spawn(m); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, StartWithin)
	defer cancel()
	err := Poll(ctx, func() bool {
		conn, err := net.Dial("tcp", m.httpAddr)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil || !m.runs()
	})
	if !m.runs() {
		return exitError(m.Name, m.process)
	}
	return err
}

// spawn starts a process for m, with flags in addition to m's own.
func (c *Cluster) spawn(m *clusterMember, flags ...string) error {
	m.crashed = false
	m.starver.Stop() // The starver refers to the previous process.

	exe, err := staging.FindTidald()
	if err != nil {
		return err
	}

	args := []string{"serve", "--config", c.file(bundle.Settings), "--name", m.Name, "--data-dir", m.Dir}
	env := []string{"TMPDIR=" + c.scratch.dir, api.EnvThrottleFile + "=" + m.throttleFile()} // Do not inherit another cluster's keys.
	if c.key != "" {
		env = append(env, auth.EnvKey+"="+c.key)
	}

	p, err := supervise.Start(supervise.Command{Exe: exe, Args: slices.Concat(args, m.flags, flags), Env: env, Files: c.scratch.inherited(), Log: m.Dir + ".log"})
	if err != nil {
		return err
	}

	m.process = p
	m.paused = false
	return nil
}

// exitError returns an error that says why p, the named member's process, has exited on its own.
func exitError(name string, p *supervise.Process) error {
	return fmt.Errorf("%s has exited: %s", name, cmp.Or(p.Cause(), p.State().String()))
}
