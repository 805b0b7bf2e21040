package daemon

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// startMarked starts a member whose marker file does not exist yet.
func startMarked(t *testing.T, holdsUpgrade bool) *site {
	s := newSite(t, load(t, filepath.Join(t.TempDir(), "data"), "tidal-0"))
	s.MarkerFile, s.HoldUpgrade = filepath.Join(t.TempDir(), "name"), holdsUpgrade
	s.start()
	soon(t, "the member to be ready", func() bool { return s.local().Ready })
	return s
}

func TestMarker_KeepsAnEmptyDiskFromCreatingACluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startMarked(t, false)
	mustSucceed(t, os.WriteFile(s.MarkerFile, []byte("tidal-created"), 0o600))
	soon(t, "the running member to see the marker", func() bool { return s.local().Identity.ManualBootstrap })

	s.loseDisk()
	s.start()
	s.says("the ConfigMap tidal-created shows that this cluster had data")
	if local := s.local(); local.ClusterID != "" || !local.Identity.JoinsOnly {
		t.Errorf("the member is in cluster %q, with %+v", local.ClusterID, local.Identity)
	}

	mustSucceed(t, os.Remove(s.MarkerFile))
	soon(t, "a new cluster", func() bool { return s.local().Ready })
}

func TestOldHook_IsRefusedOnceTheUpgradeIsFinalized(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startMarked(t, true)
	ownName := s.local().HTTPAddr
	listMembers := func(host, userAgent string) int {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url()+"/cluster/members", nil)
		mustSucceed(t, err)
		req.Host = host
		req.Header.Set("User-Agent", userAgent)
		resp, err := httpClient.Do(req)
		mustSucceed(t, err)
		mustSucceed(t, resp.Body.Close())
		return resp.StatusCode
	}

	if got := listMembers(ownName, "tidalctl/0.8.0"); got != http.StatusOK {
		t.Errorf("while the upgrade is held, the old hook gets %d", got)
	}

	if status, body := request(t, http.MethodPost, s.url()+"/cluster/upgrade/finalize", "{}"); status != http.StatusOK {
		t.Fatalf("finalize: %d %s", status, body)
	}
	refused := api.NewProblem(api.CodeCapabilityMissing, "").Status
	forwardedPort := strings.Replace(ownName, "127.0.0.1", "localhost", 1)
	for _, c := range []struct {
		name, host, userAgent string
		want                  int
	}{
		{"the old hook", ownName, "tidalctl/0.8.0", refused},
		{"the old hook, built from source", ownName, "tidalctl/dev", refused},
		{"the new hook", ownName, "tidalctl/dev (linux/amd64)", http.StatusOK},
		{"an operator's old tidalctl", forwardedPort, "tidalctl/0.8.0", http.StatusOK},
		{"an application", ownName, "curl/8.5.0", http.StatusOK},
	} {
		if got := listMembers(c.host, c.userAgent); got != c.want {
			t.Errorf("%s gets %d, want %d", c.name, got, c.want)
		}
	}
}
