package verbs_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestJoin_DryRunFailsIfTheJoinWould(t *testing.T) {
	t.Parallel()
	good := api.Check{Code: api.CheckSeed, OK: true, Detail: "would admit"}
	silent := api.Check{Code: api.CheckSeed, Detail: "no response"}
	unknown := api.Check{Code: api.CheckUnknown, Detail: "has no dry run"}
	running := (&changing{steps: []api.LocalStatus{{Name: "us-east", ClusterID: "c"}}}).start(t)

	for name, c := range map[string]struct {
		member *changing
		seed   string
		exit   int
		want   string
	}{
		"a good seed":       {&changing{seedChecks: []api.Check{good}}, running, 0, "would admit"},
		"a silent seed":     {&changing{seedChecks: []api.Check{silent}}, running, exitcode.Refused, "no response"},
		"an old peer key":   {&changing{seedChecks: []api.Check{{Code: string(api.CodeUnauthorized)}}}, running, exitcode.Refused, "refuses the peer key"},
		"one of two":        {&changing{seedChecks: []api.Check{silent, good}}, running, 0, "WARN"},
		"an earlier leader": {&changing{seedChecks: []api.Check{unknown}}, running, 0, "WARN"},
	} {
		c.member.steps = joining()
		exit, out, errs := run(t, []string{c.member.start(t)}, "join", "--dry-run", "--seed", c.seed)
		if exit != c.exit || !strings.Contains(out, c.want) || len(c.member.seeds) > 0 {
			t.Errorf("%s: exit %d with the seeds %q, want %d and %q:\n%s%s", name, exit, c.member.seeds, c.exit, c.want, out, errs)
		}
	}
}

// waitingMember responds as a member that waits for a seed, and has the id of a cluster only in /cluster/status.
func waitingMember(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, name)
		if r.URL.Path == "/cluster/status" {
			reply(w, http.StatusOK, api.Status{Observer: name, ClusterID: "c0ffee"})
			return
		}
		reply(w, http.StatusOK, api.LocalStatus{Name: name, Phase: api.PhaseWaiting})
	}
}

func TestJoin_FindsAMemberAtThePortOfTheSeed(t *testing.T) {
	t.Parallel()
	io, out, errs := iostreams.Test()
	f := newFactory(t, io, nil)
	f.Transport = hosts{"127.0.0.1:9500": waitingMember("eu-west")}

	exit := ctl.Run(t.Context(), f, verbs.All, []string{"join", "--seed", "http://db1.example:9500", "--dry-run"})
	if exit != 0 || !strings.Contains(out.String(), "eu-west would ask") {
		t.Errorf("exit %d:\n%s%s", exit, out, errs)
	}
}

// A context has the endpoint of a new member from the moment that its bundle is written.
func TestMembersList_LooksPastAMemberThatHasYetToJoin(t *testing.T) {
	t.Parallel()
	io, out, errs := iostreams.Test()
	f := newFactory(t, io, []string{"http://new:1", "http://old:1"})
	f.Transport = hosts{"new:1": waitingMember("eu-west"), "old:1": serveFiles(t, "ok")}

	exit := ctl.Run(t.Context(), f, verbs.All, []string{"members", "list", "-o", "name"})
	if exit != 0 || !strings.Contains(out.String(), "us-east") {
		t.Errorf("exit %d:\n%s%s", exit, out, errs)
	}
}
