package viewmodel_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestBuild_NamesTheMemberAndTheStage(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		harm                  func(*api.Status)
		headline, row, marked string // row is what the row of c says, and marked the stage of a write that stands out
	}{
		"all is well": {func(*api.Status) {}, "All is well. One member can fail.", "", ""},
		"a slow leader": {
			func(s *api.Status) { scenes.Impede(s, "a", api.ConditionSlow, api.StageSync, 300) },
			"a is slow to sync. One failure can stall writes.", "", "sync",
		},
		"a slow follower": {
			func(s *api.Status) { scenes.Impede(s, "c", api.ConditionSlow, api.StageApply, 1200) },
			"c is slow to apply. One failure can stall writes.", "slow to apply (1.2s)", "",
		},
		"a stuck follower is not cut off": {
			func(s *api.Status) {
				scenes.Impede(s, "c", api.ConditionStuck, api.StageSync, 9000)
				s.Quorum.Up = 2
			},
			"c is stuck at sync. One more failure stops writes.", "stuck at sync (9.0s)", "",
		},
		"a crash loop": {
			func(s *api.Status) {
				scenes.Row(s, "c").Progress.Restarts = 8
				scenes.Row(s, "c").Progress.InTime = false
				s.Quorum.Spare = 0
			},
			"c keeps crashing. One failure can stall writes.", "crashed 8 times", "",
		},
		"all disks are slow": {
			func(s *api.Status) {
				s.Regions[0].Progress.Sync.UsualMS = 700
				s.Regions[0].Progress.Replicate.UsualMS = 730
			},
			"Writes are slow: 755ms or more. One member can fail.", "", "sync",
		},
	} {
		s := scenes.Status([]string{"a", "b", "c"}, 0)
		scenes.Measure(&s)
		tc.harm(&s)
		state := viewmodel.State{}.Add(viewmodel.Sample{At: s.At, Status: &s})
		screen := viewmodel.Build(state, viewmodel.Choices{Cursor: "c"}, viewmodel.Setting{Now: s.At, Interval: time.Second})

		marked := ""
		for _, stage := range screen.Stages {
			if stage.Severity != viewmodel.Info {
				marked += stage.Name
			}
		}
		headline := strings.Join(screen.Headline, " ")
		if row := screen.Members[screen.Cursor].Now; headline != tc.headline || row != tc.row || marked != tc.marked {
			t.Errorf("%s: the headline is %q, the row %q, and the marked stage %q", name, headline, row, marked)
		}
	}
}
