//go:build soak && linux

package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/process"
)

const (
	visitorsPerApp = 6
	visitsPerPhase = 10
)

func appEnv(s site) []string {
	return []string{"TIDAL_URL=" + strings.Join(s.endpoints, ","), "NEXT_TELEMETRY_DISABLED=1"}
}

// startApp starts a web server that listens on port, and returns its URL.
func startApp(t *testing.T, c *cluster.Cluster, dir string, port int, program string, args ...string) string {
	t.Helper()
	var log strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), appEnv(siteOf(c))...)
	cmd.Stderr = &log

	server, err := process.Start(cmd)
	must(t, err)
	t.Cleanup(func() {
		server.End(syscall.SIGTERM)
		if t.Failed() {
			t.Logf("%s:\n%s", cmd, &log)
		}
	})

	address := fmt.Sprint("127.0.0.1:", port)
	c.Until("the application to listen", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return "http://" + address
}

// fetch returns the body of a successful GET. It uses a new connection, so requests spread over the workers and
// net/http never retries one.
func fetch(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()

	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", url, response.Status)
	}
	return io.ReadAll(response.Body)
}

// A visitor views one item that no other visitor does, so every response has exactly one correct value.
type visitor struct {
	app, item string
	views     int
}

// visit calls the route /visit/ID, which counts a view and then returns the item.
func (v *visitor) visit(ctx context.Context) error {
	body, err := fetch(ctx, v.app+"/visit/"+v.item)
	if err != nil {
		return err
	}
	v.views++

	var item api.ItemAnswer
	if err := json.Unmarshal(body, &item); err != nil {
		return err
	}
	if item.ID != v.item || int(item.Signals["view"].Count) != v.views {
		return fmt.Errorf("view %d of %s returned %s", v.views, v.item, body)
	}
	return nil
}

// visitDuringFailures checks that each response belongs to its request and that each acknowledged view is stored once,
// first while the applications' member hangs and then while the leader is killed.
func visitDuringFailures(t *testing.T, c *cluster.Cluster, apps ...string) {
	shop := siteOf(c).collection(t, "default")
	var visitors []*visitor
	for i := range len(apps) * visitorsPerApp {
		v := &visitor{app: apps[i%len(apps)], item: fmt.Sprint("item-", i)}
		_, err := shop.PutItems(patient(t), []client.Item[map[string]any]{{ID: v.item, Attrs: map[string]any{}}})
		must(t, err)
		visitors = append(visitors, v)
	}

	var resume func()
	visitDuring(t, visitors, func() {})
	visitDuring(t, visitors, func() { resume = c.Pause(c.Members[0].Name) })
	resume()

	leader := c.Leader()
	visitDuring(t, visitors, func() { c.Signal(leader, syscall.SIGKILL) })

	for _, v := range visitors {
		wantViews(t, shop, v.item, v.views)
	}
}

// visitDuring injects a fault while all visitors are active, and lets each of them continue for visitsPerPhase visits.
func visitDuring(t *testing.T, visitors []*visitor, fault func()) {
	ctx := patient(t)
	var running sync.WaitGroup
	defer running.Wait()

	var injected atomic.Bool
	defer injected.Store(true)

	for _, v := range visitors {
		running.Go(func() {
			for left := visitsPerPhase; left > 0; {
				if injected.Load() {
					left--
				}
				if err := v.visit(ctx); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	fault()
}
