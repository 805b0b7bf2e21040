//go:build soak && linux

package files

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
	"github.com/tidaldb/tidal/testenv/process"
)

// programs are those of one version.
type programs struct{ daemon, ctl string }

func thisVersion(t *testing.T) programs { return programs{testenv.Tidald(t), testenv.Tidalctl(t)} }

// member is the only member of a cluster.
type member struct {
	programs
	dir, addr string
	stop      func()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serve starts a server, and returns a function that ends it. The end of the test does too.
func serve(t *testing.T, name string, args ...string) (stop func()) {
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	server, err := process.Start(cmd)
	must(t, err)

	stop = func() { server.End(syscall.SIGTERM) }
	t.Cleanup(stop)
	return stop
}

// until repeats try until it succeeds, for at most a minute.
func until(t *testing.T, try func() error) {
	t.Helper()
	must(t, testenv.Poll(time.Minute, 20*time.Millisecond, try))
}

func newMember(t *testing.T, p programs) *member {
	m := &member{dir: t.TempDir(), addr: ports.Addr(t), stop: func() {}}
	settings := fmt.Appendf(nil, "members:\n  - {name: a, http_addr: %q, grpc_addr: %q}\n", m.addr, ports.Addr(t))
	must(t, os.WriteFile(filepath.Join(m.dir, "tidal.yaml"), settings, 0o600))
	m.restart(t, p)
	return m
}

func (m *member) restart(t *testing.T, p programs) {
	m.stop()
	m.programs = p
	m.stop = serve(t, p.daemon, "serve", "--config", filepath.Join(m.dir, "tidal.yaml"), "--name", "a", "--data-dir", filepath.Join(m.dir, "data"))
	until(t, func() error { return m.get("/search?consistency=linearizable", new(answer)) })
}

func (m *member) get(path string, into any) error {
	response, err := http.Get("http://" + m.addr + path)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // It was only read.

	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %s", path, response.Status, body)
	}
	return json.Unmarshal(body, into)
}

type result struct{ ID string }

type answer struct {
	Results []result
	Facets  map[string]map[string]int
}

func (m *member) search(t *testing.T, collection string, query url.Values) (found answer) {
	t.Helper()
	all := url.Values{"collection": {collection}, "limit": {"1000"}, "require": {"complete"}}
	maps.Copy(all, query)
	must(t, m.get("/search?"+all.Encode(), &found))
	return found
}

// load imports a file, and fails if a row is refused.
func (m *member) load(t *testing.T, kind, collection, file string, flags ...string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "export")
	must(t, os.WriteFile(path, []byte(file), 0o600))

	load := exec.Command(m.ctl, append([]string{"import", kind, path, "--yes", "--collection", collection, "--endpoint", "http://" + m.addr}, flags...)...)
	load.Dir, load.Env = m.dir, []string{"HOME=" + m.dir}
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s\nthe file begins:\n%.600s", err, out, file)
	}
}
