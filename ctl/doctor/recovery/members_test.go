package recovery

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestLabel_TellsAReplacementFromItsPredecessor(t *testing.T) {
	p := api.RecoverPlan{
		Survivor: api.RecoverMember{Name: "c", ID: "4"},
		GivesUp:  []api.RecoverMember{{Name: "a", ID: "1"}, {Name: "c", ID: "3"}},
	}

	for want, m := range map[string]api.RecoverMember{"c (member 4)": p.Survivor, "a": p.GivesUp[0], "c (member 3)": p.GivesUp[1]} {
		if got := Label(p, m); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNoneHasLog(t *testing.T) {
	learner := api.LocalStatus{Groups: []api.GroupStatus{{State: "closed"}}}
	voter := api.LocalStatus{Groups: []api.GroupStatus{{LastIndex: 90}}}

	if !NoneHasLog([]api.LocalStatus{learner}) {
		t.Error("a learner without entries is taken to have a log")
	}
	if NoneHasLog([]api.LocalStatus{learner, voter}) || NoneHasLog(nil) {
		t.Error("claims that no member has a log, although one has or none has responded")
	}
}
