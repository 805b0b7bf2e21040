package shapes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/supervise"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
	"github.com/tidaldb/tidal/testenv/process"
)

const (
	// patience is the timeout for each request and wait. Older releases take minutes on some shapes.
	patience  = 5 * time.Minute
	pollEvery = 20 * time.Millisecond
)

// settings keeps unrelated timeouts and background work from interfering with a run.
const settings = `
members:
  - {name: a, http_addr: %q, grpc_addr: %q}
replication: {scrub_every: 0s, quorum_timeout: 50s}
forward: {request: 60s}
%s`

// Build identifies one version's binaries.
type Build struct {
	Name, Daemon, Ctl string

	descending        order // the descending sort order for attributes other than titles
	longestFacetValue int   // in bytes; a facet leaves out longer values
}

// member is a single-member cluster. Methods that do not return an error fail the test instead.
type member struct {
	t      testing.TB
	dir    string
	client *http.Client

	addr, metricsAddr string
	env               []string         // extra environment variables
	key               string           // the API key to send, if any
	process           *process.Process // nil if not running
	running           Build            // the most recently started build
}

// newMember returns a member that has not started yet. extraSettings are further lines for its configuration file.
func newMember(t testing.TB, extraSettings string) *member {
	base := ports.Reserve(t, 3)
	addr := func(n int) string { return fmt.Sprint("127.0.0.1:", base+n) }
	m := &member{t: t, dir: t.TempDir(), client: &http.Client{Timeout: patience}, addr: addr(1), metricsAddr: addr(3)}
	m.must(os.WriteFile(m.file("tidal.yaml"), fmt.Appendf(nil, settings, m.addr, addr(2), extraSettings), 0o600))
	t.Cleanup(func() { m.end(syscall.SIGKILL) })
	return m
}

func (m *member) file(name string) string { return filepath.Join(m.dir, name) }

func (m *member) must(err error) {
	m.t.Helper()
	if err != nil {
		output, _ := os.ReadFile(m.file("output"))
		m.t.Fatalf("%v\nthe member's log ends with:\n%s", err, output[max(len(output)-2000, 0):])
	}
}

// start starts a process, and waits until it has applied its log and indexed all items.
func (m *member) start(b Build, flags ...string) {
	m.t.Helper()
	output, err := os.Create(m.file("output"))
	m.must(err)
	defer func() { _ = output.Close() }() // The process has its own descriptor.

	cmd := exec.Command(b.Daemon, "serve", "--config", m.file("tidal.yaml"), "--name", "a", "--data-dir", m.file("data"), "--metrics", m.metricsAddr)
	cmd.Args = append(cmd.Args, flags...)
	cmd.Env = append([]string{"HOME=" + m.dir}, m.env...)
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.SysProcAttr = supervise.Attr()
	m.process, err = process.Start(cmd)
	m.must(err)
	m.running = b

	m.until("/readyz")
	m.awaitIndex()
}

// end sends a signal to the process, if there is one, and waits for its exit.
func (m *member) end(signal syscall.Signal) {
	m.client.CloseIdleConnections()
	m.process.End(signal)
	m.process = nil
}

func (m *member) awaitIndex() {
	m.t.Helper()
	m.until("/search?q=oak&limit=0&require=complete&consistency=linearizable")
}

// until retries a GET of path until it succeeds.
func (m *member) until(path string) {
	m.t.Helper()
	m.poll(func() error { return m.send(http.MethodGet, path, nil, nil) })
}

func (m *member) poll(try func() error) {
	m.t.Helper()
	m.must(testenv.Poll(patience, pollEvery, try))
}

// send sends a request, and decodes the JSON of a successful response into result, which may be nil.
func (m *member) send(method, path string, body []byte, result any) error {
	text, err := m.fetch(method, "http://"+m.addr+path, body)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}

func (m *member) fetch(method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequest(method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Tidal-Timeout-Ms", "60000")
	if m.key != "" {
		request.Header.Set("Authorization", "Bearer "+m.key)
	}
	response, err := m.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // It has been read.

	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %.200s: %s %.500s", method, url, response.Status, text)
	}
	return text, err
}

// backUp takes a backup and returns the backup store's path.
func (m *member) backUp(b Build) string {
	m.t.Helper()
	store := m.file("backups")
	save := exec.Command(b.Ctl, "--endpoint", "http://"+m.addr, "backup", "save", store)
	save.Env = []string{"HOME=" + m.dir}
	if output, err := save.CombinedOutput(); err != nil {
		m.must(fmt.Errorf("save a backup: %w: %s", err, output))
	}
	return store
}
