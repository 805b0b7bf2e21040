package repair

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// A removed member has no status. A headline about that would make the rescue of its queued writes look like a failure.
func TestReconciledDocument_HasNoHeadlineWithoutAStatus(t *testing.T) {
	t.Parallel()
	rescued := api.Reconciled{Region: "b", OpsApplied: 3, RemoteOpsApplied: 3}

	view := reconciledDocument(rescued, client.Source{Member: "a"}, nil).View(false)
	if view.Level != "" || view.Headline != "" {
		t.Errorf("the first line is %q %q, want none", view.Level, view.Headline)
	}
	if len(view.Notes) == 0 || !strings.Contains(view.Notes[0], "b received 3 writes") {
		t.Errorf("the notes are %q, want the rescued writes first", view.Notes)
	}
}
