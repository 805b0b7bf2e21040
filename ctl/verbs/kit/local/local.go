// Package local runs temporary tidald members on this machine for the duration of a command. A Cluster also
// supports fault injection: it can kill, pause, wipe and degrade its members.
package local

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/waits"
	"github.com/tidaldb/tidal/daemon/api"
)

// membersStarting describes the wait for a local cluster in progress messages.
const membersStarting = "the temporary members on this machine to start"

// Start runs `tidald dev` on free ports with the given number of nodes and extra flags, and returns the
// members once they are ready. within is the startup timeout. The caller must call stop to shut them down.
func Start(ctx context.Context, getenv func(string) string, nodes int, within time.Duration, flags ...string) (members []api.DevMember, stop func(), err error) {
	env := []string{"PATH=" + getenv("PATH"), "TMPDIR=" + getenv("TMPDIR")} // Do not inherit another cluster's keys.
	return start(ctx, env, nil, nodes, within, flags...)
}

// start is like Start, but takes the complete environment and the files for the processes to inherit.
func start(ctx context.Context, env []string, files []*os.File, nodes int, within time.Duration, flags ...string) (members []api.DevMember, stop func(), err error) {
	exe, err := FindTidald()
	if err != nil {
		return nil, nil, err
	}
	ports, err := reservePorts(2 * nodes)
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.Command(exe, append([]string{"dev", "--empty", "-o", "json", "--nodes", strconv.Itoa(nodes),
		"--http-base", strconv.Itoa(ports.base), "--grpc-base", strconv.Itoa(ports.base + nodes)}, flags...)...)
	cmd.SysProcAttr = Attr()
	cmd.Env, cmd.ExtraFiles = env, files
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.StdoutPipe()
	if err != nil {
		ports.release()
		return nil, nil, fmt.Errorf("make a pipe: %w", err)
	}

	started, ended := make(chan error, 1), make(chan struct{})
	first := make(chan api.DevReady, 1)
	go func() { // runs until the cluster exits
		defer close(ended)
		defer ports.release()
		runtime.LockOSThread() // Pdeathsig fires when the thread that started the child exits.
		err := cmd.Start()
		if started <- err; err != nil {
			return
		}
		var ready api.DevReady
		if json.NewDecoder(out).Decode(&ready) == nil {
			first <- ready
		}
		_ = cmd.Wait() // Either we stopped it, or the reason is on its stderr.
	}()
	if err := <-started; err != nil {
		return nil, nil, fmt.Errorf("start %s: %w", exe, err)
	}
	stop = func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // This fails only if it has already exited.
		<-ended
	}
	end := waits.Begin(ctx, membersStarting)
	defer end()
	limit := time.NewTimer(within)
	defer limit.Stop()
	select {
	case ready := <-first:
		return ready.Members, stop, nil
	case <-ended:
		lines := strings.Split(strings.TrimSpace(said.String()), "\n") // The last line gives the cause.
		return nil, nil, fmt.Errorf("tidald dev exited: %s", lines[len(lines)-1])
	case <-limit.C:
		err = fmt.Errorf("tidald dev was not ready after %s", within)
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	stop()
	return nil, nil, err
}

// FindTidald looks for tidald next to the running executable and then in PATH. It returns a *ctl.RefusedError
// if there is none.
func FindTidald() (string, error) {
	if own, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(own), "tidald")
		if _, err := os.Stat(beside); err == nil {
			return beside, nil
		}
	}
	path, err := exec.LookPath("tidald")
	if err != nil {
		return "", &ctl.RefusedError{Code: "no_tidald", Detail: "the command needs tidald on this machine, but it is neither beside tidalctl nor in PATH"}
	}
	return path, nil
}
