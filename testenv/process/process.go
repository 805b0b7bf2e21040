// Package process runs members and other servers in the background of a test.
//
// [Start] runs a process once, and [Supervise] starts it again after each orderly exit. The caller prepares the command, with its
// flags, environment and output. For a whole cluster with the usual settings, use testenv/cluster, which is built on this package.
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

// Start starts a command. The caller must end the process before the test ends, and must not call cmd.Wait.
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

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends a signal without waiting for its effect. It fails if the process has ended.
func (p *Process) Signal(signal os.Signal) error { return p.cmd.Process.Signal(signal) }

// Ended returns a channel that is closed when the process has ended and all its output has been written.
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

// End sends a signal, and waits until the process has ended. It does nothing if p is nil.
func (p *Process) End(signal os.Signal) {
	if p != nil {
		EndAll(signal, p)
	}
}

// EndAll sends a signal to all processes before it waits for any, so that they end at nearly the same moment.
func EndAll(signal os.Signal, processes ...*Process) {
	for _, p := range processes {
		_ = p.Signal(signal) // It may have ended.
	}
	for _, p := range processes {
		<-p.ended
	}
}
