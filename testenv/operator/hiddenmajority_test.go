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

// followInto archives the log to store through c's first machine, until stop is called.
// The follower reaches no other machine.
func (c *cluster) followInto(store string, flags ...string) (stop func()) {
	first := c.machines[0]
	network := oneSide{c.web, c.url(first)}

	ctx, cancel := context.WithCancel(c.t.Context())
	var follower sync.WaitGroup
	args := append([]string{"backup", "follow", store}, flags...)
	follower.Go(func() { c.runThrough(ctx, first, network, args...) })
	return func() {
		cancel()
		follower.Wait()
	}
}

func TestRecovery_IsRefusedWhileAHiddenMajorityIsBackedUp(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		store := c.t.TempDir()
		stop := c.followInto(store)
		pass(settleTime)

		alone := c.machines[2]
		c.isolate(alone, true, true)
		stop()

		want := func(when string, wantExit int, part string, args ...string) {
			exit, notes := c.runThrough(c.t.Context(), alone, oneSide{c.web, c.url(alone)}, args...)
			if exit != wantExit || !strings.Contains(notes, part) {
				c.fail("%s, %q exits with %d, want %d and %q: %s", when, args, exit, wantExit, part, notes)
			}
		}
		plan := func(when string, wantExit int, part string, flags ...string) (file string) {
			file = filepath.Join(c.t.TempDir(), "plan.json")
			want(when, wantExit, part, append([]string{"recover", "plan", "--store", store, "--out", file}, flags...)...)
			return file
		}

		pass(settleTime)
		early := plan("between two followers", exitcode.OK, "wrote")

		defer c.followInto(store)()
		pass(settleTime)
		plan("beside a running majority", exitcode.Refused, "a majority of the members is still running")
		want("beside a running majority", exitcode.Refused, "a majority may be running", "recover", "apply", early, "--confirm="+alone.name)

		plan("with another check's override", exitcode.Refused, "--override=split_brain", "--override=newer_log")
		forced := plan("with the override", exitcode.OK, "wrote", "--override=split_brain")
		pass(settleTime)
		want("with the override", exitcode.OK, "", "recover", "apply", forced, "--dry-run")

		c.kill(c.machines[0])
		c.kill(c.machines[1])
		last := plan("right after the majority was lost", exitcode.OK, "wrote")
		want("after the majority was lost", exitcode.OK, "", "recover", "apply", last, "--confirm="+alone.name)
	})
}

func TestRecovery_ChecksAStoreAgainThatOnlyThePlanNames(t *testing.T) {
	scenario(t, Incident{Voters: 3}, func(c *cluster) {
		alone := c.machines[2]
		c.isolate(alone, true, true)
		pass(settleTime)

		// The survivor is already cut off, so it never hears of this store.
		store := c.t.TempDir()
		stop := c.followInto(store)
		pass(settleTime)
		stop()
		pass(settleTime)

		file := filepath.Join(c.t.TempDir(), "plan.json")
		network := oneSide{c.web, c.url(alone)}
		if exit, notes := c.runThrough(c.t.Context(), alone, network, "recover", "plan", "--store", store, "--out", file); exit != exitcode.OK {
			c.fail("recover plan exits with %d: %s", exit, notes)
		}

		defer c.followInto(store)()
		pass(settleTime)

		exit, notes := c.runThrough(c.t.Context(), alone, network, "recover", "apply", file, "--confirm="+alone.name)
		if exit != exitcode.Refused || !strings.Contains(notes, "which the plan has not seen") {
			c.fail("beside a running majority, recover apply exits with %d, want a refusal: %s", exit, notes)
		}
	})
}
