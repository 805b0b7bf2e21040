package member

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestMeetings_LastAsLongAsTheContact(t *testing.T) {
	t.Parallel()
	var m meetings
	start := time.Unix(1000, 0)
	called := api.OtherCluster{ClusterID: "c1", Member: "a"}
	caller := api.OtherCluster{ClusterID: "c1", Member: "a", Original: true}
	m.add(caller, start)
	m.add(called, start.Add(meetingLasts/2))
	if got := m.recent(start.Add(meetingLasts)); !slices.Equal(got, []api.OtherCluster{caller}) {
		t.Errorf("during the contact: %+v, want the member once, as the original", got)
	}
	if got := m.recent(start.Add(2 * meetingLasts)); len(got) != 0 {
		t.Errorf("after the contact: %+v", got)
	}
}
