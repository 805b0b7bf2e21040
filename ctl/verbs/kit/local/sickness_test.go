package local

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withoutProcesses returns a cluster of the members a, b and c, which have drills enabled and were killed.
func withoutProcesses(t *testing.T) *Cluster {
	root, err := os.OpenRoot(t.TempDir())
	check(t, err)
	c := &Cluster{root: root, life: t.Context()}
	for i, name := range []string{"a", "b", "c"} {
		check(t, os.WriteFile(c.addMember(name, 2*i).throttleFile(), nil, 0o600))
	}

	c.helpers.Go(c.tend)
	t.Cleanup(func() {
		c.helpers.Wait()
		check(t, root.Close())
	})
	return c
}

// checkThrottles compares what the files of all members say.
func checkThrottles(t *testing.T, c *Cluster, want ...string) {
	t.Helper()
	var got []string
	for _, m := range c.members {
		text, err := os.ReadFile(m.throttleFile())
		check(t, err)
		var limits api.Throttle
		if json.Unmarshal(text, &limits) != nil || !time.Now().Before(limits.Until) {
			continue
		}

		if limits.SyncMS > 0 {
			got = append(got, m.Name+" slow")
		}
		if limits.SyncsHang {
			got = append(got, m.Name+" hangs")
		}
		for _, peer := range c.members {
			if limits.BytesPerSecond[peer.GRPC] == faults.ThinBytesPerSecond {
				got = append(got, m.Name+">"+peer.Name)
			}
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the throttles are %q, want %q", got, want)
	}
}

func TestSickness_EndsAloneByItsTimeOrItsID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withoutProcesses(t)
		send := func(req Request) []api.Fault {
			done, err := c.carryOut(req)
			check(t, err)
			return done.Faults
		}
		send(Request{Action: "hang-disk", All: true, For: time.Hour, DryRun: true})
		checkThrottles(t, c)

		send(Request{Action: "slow-disk", Members: []string{"a"}, For: time.Hour})
		send(Request{Action: "hang-disk", Members: []string{"a"}, For: time.Hour})
		send(Request{Action: "hang-disk", Members: []string{"a"}, For: time.Second}) // It replaces the one before.
		thin := send(Request{Action: "thin-link", Members: []string{"b"}, For: time.Hour})
		checkThrottles(t, c, "a slow", "a hangs", "a>b", "b>a", "b>c", "c>b")

		send(Request{Action: Heal, ID: thin[0].ID, Endpoints: c.Endpoints()})
		send(Request{Action: Heal, Endpoints: []string{"another cluster"}})
		checkThrottles(t, c, "a slow", "a hangs")

		time.Sleep(2 * time.Second)
		if left := send(Request{Action: Heal, Endpoints: c.Endpoints(), DryRun: true}); len(left) != 1 || left[0].Effect != "slow-disk" {
			t.Errorf("the list is %+v, want the slow disk", left)
		}
		checkThrottles(t, c, "a slow")

		send(Request{Action: Heal, Endpoints: c.Endpoints()})
		checkThrottles(t, c)
	})
}

func TestSickness_NeedsDrillsEnabled(t *testing.T) {
	c := withoutProcesses(t)
	check(t, os.Remove(c.members[0].throttleFile()))
	for _, f := range faults.Of(faults.Sickness) {
		_, err := c.carryOut(Request{Action: Action(f.Command), Members: []string{"a"}, For: time.Hour})
		if refused, ok := errors.AsType[*cmderr.RefusedError](err); !ok || refused.Code != string(api.CodeDrillsDisabled) {
			t.Errorf("%s: %v, want it refused", f.Command, err)
		}
	}
}
