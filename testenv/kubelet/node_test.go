//go:build soak && linux

package kubelet

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tidaldb/tidal/testenv"
)

var revision = flag.String("revision", "", "the commit whose image and chart are tested; default: the work tree")

// node is the Kubernetes of node/node.sh.
type node struct{ dir, pid string }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startNode starts a node that has the image localhost/tidal:dev, and the chart in ./tidal. It skips the test if that is impossible.
func startNode(t *testing.T) *node {
	n := &node{dir: t.TempDir()}
	obstacle, err := n.script("check").CombinedOutput()
	must(t, err)
	if len(obstacle) > 0 {
		t.Skipf("this machine cannot run the node: %s", obstacle)
	}

	// The node ends with its standard input, so also if the test is killed.
	up := n.script("up")
	up.Stderr = t.Output()
	input, err := up.StdinPipe()
	must(t, err)
	output, err := up.StdoutPipe()
	must(t, err)
	must(t, up.Start())
	t.Cleanup(func() {
		must(t, input.Close())
		must(t, up.Wait())
	})
	n.pid, err = bufio.NewReader(output).ReadString('\n')
	must(t, err)
	n.pid = strings.TrimSpace(n.pid)

	n.build(t, "source", *revision, "dev")
	n.run(t, "cp -r source/deploy/helm/tidal .")
	return n
}

func (n *node) script(args ...string) *exec.Cmd {
	return exec.Command("bash", append([]string{"node/node.sh", n.dir}, args...)...)
}

// build copies a commit, or the work tree if that is "", to a directory of the node, and makes the image localhost/tidal:TAG.
func (n *node) build(t *testing.T, dir, commit, tag string) {
	source := filepath.Join(n.dir, dir)
	must(t, os.Mkdir(source, 0o755))
	pack := `git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T -`
	if commit != "" {
		pack = `git archive "$2"`
	}

	// The build has no network, so it needs all modules in the cache.
	unpack := exec.Command("sh", "-c", pack+` | tar -x -C "$1" && go -C "$1" mod download`, "sh", source, commit)
	unpack.Dir = "../.."
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("copy the source: %v\n%s", err, out)
	}
	n.run(t, "bash inside.sh build "+dir+" "+tag)
}

// try runs a script of bash on the node, and returns all its output.
func (n *node) try(script string) (string, error) {
	out, err := n.script("run", "bash", "-euo", "pipefail", "-c", script).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (n *node) run(t *testing.T, script string) string {
	t.Helper()
	out, err := n.try(script)
	must(t, err)
	return out
}

// dial connects to an IP address from the network of the node.
func (n *node) dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // The thread ends with the goroutine, so nothing else ever runs in that network.

		var namespace *os.File
		namespace, err = os.Open("/proc/" + n.pid + "/ns/net")
		if err != nil {
			return
		}
		defer func() { _ = namespace.Close() }() // It was only read.

		err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, network, addr)
		}
	}()
	<-done
	return conn, err
}

// until repeats try until it succeeds. Its patience is no goal, and only ends a test that would hang.
func until(t *testing.T, try func() error) {
	t.Helper()
	must(t, testenv.Poll(2*time.Minute, 500*time.Millisecond, try))
}
