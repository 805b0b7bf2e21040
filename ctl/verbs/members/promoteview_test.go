package members

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The leader of an earlier version passes all checks for a member that lacks a few large entries.
func TestPromotedDocument_AgreesWithTheForecast(t *testing.T) {
	forecast := &api.Forecast{After: api.Outlook{Text: "db3 cannot lead; writes stop"}}
	document := promotedDocument(api.Promoted{OK: true, DryRun: true, Forecast: forecast}, client.Source{}, nil)

	notes := strings.Join(document.View(false).Notes, "\n")
	if !strings.Contains(notes, "writes stop") || strings.Contains(notes, "is possible") {
		t.Errorf("the notes are:\n%s", notes)
	}
}
