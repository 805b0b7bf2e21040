package status

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Whatever a status or a refusal names, tidalctl explain explains, and every explanation says what to do.
func TestExplanations_CoverWhatIsNamed(t *testing.T) {
	t.Parallel()
	all := map[string]api.Explanation{}
	for _, x := range api.Explanations() {
		if _, twice := all[x.Code]; twice {
			t.Errorf("%s is explained twice", x.Code)
		}
		all[x.Code] = x
		if x.Title == "" || x.Means == "" || len(x.About) == 0 || len(x.Try) == 0 && !slices.Contains(x.About, api.AboutError) && x.Code != "other_history" {
			t.Errorf("%+v says too little", x)
		}
	}
	for _, c := range lifecycle.Causes() { // each quarantine names a command that helps
		steps := api.Remedies(string(c), "us-west")
		if !slices.ContainsFunc(steps, func(s string) bool { return strings.HasPrefix(s, "tidalctl ") || strings.HasPrefix(s, "tidald ") }) {
			t.Errorf("%s: %q", c, steps)
		}
	}
	for about, codes := range map[string][]string{
		api.AboutQuarantine: {
			string(lifecycle.CauseLogCorrupt), string(lifecycle.CauseLogWrite), string(lifecycle.CauseStateError), string(lifecycle.CauseCommittedMissing),
			string(lifecycle.CauseAmnesia), string(lifecycle.CauseVotesBehind), string(lifecycle.CauseDuplicate), string(lifecycle.CauseFormerHistory),
			string(lifecycle.CauseUpgradeRequired), string(lifecycle.CauseAssertion), string(lifecycle.CauseForked),
		},
		api.AboutRefusal: {
			peer.ReasonAmnesia, peer.ReasonDuplicate, peer.ReasonFormerHistory, peer.ReasonOtherHistory, peer.ReasonIncarnationChanged,
			peer.ReasonUnknownMember, peer.ReasonNotInitialized, peer.ReasonWrongCluster, peer.ReasonRemoved, peer.ReasonExpired,
		},
		api.AboutHealth: {
			api.ReasonNoLeader, api.ReasonNoQuorum, api.ReasonQuarantined, api.ReasonUnreachable, api.ReasonPartitioned, api.ReasonUnresolved, api.ReasonDiskFull, api.ReasonDisagree,
			api.ReasonFault, api.ReasonClockSkew, api.ReasonNotReady, api.ReasonBehind,
		},
		api.AboutStart: {"copied_data_dir", "corrupt_data_dir", "lost_group", "locked", "foreign_data_dir"},
	} {
		for _, code := range codes {
			if !slices.Contains(all[code].About, about) {
				t.Errorf("%s is not explained as a %s: %+v", code, about, all[code])
			}
		}
	}
}
