package forecast

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestOfRestart(t *testing.T) {
	t.Parallel()
	const three, one = "abc", "a"
	byAnn := []api.Drain{{Member: "b", By: "ann"}}

	for name, c := range map[string]struct {
		voters, down, restarts, operator string
		drains                           []api.Drain

		fails, successor   string
		isRepair, canServe bool
	}{
		"a follower":                      {voters: three, restarts: "b", canServe: true},
		"the leader":                      {voters: three, restarts: "a", successor: "b", canServe: true},
		"a member that is down":           {voters: three, down: "b", restarts: "b", isRepair: true, canServe: true},
		"a member that the quorum needs":  {voters: three, down: "b", restarts: "c", fails: api.CheckQuorum, canServe: true},
		"the member that ends an outage":  {voters: three, down: "bc", restarts: "b", isRepair: true, canServe: true},
		"the survivor of an outage":       {voters: three, down: "bc", restarts: "a", isRepair: true},
		"the only member":                 {voters: one, restarts: "a", canServe: true},
		"while another member is drained": {voters: three, drains: byAnn, restarts: "c", fails: api.CheckDrained, canServe: true},
		"a member that ann has stopped":   {voters: three, down: "b", drains: byAnn, restarts: "b", fails: api.CheckDrained, isRepair: true, canServe: true},
		"the same, by ann":                {voters: three, down: "b", drains: byAnn, restarts: "b", operator: "ann", isRepair: true, canServe: true},
		"the same, in an outage":          {voters: three, down: "bc", drains: byAnn, restarts: "b", isRepair: true, canServe: true},
	} {
		p := Picture{Leader: "a", Drains: c.drains}
		for _, letter := range c.voters {
			m := Sound(string(letter), true)
			if slices.Contains([]rune(c.down), letter) {
				m = Member{Name: m.Name, Voter: true, Down: true}
			}
			p.Members = append(p.Members, m)
		}

		r := OfRestart(p, c.restarts, c.operator)
		failed, _ := Blocker(r.Checks, nil)
		if failed.Code != c.fails || r.Successor != c.successor || r.IsRepair != c.isRepair || r.CanServe != c.canServe {
			t.Errorf("%s: got %+v", name, r)
		}
		if remaining, found := Blocker(r.Checks, []string{c.fails}); found {
			t.Errorf("%s: %+v cannot be overridden", name, remaining)
		}
	}
}
