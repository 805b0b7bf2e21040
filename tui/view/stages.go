package view

import (
	"strings"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// stages says in one line where a write spends its time. Only a stage that holds writes up stands out. It is empty if the
// members measure nothing.
func (f *frame) stages() string {
	if len(f.Stages) == 0 {
		return ""
	}

	var parts []string
	for _, s := range f.Stages {
		style := f.Dim
		text := s.Name + " " + s.Time
		if s.Severity != viewmodel.Info {
			style = f.severity(s.Severity)
			text = f.Slow + " " + text
		}
		parts = append(parts, style.Render(text))
	}
	return f.Dim.Render("a write: ") + strings.Join(parts, f.Dim.Render(f.Dot))
}
