// Package process runs members and other servers as background processes during a test.
//
// [Start] runs a process once, and [Supervise] restarts it after each clean exit. The caller sets up the
// command's flags, environment and output. To run a whole cluster with standard settings, use
// testenv/cluster, which builds on this package.
package process

import (
	"os"
	"os/exec"
)

// Process is a started process. Its methods are safe for concurrent use, even after it has exited.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{}
}

// Start starts cmd. The caller must stop the process before the test finishes, and must not call cmd.Wait.
func Start(cmd *exec.Cmd) (*Process, error) {
	if err := cmd.Start(); err != nil {
		return nil, err
	}

	p := &Process{cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // Exited reports the result.
	}()
	return p, nil
}

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends signal to the process without waiting. It returns an error if the process has exited.
func (p *Process) Signal(signal os.Signal) error { return p.cmd.Process.Signal(signal) }

// Ended returns a channel that is closed once the process has exited and all its output has been written.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Exited reports whether the process has exited, and with which code. The code is -1 if it was killed by a
// signal.
func (p *Process) Exited() (code int, ended bool) {
	select {
	case <-p.ended:
		return p.cmd.ProcessState.ExitCode(), true
	default:
		return 0, false
	}
}

// End sends signal to the process and waits for it to exit. It does nothing if p is nil.
func (p *Process) End(signal os.Signal) {
	if p != nil {
		EndAll(signal, p)
	}
}

// EndAll signals all the processes first and then waits for them, so that they exit at nearly the same time.
func EndAll(signal os.Signal, processes ...*Process) {
	for _, p := range processes {
		_ = p.Signal(signal) // It may have exited already.
	}
	for _, p := range processes {
		<-p.ended
	}
}
