//go:build full || soak

package operator

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs"
)

// oneSide is the network of an operator who reaches only the member at url.
type oneSide struct {
	http.RoundTripper
	url string
}

func (s oneSide) RoundTrip(req *http.Request) (*http.Response, error) {
	if !strings.HasSuffix(s.url, "//"+req.URL.Host) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.EHOSTUNREACH}
	}
	return s.RoundTripper.RoundTrip(req)
}

// runThrough runs a command with m as its endpoint, and returns its exit code and standard error.
func (c *cluster) runThrough(ctx context.Context, m *machine, network http.RoundTripper, args ...string) (int, string) {
	streams, _, notes := iostreams.Test()
	env := map[string]string{contexts.EnvEndpoints: c.url(m)}
	f := &ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }, Transport: network}

	exit := ctl.Run(ctx, f, verbs.All, args)
	return exit, strings.Join(strings.Fields(notes.String()), " ")
}

func TestRecovery_IsRefusedWhileAHiddenMajorityIsBackedUp(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		store := c.t.TempDir()
		following, stop := context.WithCancel(c.t.Context())
		var follower sync.WaitGroup
		defer follower.Wait()
		defer stop()
		follower.Go(func() { c.runThrough(following, c.machines[0], c.web, "backup", "follow", store) })
		pass(settleTime)

		alone := c.machines[2]
		c.isolate(alone, true, true)
		pass(settleTime)

		plan := func(flags ...string) (int, string) {
			args := append([]string{"recover", "plan", "--store", store, "--out", filepath.Join(c.t.TempDir(), "plan.json")}, flags...)
			return c.runThrough(c.t.Context(), alone, oneSide{c.web, c.url(alone)}, args...)
		}
		if exit, notes := plan(); exit != exitcode.Refused || !strings.Contains(notes, "a majority of the members is still running") {
			c.fail("beside a running majority, the plan exits with %d: %s", exit, notes)
		}
		if exit, notes := plan("--override=newer_log"); exit != exitcode.OK {
			c.fail("with the override, the plan exits with %d: %s", exit, notes)
		}

		c.kill(c.machines[0])
		c.kill(c.machines[1])
		if exit, notes := plan(); exit != exitcode.OK {
			c.fail("right after the majority was lost, the plan exits with %d: %s", exit, notes)
		}
	})
}
