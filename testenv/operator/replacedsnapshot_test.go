//go:build full || soak

package operator

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs"
)

// snapshotReplacer has a member replace its snapshot just before the first table is read, as a backup to another store does.
type snapshotReplacer struct {
	c           *cluster
	hasReplaced atomic.Bool
}

func (s *snapshotReplacer) RoundTrip(req *http.Request) (*http.Response, error) {
	isStateFile := strings.Contains(req.URL.Path, "/cluster/snapshot/") && strings.HasSuffix(req.URL.Path, ".sst")
	if isStateFile && !s.hasReplaced.Swap(true) {
		s.replace()
	}
	return s.c.web.RoundTrip(req)
}

func (s *snapshotReplacer) replace() {
	m := s.c.machines[0]
	written := s.c.request(http.MethodPost, s.c.url(m)+"/items", map[string]string{"id": "newer"})
	if !written.succeeded() || !s.c.get(m, "/cluster/snapshot").succeeded() {
		s.c.t.Error("the snapshot was not replaced")
	}
}

func TestBackupFollow_ContinuesIfItsSnapshotIsReplaced(t *testing.T) {
	scenario(t, Incident{Voters: 1}, func(c *cluster) {
		streams, _, notes := iostreams.Test()
		env := map[string]string{contexts.EnvEndpoints: c.url(c.machines[0])}
		f := &ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }, Transport: &snapshotReplacer{c: c}}

		ctx, cancel := context.WithTimeoutCause(c.t.Context(), settleTime, ctrlC())
		defer cancel()
		ctl.Run(ctx, f, verbs.All, []string{"backup", "follow", c.t.TempDir()})

		got := notes.String()
		hasContinued := strings.Contains(got, "continuing with another one") && strings.Contains(got, "saved backup")
		if !hasContinued || strings.Contains(got, "the full backup failed") {
			c.t.Errorf("the first full backup did not continue with another snapshot:\n%s", got)
		}
	})
}
