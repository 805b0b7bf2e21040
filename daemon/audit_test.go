package daemon

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestBackup_LeavesAnEvent(t *testing.T) {
	testenv.Slow(t)
	r := startRegions(t, "alone")
	var s api.Snapshot
	r.must("alone", "GET", "/cluster/snapshot", "", &s)
	for _, f := range s.Files {
		r.must("alone", "GET", "/cluster/snapshot/"+s.ID+"/"+f.Name, "", nil)
	}
	_, events := request(t, "GET", "http://"+r.at["alone"].http+"/cluster/events", "")
	if strings.Count(events, `"data_downloaded"`) != 1 || !strings.Contains(events, s.ID) {
		t.Errorf("want one event about the snapshot %s in\n%s", s.ID, events)
	}
}
