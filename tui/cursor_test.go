package tui

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestModel_AnUntouchedCursorStaysWithItsMember(t *testing.T) {
	m := sized(t, options(sourceFunc(healthy)))
	well, broken := scenes.Status(scenes.Members(3), 0), scenes.Status(scenes.Members(3), 1)
	scenes.Lose(&broken, "ap-south", "refused", 0)

	for _, x := range []viewmodel.Sample{{At: scenes.Start(), Status: &well}, {At: scenes.Start().Add(time.Second), Status: &broken}} {
		next, _ := m.Update(sampleMsg{sample: x})
		m = next.(model)
	}

	rows := m.rows()
	if rows[0] != "ap-south" || rows[m.screen.Cursor] != "us-east" {
		t.Errorf("the rows are %v, and the cursor is on %s, want us-east", rows, rows[m.screen.Cursor])
	}
}
