package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"charm.land/cvt"
	"github.com/creack/pty"
)

const (
	frameTime = 100 * time.Millisecond // the interval between screen captures
	patience  = 2 * time.Minute        // the timeout for a wait step
	members   = 3
)

// frame is a screen and how long it was on display.
type frame struct {
	screen
	shown time.Duration
}

// record starts a cluster, plays steps in its console, and returns the captured frames.
func record(ctx context.Context, o options, steps []step) ([]frame, error) {
	home, err := os.MkdirTemp("", "tidal-demo")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(home) }()
	if o.bin == "" {
		o.bin = home
		build := exec.CommandContext(ctx, "go", "-C", "../..", "build", "-o", home+"/", "./cmd/tidald", "./cmd/tidalctl")
		if out, err := build.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("build the programs: %w\n%s", err, out)
		}
	}
	// Use a separate home directory, so that the user's own contexts and keys are not picked up.
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + home, "TERM=xterm-256color", "COLORTERM=truecolor", "LANG=C.UTF-8"}
	endpoints, stop, err := startCluster(ctx, filepath.Join(o.bin, "tidald"), env)
	if err != nil {
		return nil, err
	}
	defer stop()

	theme := "dark"
	if o.light {
		theme = "light"
	}
	top := exec.Command(filepath.Join(o.bin, "tidalctl"), "top", "--theme", theme)
	top.Env = append(env, "TIDALCTL_ENDPOINTS="+strings.Join(endpoints, ","))
	t, err := openTerminal(top, o.columns, o.rows)
	if err != nil {
		return nil, err
	}
	defer t.close()

	var joined sync.WaitGroup
	defer joined.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := recorder{terminal: t, join: func(name string) error {
		member, err := startMember(ctx, filepath.Join(o.bin, "tidald"), env, home, name, endpoints[0])
		if err == nil {
			joined.Go(func() { _ = member.Wait() }) // Always an error, because it is killed.
		}
		return err
	}}
	for _, s := range steps {
		if err := r.play(ctx, s); err != nil {
			return nil, fmt.Errorf("%s %q: %w\n%s", s.verb, s.text, err, t.look())
		}
	}
	if len(r.frames) == 0 {
		return nil, errors.New("the script shows nothing; add a step such as \"show 2s\"")
	}
	return r.frames, nil
}

// startCluster runs `tidald dev --load` on free ports, and returns when its members are ready.
func startCluster(ctx context.Context, tidald string, env []string) (endpoints []string, stop func(), err error) {
	base, err := freePorts(2 * members)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	dev := exec.CommandContext(ctx, tidald, "dev", "--load", "-o", "json", "--http-base", strconv.Itoa(base), "--grpc-base", strconv.Itoa(base+members))
	dev.Env, dev.Stderr = env, os.Stderr
	dev.Cancel = func() error { return dev.Process.Signal(os.Interrupt) } // It stops its members and removes their data.
	out, err := dev.StdoutPipe()
	if err == nil {
		err = dev.Start()
	}
	if err != nil {
		cancel()
		return nil, nil, fmt.Errorf("start the cluster: %w", err)
	}
	stop = func() {
		cancel()
		_ = dev.Wait()
	}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		stop()
		return nil, nil, fmt.Errorf("the cluster did not become ready: %w", err)
	}
	for i := members; i > 0; i-- {
		endpoints = append(endpoints, fmt.Sprintf("http://127.0.0.1:%d", base+i))
	}
	return endpoints, stop, nil
}

// startMember starts a member that joins the cluster through seed and runs until ctx is cancelled. home is
// the directory that contains the cluster's files.
func startMember(ctx context.Context, tidald string, env []string, home, name, seed string) (*exec.Cmd, error) {
	config, _ := filepath.Glob(filepath.Join(home, "tidal-dev-*", "tidal.yaml")) // The pattern is valid.
	if len(config) != 1 {
		return nil, fmt.Errorf("the cluster has the settings %q, want one file", config)
	}

	base, err := freePorts(2)
	if err != nil {
		return nil, err
	}

	http, grpc := fmt.Sprintf("127.0.0.1:%d", base+1), fmt.Sprintf("127.0.0.1:%d", base+2)
	member := exec.CommandContext(ctx, tidald, "serve", "--config", config[0], "--name", name, "--data-dir", filepath.Join(home, name), "--seed", seed,
		"--http", http, "--advertise-http", http, "--grpc", grpc, "--advertise-grpc", grpc)
	member.Env = env
	return member, member.Start()
}

