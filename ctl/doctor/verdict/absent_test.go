package verdict_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestNext_NamesEveryVoterThatIsAway(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		cause    string
		d, e     time.Duration // how long ago they went away
		wantText string
	}{
		"both at once":           {"timeout", 10 * time.Second, 10 * time.Second, "d, e just went down"},
		"one after the other":    {"timeout", 10 * time.Second, 70 * time.Second, "Restart e, d,"},
		"both for long":          {"timeout", 70 * time.Second, 70 * time.Second, "Restart d, e,"},
		"processes, one earlier": {"refused", 10 * time.Second, 70 * time.Second, "Start tidald on e, d."},
	} {
		s := scenes.Status([]string{"a", "b", "c", "d", "e"}, 0)
		for member, ago := range map[string]time.Duration{"d": tc.d, "e": tc.e} {
			scenes.Lose(&s, member, tc.cause, 0)
			scenes.Row(&s, member).LastSeen = new(s.At.Add(-ago))
		}

		if next := verdict.OfStatus(s).Next; !strings.Contains(next.Text, tc.wantText) || len(next.Members) != 2 {
			t.Errorf("%s: the advice for %v is %q, want %q in it", name, next.Members, next.Text, tc.wantText)
		}
	}
}

func TestNext_NamesAMemberAndItsReplacementOnce(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Lose(&s, "c", "refused", 0)
	scenes.Row(&s, "c").LastSeen = new(s.At.Add(-70 * time.Second))

	replacement := *scenes.Row(&s, "c")
	replacement.ID = "4"
	replacement.Role = api.RoleLearner
	replacement.LastSeen = new(s.At.Add(-10 * time.Second))
	s.Regions = append(s.Regions, replacement)

	if next := verdict.OfStatus(s).Next; !strings.Contains(next.Text, "Start tidald on c.") {
		t.Errorf("the advice is %q", next.Text)
	}
}

func TestNext_DoesNotReconnectAMemberThatMayHaveBeenRecovered(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Lose(&s, "c", "timeout", 0)
	scenes.Row(&s, "c").LastSeen = new(s.At.Add(-70 * time.Second))
	scenes.Row(&s, "a").Upkeep = &api.Upkeep{BackupAgents: []api.BackupOffer{{Agent: "a", Stores: []api.StoreOffer{{Ahead: true}}}}}

	if next := verdict.OfStatus(s).Next; next.Command != "tidalctl explain split_history" || !strings.Contains(next.Text, "c may have diverged; back up to a new store") {
		t.Errorf("the advice is %q, %s", next.Text, next.Command)
	}
}

func TestNext_DoesNotKeepTheMembersOfAnotherCluster(t *testing.T) {
	t.Parallel()
	s := scenes.Status([]string{"a", "b", "c"}, 0)
	scenes.Lose(&s, "b", "wrong_member", 0)
	scenes.Lose(&s, "c", "wrong_member", 0)
	scenes.Row(&s, "a").Identity = &api.Identity{Others: []api.OtherCluster{{ClusterID: "theirs", Member: "b", Original: true}}}

	if next := verdict.OfStatus(s).Next; !strings.Contains(next.Text, "Keep a if") {
		t.Errorf("the advice is %q", next.Text)
	}
}
