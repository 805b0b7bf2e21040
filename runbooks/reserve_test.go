package runbooks

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestNamedIn(t *testing.T) {
	members := []api.Region{
		{Name: "db1", HTTPAddr: "10.0.0.1:80"}, {Name: "db10", HTTPAddr: "10.0.0.10:80"},
		{Name: "db1-east", HTTPAddr: "shared:80"}, {Name: "db2", HTTPAddr: "shared:81"},
	}
	for command, want := range map[string]string{
		"docker stop tidal-db1":         "db1",
		"docker stop db10":              "db10",
		"docker stop db1-east":          "db1-east",
		"ssh root@10.0.0.10 reboot":     "db10",
		"ssh shared reboot":             "",
		"curl http://10.0.0.1:80/items": "",
		"kill -9 4711":                  "",
	} {
		if got := strings.Join(namedIn(command, members), " "); got != want {
			t.Errorf("%s: names %q, want %q", command, got, want)
		}
	}
}

func TestRun_ObeysDrainsAndTakesItsOwn(t *testing.T) {
	for name, c := range map[string]struct {
		command   string
		drained   string // by a colleague
		after     time.Duration
		verdict   Verdict
		reserved  []string
		mayBeDown bool
	}{
		"a script":                      {command: "ssh stop b", verdict: Pass, reserved: []string{"b"}, mayBeDown: true},
		"a partition":                   {command: "tidalctl partition --isolate b --for 1m", verdict: Pass, reserved: []string{"b"}},
		"a script beside a drain":       {command: "ssh stop b", drained: "c", verdict: Inconclusive},
		"a script on a drained member":  {command: "ssh stop b", drained: "b", verdict: Inconclusive},
		"a kill beside a drain":         {command: "tidalctl faults kill b", drained: "c", verdict: Inconclusive},
		"an unknown target and a drain": {command: "true", drained: "c", verdict: Inconclusive},
		"a drain during a script":       {command: "true", drained: "c", after: 5 * time.Second, verdict: Inconclusive},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel()
			r := verifiedRun(m, File{Name: "drill", Steps: []Step{{Command: c.command, Hold: 9 * time.Second}}}.Runbook(), true)
			drainedFrom := time.Now().Add(c.after)
			status := r.Status
			r.Status = func(ctx context.Context) (api.Status, error) {
				s, err := status(ctx)
				for i, member := range s.Regions {
					s.Regions[i].Takes = &api.Takes{Part: member.Reachable, Entries: member.Reachable}
					if !member.Reachable && !c.mayBeDown {
						t.Errorf("%s: %s was stopped", name, member.Name)
					}
				}
				if c.drained != "" && !time.Now().Before(drainedFrom) {
					s.Drains = []api.Drain{{Member: c.drained, By: "ann"}}
				}
				return s, err
			}

			var reserved, released []string
			r.Reserve = func(_ context.Context, member string) (func(), error) {
				reserved = append(reserved, member)
				return func() { released = append(released, member) }, nil
			}

			report := r.Do(t.Context())
			namesDrain := slices.ContainsFunc(report.Steps, func(s Result) bool { return strings.Contains(s.Detail, "drained by ann") })
			if report.Verdict != c.verdict || namesDrain != (c.drained != "") {
				t.Errorf("%s: %s, with %+v", name, report.Verdict, report.Steps)
			}
			if !slices.Equal(reserved, c.reserved) || !slices.Equal(released, c.reserved) {
				t.Errorf("%s: drained %v and released %v, want %v", name, reserved, released, c.reserved)
			}
		})
	}
}
