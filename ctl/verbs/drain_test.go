package verbs_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// drainable is a cluster of voters named db1, db2 and so on, which transfers its leadership as it is asked to.
type drainable struct {
	voters int
	links  []api.BadLink
	shards []api.Shard
	down   string
	// downFor is how long the member that is down stays away; 0: for good.
	downFor time.Duration
	// alsoDown is a second member that is down, for good.
	alsoDown string
	// drainedTransfers is how many leadership transfers are refused, because someone has just drained the successor.
	drainedTransfers int
	// isBroken makes the member that responds refuse drains, as if it could not forward them to the leader.
	isBroken bool

	mu       sync.Mutex
	began    time.Time
	leader   string
	promoted []string
}

func (d *drainable) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.leader == "" {
		d.leader, d.began = "db1", time.Now()
	}

	w.Header().Set(api.HeaderMember, "db1")
	var response any
	switch r.URL.Path {
	case "/cluster/promote":
		if d.drainedTransfers > 0 {
			d.drainedTransfers--
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(http.StatusConflict)
			response = api.NewProblem(api.CodeDrained, "promote db2: db2 is drained")
			break
		}

		var req api.PromoteRequest
		_ = json.NewDecoder(r.Body).Decode(&req) // The test notices an empty name.
		d.leader, d.promoted = req.Region, append(d.promoted, req.Region)
		response = api.Promoted{OK: true, Leader: &req.Region}
	case "/cluster/members/drain":
		response = d.status()
		if d.isBroken {
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(http.StatusServiceUnavailable)
			response = api.NewProblem(api.CodeQuarantined, "db3 is quarantined")
		}
	case "/cluster/members":
		response = api.Members{Leader: new(d.leader)}
	case "/cluster/members/remove": // A member fails between the two steps.
		d.leader = "db2"
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusConflict)
		response = api.NewProblem(api.CodeUnsafeRemoval, "remove db1: db3 does not respond")
	default:
		response = d.status()
	}
	_ = json.NewEncoder(w).Encode(response) // The command reports a broken response.
}

func (d *drainable) status() api.Status {
	s := api.Status{Leader: new(d.leader), Term: 2, Observer: "db1", BadLinks: d.links, Shards: d.shards, Health: api.Health{Level: api.HealthOK}}
	for i := range d.voters {
		name := fmt.Sprint("db", i+1)
		runs := name != d.down || d.downFor > 0 && time.Since(d.began) > d.downFor
		runs = runs && name != d.alsoDown
		s.Regions = append(s.Regions, api.Region{
			Name: name, ID: fmt.Sprint(i + 1), Role: api.RoleVoter, IsLeader: name == d.leader, Reachable: runs, AppliedIndex: new(uint64(9)),
			Takes: &api.Takes{Part: runs, Entries: runs},
		})
	}
	return s
}

