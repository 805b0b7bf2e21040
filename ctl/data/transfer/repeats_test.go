package transfer

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestRepeatsWarnings_GoByWhatIsActiveInTheTarget(t *testing.T) {
	t.Parallel()
	repeats := []string{api.CapabilityRepeats}
	for name, c := range map[string]struct {
		target           api.LocalStatus
		hasCounts, warns bool
	}{
		"finalized":               {api.LocalStatus{Capabilities: repeats, Upgrade: &api.Upgrade{Active: repeats}}, true, false},
		"held":                    {api.LocalStatus{Capabilities: repeats, Upgrade: &api.Upgrade{Waiting: repeats}}, true, true},
		"the input has no counts": {api.LocalStatus{Upgrade: &api.Upgrade{}}, false, false},
	} {
		member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set(api.HeaderMember, "a")
			_ = json.NewEncoder(w).Encode(c.target)
		}))
		t.Cleanup(member.Close)
		target, err := client.New(client.Options{Endpoints: []string{member.URL}})
		if err != nil {
			t.Fatal(err)
		}

		warnings, err := (&Cluster{Client: target}).repeatsWarnings(t.Context(), c.hasCounts)
		if err != nil || (len(warnings) > 0) != c.warns {
			t.Errorf("%s: the warnings are %q, %v", name, warnings, err)
		}
	}
}
