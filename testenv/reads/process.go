package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/testenv/gauge"
)

// process is a server process with its own directory. It is safe to call stop on the zero value.
type process struct {
	dir    string
	stays  bool                // dir is persistent; see keepIn
	user   *syscall.Credential // nil to run as the current user
	env    []string            // extra environment variables
	cmd    *exec.Cmd
	exited chan struct{}
}

// keepIn makes the server use a persistent directory, so that later runs can skip loading.
func (p *process) keepIn(dir string) { p.dir, p.stays = dir, true }

// loadedFile marks a persistent directory as fully loaded. It records the server's addresses, because Tidal
// stores them with its data.
const loadedFile = "loaded"

// prepare creates the directory and returns n addresses for the server. loaded reports whether an earlier run
// already loaded the data.
func (p *process) prepare(n int) (addrs []string, loaded bool, err error) {
	if p.stays {
		former, err := os.ReadFile(filepath.Join(p.dir, loadedFile))
		if !errors.Is(err, fs.ErrNotExist) {
			return strings.Fields(string(former)), true, err
		}
	}

	addrs, err = freeAddrs(n)
	return addrs, false, errors.Join(err, p.makeDir())
}

// markLoaded writes loadedFile, so that later runs reuse addrs and skip loading.
func (p *process) markLoaded(addrs []string) error {
	return os.WriteFile(filepath.Join(p.dir, loadedFile), []byte(strings.Join(addrs, " ")), 0o600)
}

func (p *process) makeDir() (err error) {
	if p.stays {
		return os.Mkdir(p.dir, 0o700) // Fails if an interrupted load left the directory behind.
	}

	p.dir, err = os.MkdirTemp("", "reads-")
	if err != nil || p.user == nil {
		return err
	}
	return os.Chown(p.dir, int(p.user.Uid), int(p.user.Gid))
}

// command returns a command that runs in p.dir. It inherits only PATH, because other environment variables
// could change the server's settings.
func (p *process) command(program string, args ...string) (*exec.Cmd, error) {
	program, err := filepath.Abs(program)
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = p.dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + p.dir}
	cmd.Env = append(cmd.Env, p.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.user}
	return cmd, err
}

// start starts the server, and waits until ready succeeds.
func (p *process) start(ctx context.Context, ready func() error, program string, args ...string) error {
	output, err := os.Create(filepath.Join(p.dir, "output"))
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }()
	cmd, err := p.command(program, args...)
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		return err
	}
	p.cmd, p.exited = cmd, make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(p.exited)
	}()
	return until(ctx, 2*time.Minute, func() error {
		select {
		case <-p.exited:
			said, _ := os.ReadFile(output.Name())
			return fatal{fmt.Errorf("%s ended: %s", program, said)}
		default:
			return ready()
		}
	})
}

// stop stops the server and removes its directory if it is temporary. All three servers shut down promptly on
// SIGINT.
func (p *process) stop() {
	if p.cmd != nil {
		_ = p.cmd.Process.Signal(os.Interrupt)
		late := time.AfterFunc(15*time.Second, func() { _ = p.cmd.Process.Kill() })
		<-p.exited
		late.Stop()
	}
	if p.dir != "" && !p.stays {
		_ = os.RemoveAll(p.dir)
	}
}

func (p *process) used() (time.Duration, error) { return gauge.CPUTime(p.cmd.Process.Pid) }

// resident returns the server's resident set size in bytes.
func (p *process) resident() (int, error) {
	size, err := gauge.RSS(p.cmd.Process.Pid)
	return int(size), err
}

// freeAddrs returns n distinct, unused loopback addresses.
func freeAddrs(n int) (addrs []string, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer func() { _ = l.Close() }()
		addrs = append(addrs, l.Addr().String())
	}
	return addrs, nil
}

// fatal wraps an error to stop until from retrying.
type fatal struct{ error }

// until calls try until it succeeds or the duration most has elapsed.
func until(ctx context.Context, most time.Duration, try func() error) error {
	for end := time.Now().Add(most); ; {
		err := try()
		if err == nil || errors.As(err, &fatal{}) || time.Now().After(end) {
			return err
		}
		if err := pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
