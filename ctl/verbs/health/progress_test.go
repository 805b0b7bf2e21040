package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/memberpage"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// unwell returns a cluster in which b is stuck at apply, c is in a crash loop, and d is catching up after its start.
func unwell() api.Status {
	s := scenes.Status([]string{"a", "b", "c", "d", "e"}, 0)
	scenes.Measure(&s)
	scenes.Impede(&s, "b", api.ConditionStuck, api.StageApply, 9000)
	scenes.Row(&s, "c").Progress.Restarts = 8

	d := scenes.Row(&s, "d")
	d.Ready = new(false)
	d.Progress.Condition = api.ConditionStuck
	d.Progress.Stage = api.StageReplicate
	return s
}

func TestStatus_RowsNameTheStage(t *testing.T) {
	t.Parallel()
	s := unwell()
	var got []string
	for _, r := range s.Regions {
		got = append(got, kit.StateOf(r, s.Leader)+": "+viewmodel.Note(r))
	}

	want := []string{"up: ", "stuck: stuck at apply (9.0s)", "crashing: crashed 8 times", "not-ready: ", "up: "}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWhy_AdvisesOnItsOwnMember(t *testing.T) {
	t.Parallel()
	s := unwell()
	for member, want := range map[string]string{"a": "", "b": "next: b is stuck at apply", "c": "next: c has crashed 8 times"} {
		got := strings.Join(memberpage.Page{Name: member, Status: &s}.View(false).Notes, "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("why %s advises %q, want %q", member, got, want)
		}
	}
}

func TestWhy_IsNotOKBetweenTwoCrashes(t *testing.T) {
	t.Parallel()
	s := unwell()
	s.Health = api.Health{Level: api.HealthOK}
	if got := whyDocument(api.Why{Member: "c"}, memberpage.Page{Status: &s}).View(false).Level; got != api.HealthDegraded {
		t.Errorf("the level is %s", got)
	}
}