func TestDrain(t *testing.T) {
	testenv.Slow(t)
	onlyOnTwo := []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "db2", State: api.CopyReady}}}}
	apart := []api.BadLink{{From: "db2", To: "db3", Down: true}}
	for name, c := range map[string]struct {
		cluster  *drainable
		args     string
		exit     int
		says     string
		promoted []string
		waits    bool
	}{
		"the leader":     {&drainable{voters: 3}, "db1 --yes", exitcode.OK, "has moved from db1 to db2", []string{"db2"}, false},
		"a follower":     {&drainable{voters: 3}, "db3 --yes", exitcode.OK, "db3 can be stopped now", nil, false},
		"a dry run":      {&drainable{voters: 3}, "db1 --dry-run", exitcode.OK, "after  db2 leads; 2 of 3 accept writes, not db1", nil, false},
		"a dead member":  {&drainable{voters: 3, down: "db3"}, "db3 --yes", exitcode.OK, "db3 can be stopped now", nil, false},
		"the best links": {&drainable{voters: 5, links: apart}, "db1 --yes", exitcode.OK, "from db1 to db4", []string{"db4"}, false},

		"beside a member that returns": {&drainable{voters: 3, down: "db3", downFor: 20 * time.Second}, "db1 --yes", exitcode.OK, "to db2", []string{"db2"}, true},
		"beside a dead member":         {&drainable{voters: 3, down: "db3"}, "db1 --yes", exitcode.Refused, "writes would stop", nil, true},
		"between followers that are apart": {
			&drainable{voters: 3, links: apart}, "db1 --yes", exitcode.Refused, "repair the link between db2 and db3 first", nil, true,
		},

		"while the successor is drained": {&drainable{voters: 3, drainedTransfers: 60}, "db1 --yes", exitcode.OK, "to db2", []string{"db2"}, true},

		"one of two voters":        {&drainable{voters: 2}, "db1 --yes", exitcode.Refused, "1 of 2 voters are up", nil, false},
		"the only copy of a shard": {&drainable{voters: 3, shards: onlyOnTwo}, "db2 --yes", exitcode.Refused, "db2 has the only readable replica", nil, false},
		"a typo":                   {&drainable{voters: 3}, "bd1 --yes", exitcode.NotFound, "did you mean: db1", nil, false},
	} {
		exit, out, errs, took := runInFakeTime(t, c.cluster, append([]string{"members", "drain"}, strings.Fields(c.args)...)...)
		if exit != c.exit || !strings.Contains(out+errs, c.says) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s%s", name, exit, c.exit, c.says, out, errs)
		}
		if !slices.Equal(c.cluster.promoted, c.promoted) || took > 10*time.Second != c.waits {
			t.Errorf("%s: it has promoted %v in %s, want %v, and a wait: %t", name, c.cluster.promoted, took, c.promoted, c.waits)
		}
	}
}

func TestDrain_OnShutdownWaitsOnlyWhileThatKeepsWritesAvailable(t *testing.T) {
	testenv.Slow(t)
	for name, c := range map[string]struct {
		cluster     *drainable
		exit        int
		says        string
		least, most time.Duration
	}{
		"another member returns": {
			&drainable{voters: 3, down: "db3", downFor: 90 * time.Second}, exitcode.OK, "db1 can be stopped now", 90 * time.Second, 95 * time.Second,
		},
		"another member stays down": {
			&drainable{voters: 3, down: "db3"}, exitcode.Refused, "writes would stop", 115 * time.Second, 2 * time.Minute,
		},
		"the quorum is lost": {
			&drainable{voters: 3, down: "db3", alsoDown: "db2"}, exitcode.Refused, "already accepts no writes", 10 * time.Second, 15 * time.Second,
		},
		"the quorum is lost for a moment": {
			&drainable{voters: 3, down: "db3", downFor: 5 * time.Second, alsoDown: "db2"}, exitcode.Refused, "writes would stop", 115 * time.Second, 2 * time.Minute,
		},
	} {
		exit, out, errs, took := runInFakeTime(t, c.cluster, "members", "drain", "db1", "--on-shutdown", "--yes", "--timeout", "2m")
		if exit != c.exit || !strings.Contains(out+errs, c.says) {
			t.Errorf("%s: exit %d, want %d and %q:\n%s%s", name, exit, c.exit, c.says, out, errs)
		}
		if took < c.least || took > c.most {
			t.Errorf("%s: it took %s, want %s to %s", name, took, c.least, c.most)
		}
	}
}

// A pod's hook asks its own member. If that is broken, replacing the pod is the cure, and must not take hours.
func TestDrain_OnShutdownDoesNotWaitForABrokenMemberToRecordIt(t *testing.T) {
	testenv.Slow(t)
	cluster := &drainable{voters: 3, down: "db3", isBroken: true}
	_, out, errs, took := runInFakeTime(t, cluster, "members", "drain", "db3", "--on-shutdown", "--yes", "--timeout", "10m")
	if took > 20*time.Second || !strings.Contains(errs, "db3 already accepts no writes") {
		t.Errorf("it took %s:\n%s%s", took, out, errs)
	}
}

func TestMembersRemove_SaysThatTheLeadershipHasMovedBeforeARefusal(t *testing.T) {
	exit, _, errs, _ := runInFakeTime(t, &drainable{voters: 3}, "members", "remove", "db1", "--confirm=db1")
	if exit != exitcode.Refused || !strings.Contains(errs, "leadership has moved from db1 to db2") || strings.Contains(errs, "nothing changed") {
		t.Errorf("exit %d:\n%s", exit, errs)
	}
}
