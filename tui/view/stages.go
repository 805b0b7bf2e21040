package view

import (
	"strings"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// stages renders the write latency breakdown on one line, highlighting only a bottleneck stage. It returns ""
// if there are no measurements.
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
