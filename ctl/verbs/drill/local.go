package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// localStart bounds the start of a local cluster without data.
const localStart = time.Minute

// startLocal starts `tidald dev` on free ports, with nodes members and more flags, and returns its members once they are
// ready. within bounds that. stop ends it.
func startLocal(ctx context.Context, getenv func(string) string, nodes int, within time.Duration, flags ...string) (members []api.DevMember, stop func(), err error) {
	exe, err := findTidald()
	if err != nil {
		return nil, nil, err
	}
	base, err := freePorts(2 * nodes)
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.Command(exe, append([]string{"dev", "--empty", "-o", "json", "--nodes", strconv.Itoa(nodes),
		"--http-base", strconv.Itoa(base), "--grpc-base", strconv.Itoa(base + nodes)}, flags...)...)
	cmd.SysProcAttr = localAttr()
	cmd.Env = []string{"PATH=" + getenv("PATH"), "TMPDIR=" + getenv("TMPDIR")} // no key of another cluster
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, fmt.Errorf("make a pipe: %w", err)
	}

	started, ended := make(chan error, 1), make(chan struct{})
	first := make(chan api.DevReady, 1)
	go func() { // ends with the cluster
		defer close(ended)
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
	limit := time.NewTimer(within)
	defer limit.Stop()
	select {
	case ready := <-first:
		return ready.Members, stop, nil
	case <-ended:
		lines := strings.Split(strings.TrimSpace(said.String()), "\n") // the last one is the cause
		return nil, nil, fmt.Errorf("tidald dev ended: %s", lines[len(lines)-1])
	case <-limit.C:
		err = fmt.Errorf("tidald dev was not ready after %s", within)
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	stop()
	return nil, nil, err
}

// memberProcess is a member of a local cluster that tidalctl has started itself.
type memberProcess struct {
	name  string
	kill  context.CancelFunc
	ended chan struct{}
	// err and said may be read after ended is closed.
	err  error
	said tail
}

// startMember starts a member with the configuration of the local cluster in dir, and with more flags. It runs until it is
// stopped, also after the end of ctx: a drill that is stopped still audits its members.
func startMember(ctx context.Context, dir, name string, flags ...string) (*memberProcess, error) {
	exe, err := findTidald()
	if err != nil {
		return nil, err
	}
	life, kill := context.WithCancel(context.WithoutCancel(ctx))
	p := &memberProcess{name: name, kill: kill, ended: make(chan struct{})}
	cmd := exec.CommandContext(life, exe, append([]string{"serve", "--config", filepath.Join(dir, "tidal.yaml"), "--name", name,
		"--data-dir", filepath.Join(dir, name)}, flags...)...)
	cmd.SysProcAttr, cmd.Env, cmd.Stderr = localAttr(), []string{}, &p.said
	go func() { // ends with the member
		defer close(p.ended)
		runtime.LockOSThread() // see startLocal
		p.err = cmd.Run()
	}()
	return p, nil
}

// stop kills the member, and returns when it has ended.
func (p *memberProcess) stop() {
	p.kill()
	<-p.ended
}

func (p *memberProcess) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// failure describes a member that has ended before it was of use.
func (p *memberProcess) failure() error {
	return fmt.Errorf("%s did not start: %v: %s", p.name, p.err, &p.said)
}

// startSpare starts a member beside the local cluster in dir, and returns its URL once it listens for `tidalctl join`. stop
// ends it.
func startSpare(ctx context.Context, dir, name string) (url string, stop func(), err error) {
	base, err := freePorts(2)
	if err != nil {
		return "", nil, err
	}
	addr := fmt.Sprintf("127.0.0.1:%d", base+1)
	p, err := startMember(ctx, dir, name, "--advertise-http", addr, "--advertise-grpc", fmt.Sprintf("127.0.0.1:%d", base+2), "--await-join")
	if err != nil {
		return "", nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, localStart)
	defer cancel()
	err = pollLocal(ctx, func() bool {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil || p.hasEnded()
	})
	if err == nil && !p.hasEnded() {
		return "http://" + addr, p.stop, nil
	}
	if p.stop(); err != nil {
		p.err = err
	}
	return "", nil, p.failure()
}

// pollLocal returns when done reports true, or the cause of ctx.
func pollLocal(ctx context.Context, done func() bool) error {
	for !done() {
		if err := client.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// localNodes is the number of members of a local cluster.
const localNodes = 3

// findTidald looks beside this program, then in PATH.
func findTidald() (string, error) {
	if own, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(own), "tidald")
		if _, err := os.Stat(beside); err == nil {
			return beside, nil
		}
	}
	path, err := exec.LookPath("tidald")
	if err != nil {
		return "", &ctl.RefusedError{Code: "no_tidald", Detail: "--local starts tidald, which is neither beside tidalctl nor in PATH"}
	}
	return path, nil
}

// freePorts returns b such that no process listens on the n ports from b+1 on. They are below those that the system
// gives to outgoing connections.
func freePorts(n int) (int, error) {
	for range 100 {
		base := 10000 + rand.IntN(20000)
		if portsAreFree(base+1, n) {
			return base, nil
		}
	}
	return 0, errors.New("no free ports were found for a local cluster")
}

func portsAreFree(from, n int) bool {
	for p := from; p < from+n; p++ {
		l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(p))
		if err != nil {
			return false
		}
		_ = l.Close()
	}
	return true
}