// freePorts returns a base port that is followed by n free ports.
func freePorts(n int) (int, error) {
	for base := 19500; base < 30000; base += n {
		free := 0
		for ; free < n; free++ {
			l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", base+free+1))
			if err != nil {
				break
			}
			_ = l.Close()
		}
		if free == n {
			return base, nil
		}
	}
	return 0, fmt.Errorf("no %d consecutive ports are free", n)
}

// terminal runs a program under a pty and feeds its output to a terminal emulator.
type terminal struct {
	cmd     *exec.Cmd
	pty     *os.File
	copying sync.WaitGroup

	mu      sync.Mutex
	em      *cvt.Emulator
	written time.Time // time of the program's last output
}

func openTerminal(cmd *exec.Cmd, columns, rows int) (*terminal, error) {
	master, err := pty.StartWithSize(cmd, &pty.Winsize{Cols: uint16(columns), Rows: uint16(rows)})
	if err != nil {
		return nil, fmt.Errorf("start the console: %w", err)
	}
	t := &terminal{cmd: cmd, pty: master, em: cvt.NewEmulator(columns, rows)}
	t.copying.Go(func() { _, _ = io.Copy(t, master) })
	t.copying.Go(func() { _, _ = io.Copy(master, t.em) }) // the terminal's responses
	return t, nil
}

// Write passes the program's output to the emulator.
func (t *terminal) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.written = time.Now()
	return t.em.Write(b)
}

func (t *terminal) close() {
	_ = t.cmd.Process.Kill()
	_ = t.cmd.Wait()
	_ = t.pty.Close()
	if in, ok := t.em.InputPipe().(io.Closer); ok {
		_ = in.Close() // Unblock the emulator's Read. Calling its Close would race with it.
	}
	t.copying.Wait()
}

// look captures the screen. A pty delivers a frame in pieces, so it waits for a pause in the output first.
func (t *terminal) look() screen {
	const pause = 15 * time.Millisecond
	for tries := 0; ; tries++ {
		t.mu.Lock()
		if time.Since(t.written) >= pause || tries == 20 {
			defer t.mu.Unlock()
			return screenOf(t.em)
		}
		t.mu.Unlock()
		<-time.After(pause)
	}
}

// recorder plays script steps, and records a frame whenever the screen changes.
type recorder struct {
	*terminal
	join   func(name string) error
	frames []frame
}

var asksForName = regexp.MustCompile(`Type (\S+)`)

func (r *recorder) play(ctx context.Context, s step) error {
	switch s.verb {
	case "skip", "show":
		return r.pass(ctx, s.duration, s.verb == "show")
	case "hold":
		if len(r.frames) > 0 {
			r.frames[len(r.frames)-1].shown += s.duration
		}
	case "wait":
		for began := time.Now(); !strings.Contains(r.look().String(), s.text); {
			if time.Since(began) > patience {
				return fmt.Errorf("the text did not appear within %s", patience)
			}
			if err := r.pass(ctx, frameTime, len(r.frames) > 0); err != nil {
				return err
			}
		}
	case "join":
		return r.join(s.text)
	case "press":
		_, err := r.pty.WriteString(s.text)
		return err
	case "confirm":
		if m := asksForName.FindStringSubmatch(r.look().String()); m != nil {
			return r.play(ctx, step{verb: "type", text: m[1]})
		}
	case "type":
		for _, key := range s.text {
			if _, err := r.pty.WriteString(string(key)); err != nil {
				return err
			}
			if err := r.pass(ctx, frameTime, len(r.frames) > 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// pass waits for d, recording the screen in the meantime if keep is set.
func (r *recorder) pass(ctx context.Context, d time.Duration, keep bool) error {
	for end := time.Now().Add(d); time.Now().Before(end); {
		began := time.Now()
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(frameTime):
		}
		if !keep {
			continue
		}
		if s := r.look(); len(r.frames) == 0 || !slices.Equal(s.cells, r.frames[len(r.frames)-1].cells) {
			r.frames = append(r.frames, frame{screen: s})
		}
		r.frames[len(r.frames)-1].shown += time.Since(began)
	}
	return nil
}
