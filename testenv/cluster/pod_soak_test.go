//go:build soak

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// inPod runs a command of tidalctl that must succeed as kubectl exec does: without a shell, other programs or a directory
// to write to. It returns the standard output. Not even root can create a file in /proc.
func (o *operator) inPod(line, stdin string) string {
	o.c.t.Helper()
	testenv.NeedsLinux(o.c.t, "/proc as a directory that is not writable")
	cmd := exec.CommandContext(o.c.t.Context(), filepath.Join(o.path, "tidalctl"), strings.Fields(line)[1:]...)
	var errs strings.Builder
	cmd.Dir, cmd.Stdin, cmd.Stderr = "/proc", strings.NewReader(stdin), &errs
	cmd.Env = []string{"PATH=", "HOME=/proc", "TMPDIR=/proc", "TIDALCTL_ENDPOINTS=" + strings.Join(o.endpoints, ",")}
	out, err := cmd.Output()
	if err != nil {
		o.c.t.Fatalf("%s: %v\n%s%s", line, err, out, &errs)
	}
	return string(out)
}

// These are the commands of the runbooks that TestSoak_RunbooksByHand leaves out, and the report for a ticket.
func TestSoak_RunbooksInAPod(t *testing.T) {
	c := Start(t, Binary(t), Options{})
	o := &operator{c: c, path: filepath.Dir(Ctl(t)), endpoints: []string{c.Members[0].HTTP}}
	store := filepath.Join(t.TempDir(), "store")
	for _, line := range []string{
		"wait --for=healthy --timeout " + Budget().String(), "backup save " + store, "backup list " + store, "backup verify " + store,
		"backup restore " + store, "promote us-west --yes", "drill run leader-loss --yes",
	} {
		o.inPod("tidalctl "+line, "")
	}
	report := o.inPod("tidalctl report --out -", "")
	for line := range strings.Lines(report) {
		if !json.Valid([]byte(line)) {
			t.Errorf("a line of the report is not JSON: %.200s", line)
		}
	}
	if !strings.Contains(report, c.clusterID()) {
		t.Errorf("the report does not name the cluster: %.200s", report)
	}
}

// readyForWrites returns nil if a member responds to GET /readyz/writes with 200.
func (c *Cluster) readyForWrites(m api.DevMember) error {
	_, err := c.Do(http.MethodGet, m, "/readyz/writes", nil, nil)
	return err
}

// A member that is cut off, in whichever direction and role, stays ready for reads and stops being ready for writes. The
// others are ready for writes all the time, also while they elect a leader.
func TestSoak_ReadyForWrites(t *testing.T) {
	binary := Binary(t)
	c := Start(t, binary, Options{})
	nonVoter := c.Extra(binary, "far", "--non-voter")
	nonVoter.Start(Seeds(c.Members[0])...)
	all := append([]api.DevMember{nonVoter.DevMember}, c.Members...)
	o := &operator{c: c, path: filepath.Dir(Ctl(t)), endpoints: []string{c.Members[0].HTTP}}
	for _, tc := range []struct{ who, direction string }{{"leader", ""}, {"follower", "--one-way=in"}, {"follower", "--one-way=out"}, {"far", "--one-way=out"}} {
		o.run("tidalctl wait --for=healthy --timeout " + Budget().String())
		for _, m := range all {
			c.Until(m.Name+" to be ready for writes", func() error { return c.readyForWrites(m) })
		}
		cut, leader := nonVoter.DevMember, c.Leader()
		for _, m := range c.Members {
			if tc.who == "leader" && m.Name == leader || tc.who == "follower" && m.Name != leader {
				cut = m
			}
		}
		o.run(fmt.Sprintf("tidalctl partition --isolate %s --confirm=%[1]s %s --for 2m", cut.Name, tc.direction))
		c.Until(cut.Name+" to stop being ready for writes", func() error {
			for _, m := range all {
				if err := c.readyForWrites(m); err != nil && m.Name != cut.Name {
					var status api.Status
					unread := c.Get(m, "/cluster/status", &status)
					t.Fatalf("%+v: %s has the majority: %v; the leader is %s, and the bad links are %+v (%v)", tc, m.Name, err, leader, status.BadLinks, unread)
				}
			}
			if c.readyForWrites(cut) == nil {
				return errors.New("it is")
			}
			return nil
		})
		if err := c.Get(cut, "/readyz", nil); err != nil {
			t.Errorf("%+v: %s is not ready for reads: %v", tc, cut.Name, err)
		}
		o.run("tidalctl heal --all")
	}
}
