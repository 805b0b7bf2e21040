package tui

import (
	"bytes"
	"testing"
	"time"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

func TestRecording_KeepsItsAttachmentsForTheConsole(t *testing.T) {
	sample, _ := healthy(t.Context())
	var file bytes.Buffer
	size, err := Recording{Samples: []viewmodel.Sample{sample}, Attachments: []Attachment{{"logs", []string{"a \x1b]0;title\a line"}}}}.WriteTo(&file)
	if err != nil || size != int64(file.Len()) {
		t.Fatalf("%d of %d bytes, %v", size, file.Len(), err)
	}
	rec, err := ReadRecording(&file)
	if err != nil {
		t.Fatal(err)
	}
	d := newDesk(t, func(o *Options, _ *fakeTool) { o.Replay, o.Attachments = rec.Samples, rec.Attachments })
	d.press("a", "enter")
	d.shows(t, "logs", "title", "!\x1b]0")
	d.press("esc")
	d.shows(t, "!title")
	d.press("l")
	d.shows(t, "title")
}

func TestSelectedLast(t *testing.T) {
	about := func(row string, second int64) viewmodel.Report {
		return viewmodel.Report{Query: viewmodel.Query{Name: row}, At: time.Unix(second, 0)}
	}
	reports := []viewmodel.Report{about("old", 1), about("a", 2), about("b", 2)}
	for row, want := range map[string]string{"a": "a", "b": "b", "old": "b", "": "b"} {
		if got := selectedLast(reports, row); len(got) != 3 || got[2].Query.Name != want {
			t.Errorf("for %q: %v", row, got)
		}
	}
}
