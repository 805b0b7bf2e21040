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

// process is a process of tidald.
type process struct {
	*os.Process
	ended chan struct{} // closed when it has ended
}

// startProcess starts tidald, which appends its output to the file log and inherits files.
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
	go func() { // ends with the process
		defer close(ended)
		runtime.LockOSThread() // The kernel ends a child with the thread that started it.
		err := cmd.Start()
		if started <- err; err == nil {
			_ = cmd.Wait() // Its log says why it has ended.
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
	_ = p.Signal(signal) // It may have ended.
}

// Poll returns when done reports true, or the cause of ctx.
func Poll(ctx context.Context, done func() bool) error {
	for !done() {
		if err := client.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// isReady asks a member as the readiness probe of a scheduler does.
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
