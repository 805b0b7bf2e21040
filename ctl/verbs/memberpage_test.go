package verbs_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// withBrokenLink returns the URL of a cluster in which us-west and ap-south cannot reach each other.
func withBrokenLink(t *testing.T) string {
	t.Helper()
	samples := scenes.Named("broken-link").Samples
	status := *samples[len(samples)-1].Status

	members := api.Members{Leader: status.Leader, Term: status.Term}
	for _, r := range status.Regions {
		m := api.Member{ID: r.ID, Name: r.Name, Role: api.RoleVoter, GRPCAddr: r.Name + ":9601", HTTPAddr: r.Name + ":9501"}
		members.Members = append(members.Members, m)
	}
	why := api.Why{Member: "ap-south", ID: "3", Role: api.RoleVoter, Leader: status.Leader, Term: status.Term, Reachable: true}
	responses := map[string]any{"/cluster/status": status, "/cluster/members": members, "/cluster/why/ap-south": forecast.Explain(why, status)}

	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, status.Observer)
		_ = json.NewEncoder(w).Encode(responses[r.URL.Path])
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestMemberPage_HasTheBrokenLink(t *testing.T) {
	t.Parallel()
	endpoints := []string{withBrokenLink(t)}
	_, shown, _ := run(t, endpoints, "members", "show", "ap-south")
	golden(t, "members-show-link.table.golden", shown)

	if _, explained, _ := run(t, endpoints, "why", "ap-south"); explained != shown {
		t.Errorf("why prints another page:\n%s", explained)
	}
	if !strings.Contains(shown, "us-west:9601") || strings.Contains(shown, "members show") {
		t.Errorf("the page lacks the address of the peer, or advises itself:\n%s", shown)
	}
}

func TestDoctor_FoldsOnlyForPeople(t *testing.T) {
	t.Parallel()
	endpoints := []string{member(t, "ok")}
	for args, listed := range map[string]bool{"doctor": false, "doctor -o wide": true, "doctor --no-headers": true} {
		if _, out, _ := run(t, endpoints, strings.Fields(args)...); strings.Contains("\n"+out, "\nno_leader ") != listed {
			t.Errorf("%s: want a row for a check that passes: %t\n%s", args, listed, out)
		}
	}
}
