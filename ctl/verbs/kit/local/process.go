package local

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// process is a tidald child process.
type process struct {
	*os.Process
	ended chan struct{} // closed when the process exits
}

// startProcess starts tidald, appending its output to the file at log. The child inherits files.
func startProcess(args, env []string, log string, files []*os.File) (*process, error) {
	exe, err := FindTidald()
	if err != nil {
		return nil, err
	}
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = out.Close() }() // The child has its own descriptor.
	cmd := exec.Command(exe, args...)
	cmd.SysProcAttr, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = Attr(), env, out, out, files
	started, ended := make(chan error), make(chan struct{})
	go func() { // runs until the child exits
		defer close(ended)
		runtime.LockOSThread() // Pdeathsig fires when the thread that started the child exits.
		err := cmd.Start()
		if started <- err; err == nil {
			_ = cmd.Wait() // The reason for the exit is in its log.
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return &process{cmd.Process, ended}, nil
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func (p *process) setPaused(paused bool) {
	signal := resumeSignal
	if paused {
		signal = pauseSignal
	}
	_ = p.Signal(signal) // The process may have exited.
}

// Poll calls done repeatedly until it returns true. If ctx is cancelled first, Poll returns the cause.
func Poll(ctx context.Context, done func() bool) error {
	for !done() {
		if err := client.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// isReady checks a member's /readyz endpoint, as a Kubernetes readiness probe would.
func isReady(ctx context.Context, transport http.RoundTripper, endpoint string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/readyz", nil)
	if err != nil {
		return false
	}
	req.Close = true
	res, err := transport.RoundTrip(req)
	if err != nil {
		return false
	}
	_ = res.Body.Close()
	return res.StatusCode == http.StatusOK
}
