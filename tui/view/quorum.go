package view

import (
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// voters draws the quorum: the voters that are up come first, and a bar marks the majority. The number of voters
// after the bar is how many more the log can lose. Names that do not fit are shortened, or else left out.
func (f *frame) voters(width int) string {
	for _, room := range []int{32, 20, leastName, 0} {
		picture := f.cells(func(v viewmodel.Voter) string {
			switch {
			case room == 0:
				return f.mark(v.Mark)
			case v.Leads:
				return f.Star + " " + f.cut(v.Name, room)
			}
			return f.mark(v.Mark) + " " + f.cut(v.Name, room)
		})
		if ansi.StringWidth(picture) <= width {
			return picture
		}
	}
	return ""
}

func (f *frame) cells(text func(viewmodel.Voter) string) string {
	var parts []string
	for i, v := range f.Quorum.Cells {
		if i == f.Quorum.Majority {
			parts = append(parts, f.Title.Render(f.Majority))
		}
		var style theme.Style
		switch v.Mark {
		case viewmodel.MarkUp:
			style = f.Voter
		case viewmodel.MarkBusy:
			style = f.OK
		case viewmodel.MarkSlow:
			style = f.Warn
		default:
			style = f.Crit
		}
		parts = append(parts, style.Render(" "+text(v)+" "))
	}
	return strings.Join(parts, " ")
}

// limitFrom is the width from which there is room for Quorum.Limit beside the voters.
const limitFrom = 100

// arithmetic is the same in numbers.
func (f *frame) arithmetic() string {
	q := f.Quorum
	spare := "can lose " + q.Spare
	if q.Severity != viewmodel.Info {
		spare = f.severity(q.Severity).Render(spare)
	}
	if q.Limit != "" && f.width >= limitFrom {
		spare += " (" + q.Limit + ")"
	}
	return q.Up + " of " + q.Voters + " voters up" + f.Dot + "need " + q.Needed + f.Dot + spare
}
