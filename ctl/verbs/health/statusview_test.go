package health

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestMembersView_DoesNotCallALaggingReplicaMissing(t *testing.T) {
	s := api.Status{
		Quorum:  api.Quorum{Voters: 3, Up: 3, Needed: 2},
		Regions: []api.Region{{Name: "a", Progress: &api.MemberProgress{InTime: false}}},
		Shards:  []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "a", State: api.CopyReady}}}},
	}

	notes := strings.Join(membersView(kit.Judged{Status: s}, false).Notes, "\n")
	if want := "shards 1 of 1\ncan lose 0: the log can lose 1, but a shard has no current copy"; !strings.Contains(notes, want) {
		t.Errorf("the notes are\n%s\nwant\n%s", notes, want)
	}
}

func TestTombstoneText_SaysToStopAGivenUpMemberThatResponds(t *testing.T) {
	givenUp := api.Tombstone{Name: "a", ID: "1"}
	responds := []api.AddressTest{{Responder: "a"}}

	for name, tc := range map[string]struct {
		status   api.Status
		mustStop bool
	}{
		"it responds":                 {status: api.Status{Addresses: responds}, mustStop: true},
		"it is silent":                {},
		"its successor has responded": {status: api.Status{Addresses: responds, Regions: []api.Region{{Name: "a", ID: "4"}}}},
	} {
		if text := tombstoneText(givenUp, tc.status); strings.Contains(text, "stop it") != tc.mustStop {
			t.Errorf("%s: the text is %q", name, text)
		}
	}
}
