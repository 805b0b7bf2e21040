package process

import (
	"context"
	"os/exec"
	"slices"
	"sync"
)

// Service is a program that is restarted after each clean exit, as it would be under a service manager.
type Service struct {
	// Command returns the command for each run. It must pass the given context to exec.CommandContext.
	Command func(context.Context) *exec.Cmd
	// PIDFile is where each process's PID is written, without a newline, before the program runs. A relative
	// path is resolved against the command's directory.
	PIDFile string
	// Failed, if not nil, is called when the process fails to start or exits with an error. The service is
	// not restarted after that.
	Failed func(error)
}

// Supervise runs s until it fails, ctx is cancelled or kill is called. kill waits for the process to exit. It
// is idempotent, and must be called before the test finishes.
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
	// A shell writes the PID file and then execs the program. If we wrote it after starting the process, a
	// test could get a response from the new process and still read the old PID.
	const script = `printf %d $$ > "$0" && exec "$@"`

	cmd := s.Command(ctx)
	cmd.Args = slices.Concat([]string{"sh", "-c", script, s.PIDFile, cmd.Path}, cmd.Args[1:])
	cmd.Path = "/bin/sh"
	return cmd.Run()
}
