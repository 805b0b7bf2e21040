package members

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// views is a transport to members that each serve their own status, and the roster that goes with it.
type views map[string]api.Status

func (all views) RoundTrip(req *http.Request) (*http.Response, error) {
	s, isUp := all[req.URL.Host]
	if !isUp {
		return nil, http.ErrServerClosed
	}

	var body any = s
	if req.URL.Path == "/cluster/members" {
		roster := api.Members{ClusterID: s.ClusterID, Leader: s.Leader, Term: s.Term}
		for _, r := range s.Regions {
			roster.Members = append(roster.Members, api.Member{ID: r.ID, Name: r.Name, Role: r.Role})
		}
		body = roster
	}

	w := httptest.NewRecorder()
	w.Header().Set(api.HeaderMember, s.Observer)
	w.Header().Set(api.HeaderCluster, s.ClusterID)
	err := json.NewEncoder(w).Encode(body)
	return w.Result(), err
}

func TestReadCluster_TakesTheRosterFromTheMemberWhoseStatusItShows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// The first endpoint is cut off, and does not know that the others have removed it.
		stale := scenes.Status([]string{"a", "b", "c"}, 0)
		stale.Observer = "a"
		stale.Leader = nil
		stale.Quorum.Up = 1
		for i, r := range stale.Regions[1:] {
			stale.Regions[i+1] = api.Region{ID: r.ID, Name: r.Name, Role: r.Role}
		}

		current := scenes.Status([]string{"b", "c"}, 0)
		current.Observer = "b"
		current.Term = stale.Term + 1

		c, err := client.New(client.Options{Endpoints: []string{"http://a", "http://b"}, Transport: views{"a": stale, "b": current}})
		if err != nil {
			t.Fatal(err)
		}
		answer, status, err := readCluster(t.Context(), c)
		if err != nil || status == nil || status.Observer != "b" {
			t.Fatalf("the status is %+v, %v", status, err)
		}

		if names := memberNames(answer); !slices.Equal(names, []string{"b", "c"}) || answer.Leader == nil || answer.Observer != "b" {
			t.Errorf("%s lists %v, with the leader %v", answer.Observer, names, answer.Leader)
		}
	})
}
