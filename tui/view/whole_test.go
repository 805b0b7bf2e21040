package view_test

import (
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/view"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// flowed returns a frame's words, without its borders and line breaks.
func flowed(s viewmodel.Screen, width, height int) string {
	frame := ansi.Strip(view.Frame(s, width, height, theme.New(theme.Options{})))
	return strings.Join(strings.Fields(strings.ReplaceAll(frame, "│", " ")), " ")
}

func TestFrame_ShowsAPendingPromotionAndTheAdviceWhole(t *testing.T) {
	const reason = "eu-west has no working link with ap-south, so with its vote the cluster would stop if us-east or us-west failed, which it survives now"
	const advice = "Start tidald on us-west: writes resume. Repair the hung disk on ap-south: can lose 1. Repair the network to and from eu-west."

	status := scenes.Status([]string{"us-east", "us-west", "ap-south", "eu-west"}, 0)
	scenes.Measure(&status)
	scenes.Join(&status, "eu-west", 100)
	learner := scenes.Row(&status, "eu-west")
	learner.Install = nil
	learner.PromotionPending = &api.Pending{Reason: api.PendingLinks, Detail: reason}

	s := screen(scenes.Scene{Samples: []viewmodel.Sample{{At: status.At, Status: &status}}}, viewmodel.Choices{})
	s.Next.Text = advice

	for _, size := range [][2]int{{80, 23}, {120, 30}, {120, 39}, {160, 47}} {
		got := flowed(s, size[0], size[1])
		for _, want := range []string{"promotion_pending: " + reason, advice, "us-east us-west ap-south eu-west"} {
			if !strings.Contains(got, want) {
				t.Errorf("%dx%d lacks %q:\n%s", size[0], size[1], want, got)
			}
		}
	}
}
