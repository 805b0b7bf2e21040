// Package supervise runs the members of a local cluster as child processes. It starts and stops them, and
// reports why one has exited. The caller decides whether to restart it.
package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// killWithin limits the wait after SIGKILL, which a process survives for as long as its disk hangs.
const killWithin = time.Minute

// Command describes how to start a member.
type Command struct {
	Exe   string // the path of tidald
	Args  []string
	Env   []string   // nil inherits this process's environment
	Files []*os.File // additional open files to inherit
	Log   string     // the file to which stdout and stderr are appended
}

// Process is a started member. Its methods are safe for concurrent use.
type Process struct {
	cmd    *exec.Cmd
	log    Log
	exited chan struct{}
}

// Start starts c. On Linux, the process does not outlive the caller's.
func Start(c Command) (*Process, error) {
	out, err := os.OpenFile(c.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = out.Close() }() // The child has its own descriptor.

	cmd := exec.Command(c.Exe, c.Args...)
	cmd.Env = c.Env
	cmd.ExtraFiles = c.Files
	cmd.Stdout = out
	cmd.Stderr = out
	cmd.SysProcAttr = Attr()

	p := &Process{cmd: cmd, log: FollowLog(c.Log), exited: make(chan struct{})}
	started := make(chan error)
	go p.run(started)
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// run starts the process, sends the result to started, and waits until the process exits.
func (p *Process) run(started chan<- error) {
	defer close(p.exited)
	runtime.LockOSThread() // Pdeathsig fires when the thread that started the child exits.

	err := p.cmd.Start()
	started <- err
	if err == nil {
		_ = p.cmd.Wait() // State and Cause describe the exit.
	}
}

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends signal to the process.
func (p *Process) Signal(signal os.Signal) error { return p.cmd.Process.Signal(signal) }

// Exited returns a channel that is closed once the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// HasExited reports whether the process has exited.
func (p *Process) HasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// State waits until the process has exited, and returns its exit status.
func (p *Process) State() *os.ProcessState {
	<-p.exited
	return p.cmd.ProcessState
}

// Cause returns the fatal error or the panic that the process has logged, as one line, or "" if there is none.
func (p *Process) Cause() string { return causeIn(p.log.Read()) }

// Stop sends SIGTERM and waits until the process has exited. If ctx ends first, Stop kills the process and returns
// an error.
func (p *Process) Stop(ctx context.Context) error {
	if err := p.end(ctx, syscall.SIGTERM); err != nil {
		return errors.Join(err, p.Kill())
	}
	return nil
}

// Kill sends SIGKILL and waits until the process has exited.
func (p *Process) Kill() error {
	survived := fmt.Errorf("process %d is still running %s after SIGKILL", p.PID(), killWithin)
	ctx, cancel := context.WithTimeoutCause(context.Background(), killWithin, survived)
	defer cancel()
	return p.end(ctx, os.Kill)
}

func (p *Process) end(ctx context.Context, signal os.Signal) error {
	if err := p.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}

	select {
	case <-p.exited:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
