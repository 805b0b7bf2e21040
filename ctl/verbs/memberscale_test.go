package verbs_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// oversized is a cluster of db-0 and a stopped db-1. It refuses the first changes with the codes, and counts all.
func oversized(changes *atomic.Int32, codes ...api.Code) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "db-0")
		switch {
		case r.URL.Path == "/cluster/members":
			reply(w, http.StatusOK, api.Members{})
		case r.Method == http.MethodGet:
			s := api.Status{Observer: "db-0", Leader: new("db-0"), Consistent: true, Regions: []api.Region{{Name: "db-0", Role: api.RoleVoter, Reachable: true}}}
			if int(changes.Load()) <= len(codes) {
				s.Regions = append(s.Regions, api.Region{Name: "db-1", Role: api.RoleNonVoter})
			}
			reply(w, http.StatusOK, s)
		case int(changes.Add(1)) <= len(codes):
			p := api.NewProblem(codes[changes.Load()-1], "not now")
			reply(w, p.Status, p)
		default:
			reply(w, http.StatusOK, api.MemberChanged{OK: true, Index: 7})
		}
	})
}

// The hook before a rollback passes although no member responds. Every other form needs the cluster.
func TestMembersScale_WithoutAResponse(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	down := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
	for flags, want := range map[string]int{"--prepare --override=healthy": 0, "--prepare": 124, "--override=healthy": 124} {
		exit, out, errs, took := runInFakeTime(t, down, strings.Fields("members scale db --voters 1 --confirm=db --timeout 4m "+flags)...)
		if exit != want || took < 20*time.Second {
			t.Errorf("%s: exit %d after %v, want %d after at least 20s\n%s%s", flags, exit, took, want, out, errs)
		}
	}
}

func TestMembersScale(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const remove = "db --voters 1 --confirm=db --override=healthy"
	for _, c := range []struct {
		args     string
		refusals []api.Code
		exit     int
		changes  int32
		want     string
	}{
		{remove, nil, 0, 1, "removed db-1"},
		{remove, nil, 0, 1, "only copy of queued ack=local writes"},
		{remove, []api.Code{api.CodeChangeInProgress}, 0, 2, "removed db-1"},
		{remove, []api.Code{api.CodeUnsafeRemoval, api.CodeBadLinks, api.CodeOverloaded}, 0, 4, "removed db-1"},
		{remove, []api.Code{api.CodeRemoved}, exitcode.Refused, 1, "were not scaled"},
		{"db --voters 1 --dry-run", nil, 0, 0, "would remove: db-1"},
		{"db --voters 3 --confirm=db --override=healthy", []api.Code{api.CodeRemoved}, exitcode.Refused, 1, "were not scaled"}, // It promotes db-1.
		{"db --voters 3 --confirm=db --timeout 1m", nil, 124, 0, "db-2 has not joined"},
		{"db --voters 1", nil, exitcode.Usage, 0, "--confirm=db"},
		{"db --confirm=db", nil, exitcode.Usage, 0, "--voters is 0; expected 1 to 1000"},
		{"db --voters 1 --non-voters -1 --confirm=db", nil, exitcode.Usage, 0, "--non-voters is -1"},
		{"db --voters 1 --override=last_copy --confirm=db", nil, exitcode.Usage, 0, "can be overridden: healthy"},
		{"tidal --voters 1 --confirm=tidal", nil, exitcode.Usage, 0, `"tidal-0"`},
	} {
		var changes atomic.Int32
		exit, out, errs, _ := runInFakeTime(t, oversized(&changes, c.refusals...), strings.Fields("members scale "+c.args)...)
		if exit != c.exit || changes.Load() != c.changes || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s: exit %d after %d changes, want %d after %d and %q\n%s%s", c.args, exit, changes.Load(), c.exit, c.changes, c.want, out, errs)
		}
	}
}

// The chart runs the command with --prepare before a rollout, and also with --override=healthy before a rollback.
func TestMembersScale_RefusesARolloutThatAMemberWouldNotSurvive(t *testing.T) {
	m := startNamedMachines(t, []string{"db-0", "db-1", "db-2"}, 2*year, func(*machines) {})
	const scale = "members scale db --confirm=db --voters "
	m.want(0, scale+"3 --prepare", "can be changed now")

	m.write("db-1/api.keys", "on-call read,opreate "+onCallKey+"\n")
	m.want(exitcode.Refused, scale+"3 --prepare", "restart_fails", "db-1 would not come back", "nothing changed")
	m.want(exitcode.Refused, scale+"3 --prepare --dry-run", "restart_fails")
	m.want(exitcode.Refused, scale+"1 --prepare", "restart_fails")
	m.want(0, "status -o json", `"voters": 3`)

	m.want(0, scale+"3 --prepare --override=healthy", "can be changed now")
	m.want(0, scale+"3", "match the replica count")
}
