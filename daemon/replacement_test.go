package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv"
)

// ask repeats a request until its response contains want, and returns that response.
func (s *site) ask(path, body, want string) (response string) {
	s.t.Helper()
	soon(s.t, fmt.Sprintf("%s %s to say %q", path, body, want), func() bool {
		_, response = request(s.t, http.MethodPost, s.url()+path, body)
		return strings.Contains(response, want)
	})
	return response
}

// candidate starts a process with an empty disk that waits for a seed, and returns it with its request to join at an address.
func candidate(t *testing.T, name string) (*site, func(at *site) string) {
	t.Helper()
	s := newSite(t, joiner(t, filepath.Join(t.TempDir(), "data"), name, config.Flags{AwaitJoin: true}))
	s.start()
	incarnation := s.local().Incarnation
	return s, func(at *site) string {
		return fmt.Sprintf(`{"name":%q,"incarnation":%q,"grpc_addr":%q,"http_addr":%q,"capabilities":"%d"}`,
			name, incarnation, at.GRPCBind, at.HTTPBind, uint64(ident.Supported))
	}
}

func TestReplacement_NeedsACandidateAtItsAddress(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	voters := startVoters(t, "a", "b", "c")
	a, c := voters[0], voters[2]
	_, joinAt := candidate(t, "c")

	c.stop()
	a.ask("/cluster/join", joinAt(c), "cannot connect to c")
	if members := a.local().Roster.Members; len(members) != 3 {
		t.Errorf("the members are %+v", members)
	}
}

func TestRemoval_ChoosesAmongTheMembersOfOneName(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	voters := startVoters(t, "a", "b", "c")
	a, c := voters[0], voters[2]
	learner, joinAt := candidate(t, "c")

	c.stop()
	a.ask("/cluster/join", joinAt(learner), `"role":"learner"`)
	learner.stop()

	const remove = "/cluster/members/remove"
	removedBy := func(body string) []api.RemovedMember {
		var changed api.MemberChanged
		if err := json.Unmarshal([]byte(a.ask(remove, body, `{"ok":true`)), &changed); err != nil {
			t.Fatal(err)
		}
		return changed.Removed
	}
	both := []api.RemovedMember{{ID: "3", Role: api.RoleVoter}, {ID: "4", Role: api.RoleLearner}}
	if removed := removedBy(`{"name":"c","dry_run":true}`); !slices.Equal(removed, both) {
		t.Errorf("while both are gone, a removal would take out %v", removed)
	}

	c.start()
	a.ask(remove, `{"name":"c","dry_run":true}`, "the voter responds")
	a.ask(remove, `{"name":"c"}`, string(api.CodeUnsafeRemoval))
	a.ask(remove, `{"name":"b","id":"4"}`, "not the id of a member named b")
	if removed := removedBy(`{"name":"c","id":"4"}`); !slices.Equal(removed, both[1:]) {
		t.Errorf("the removal has taken out %v", removed)
	}
	if removed := removedBy(`{"name":"c","id":"4"}`); len(removed) > 0 {
		t.Errorf("its repetition has taken out %v", removed)
	}
	soon(t, "a vote of c", votes(t, c.Config))
}
