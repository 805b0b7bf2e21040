// Package local starts members of tidald on this machine, for the duration of a command. A Cluster can also kill, pause and
// empty them, and make them sick.
//
// Callers: the drills, and the restore of a collection.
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

// membersStarting is what a command waits for until its own cluster is ready.
const membersStarting = "the temporary members on this machine to start"

// Start starts `tidald dev` on free ports, with nodes members and more flags, and returns its members once they are
// ready. within bounds that. stop ends it.
func Start(ctx context.Context, getenv func(string) string, nodes int, within time.Duration, flags ...string) (members []api.DevMember, stop func(), err error) {
	env := []string{"PATH=" + getenv("PATH"), "TMPDIR=" + getenv("TMPDIR")} // no key of another cluster
	return start(ctx, env, nil, nodes, within, flags...)
}

// start is Start with the whole environment of the processes, and with files that they inherit.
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
	go func() { // ends with the cluster
		defer close(ended)
		defer ports.release()
		runtime.LockOSThread() // the kernel ends a child with the thread that started it
		err := cmd.Start()
		if started <- err; err != nil {
			return
		}
		var ready api.DevReady
		if json.NewDecoder(out).Decode(&ready) == nil {
			first <- ready
		}
		_ = cmd.Wait() // how it ended does not matter: it was stopped, or said why
	}()
	if err := <-started; err != nil {
		return nil, nil, fmt.Errorf("start %s: %w", exe, err)
	}
	stop = func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it has ended if this fails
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
		lines := strings.Split(strings.TrimSpace(said.String()), "\n") // the last one is the cause
		return nil, nil, fmt.Errorf("tidald dev exited: %s", lines[len(lines)-1])
	case <-limit.C:
		err = fmt.Errorf("tidald dev was not ready after %s", within)
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	stop()
	return nil, nil, err
}

// FindTidald looks beside this program, then in PATH. Errors: *ctl.RefusedError.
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
