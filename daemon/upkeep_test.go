package daemon

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// The status of any member has the certificates and the refused files of all members.
func TestStatus_HasTheUpkeepOfEveryMember(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := startSecure(t, "auth: {key_file: keys, peer_key_file: peer.key}\n", "")
	const key = "0123456789abcdef01"
	user := s.client("")
	s.healthy(user, 0, "Authorization", "Bearer "+key)
	// Only member c looks at the file at once, so member a has to get the finding from there.
	afterWriting := func(keys string) api.Upkeep {
		t.Helper()
		if err := os.WriteFile(filepath.Join(s.dir, "keys"), []byte(keys), 0o600); err != nil {
			t.Fatal(err)
		}
		s.members[2].reloader.Check()
		for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
			_, body, err := s.ask(user, 0, "GET", "/cluster/status", "", "Authorization", "Bearer "+key)
			var st api.Status
			if err != nil || json.Unmarshal([]byte(body), &st) != nil || len(st.Regions) != 3 {
				t.Fatalf("status: %s, %v", body, err)
			}
			if c := st.Regions[2]; c.Reachable && c.Upkeep != nil {
				return *c.Upkeep
			}
		}
		t.Fatal("the status has no upkeep of member c")
		return api.Upkeep{}
	}

	u := afterWriting("hunter2")
	if len(u.RefusedFiles) != 1 || u.RefusedFiles[0].What != "api_keys" || !strings.Contains(u.RefusedFiles[0].Detail, "keys") ||
		strings.Contains(u.RefusedFiles[0].Detail, "hunter2") {
		t.Errorf("refused files: %+v, want the key file, without its content", u.RefusedFiles)
	}
	if end := u.CertificateExpiresAt; end == nil || time.Until(*end) <= 0 || time.Until(*end) > time.Hour {
		t.Errorf("the certificate expires at %v, want within an hour", end)
	}
	if u := afterWriting(key); len(u.RefusedFiles) != 0 {
		t.Errorf("after the correction: %+v", u.RefusedFiles)
	}
}
