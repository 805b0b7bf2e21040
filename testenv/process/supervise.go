package process

import (
	"context"
	"os/exec"
	"slices"
	"sync"
)

// Service is a program that is restarted after each clean exit, as it would be under a service manager.
type Service struct {
	// Command prepares the next process, with exec.CommandContext and the given context.
	Command func(context.Context) *exec.Cmd
	// PIDFile is where each process's PID is written, without a newline, before the program runs. A relative
	// path is resolved against the command's directory.
	PIDFile string
	// Failed is called if a process does not start or exits with an error, which ends the service. It may be nil.
	Failed func(error)
}

// Supervise runs a service until it fails, ctx ends, or kill is called. kill returns when the last process has ended. The caller
// must call it before the test ends, and may call it repeatedly.
func Supervise(ctx context.Context, s Service) (kill func()) {
	ctx, cancel := context.WithCancel(ctx)

	var supervisor sync.WaitGroup
	supervisor.Go(func() {
		var err error
		for err == nil {
			err = s.runOnce(ctx)
		}
		if ctx.Err() == nil && s.Failed != nil {
			s.Failed(err)
		}
	})

	return func() {
		cancel()
		supervisor.Wait()
	}
}

func (s Service) runOnce(ctx context.Context) error {
	// A shell writes the file and then becomes the program. If the supervisor wrote it, a test could get a response from the new
	// process and still read the id of the old one.
	const script = `printf %d $$ > "$0" && exec "$@"`

	cmd := s.Command(ctx)
	cmd.Args = slices.Concat([]string{"sh", "-c", script, s.PIDFile, cmd.Path}, cmd.Args[1:])
	cmd.Path = "/bin/sh"
	return cmd.Run()
}
