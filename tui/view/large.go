package view

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// The sizes of a large screen's panels.
const (
	tripWidth   = 7  // columns for a link with its round trip time
	widestLink  = 12 // columns for the name of a member
	leastGauges = 8  // lines for both rows of charts
	leastBottom = 7
)

// large draws each part in a panel. The charts take the lines that the other parts do not need.
func (f *frame) large() []string {
	w := f.width
	if f.Pane == viewmodel.PaneLinks { // The links have a panel of their own.
		f.Pane = viewmodel.PaneEvents
	}
	lines, next := f.answer(), f.nextPanel()
	room := f.height - 1 - len(lines) - len(next)
	members := func(height int) []string {
		return f.box(pane{"members", f.about(), f.members(w-4, height-2, graphWidth(w))}, w, height)
	}
	switch {
	case len(f.Help) > 0:
		lines = append(lines, f.box(f.help(), w, room)...)
	case f.Known == 0:
		lines = append(lines, f.box(f.lower(w-4, room-2), w, room)...)
	case f.opened() && len(f.Endpoints) == 0:
		table := min(f.Known+3, room/3)
		lines = slices.Concat(lines, members(table), f.memberPanels(room-table))
	default:
		table, gauges := f.divide(room)
		// The matrix does not move when a problem brings up the panel "next".
		_, inTrouble := f.divide(room + len(next) - 4)
		links := f.linksWidth()
		if inTrouble < leastGauges+len(f.Links.Rows)+3 || links > w*3/8 {
			links = 0
		}
		lines = slices.Concat(lines, f.gaugePanels(gauges, links), members(table), f.bottom(room-table-gauges, links == 0))
	}
	return slices.Concat(lines, next, []string{f.footer()})
}

// divide returns how many of room lines the members and the charts get. The rest is for the bottom row.
func (f *frame) divide(room int) (table, gauges int) {
	table = min(f.Known+3, max(8, room-leastBottom-leastGauges-room/8))
	bottom := min(max(leastBottom, (room-table)*3/10, min(len(f.Links.Rows), 9)+3), room-table-leastGauges)
	return table, (room - table - bottom) &^ 1
}

// linksWidth is the width of a panel in which the matrix has whole names and round trip times.
func (f *frame) linksWidth() int {
	name := f.names(widestLink)
	return max(f.width/3, name+len(f.Links.Peers)*(max(name, tripWidth)+1)+5)
}

// answer is what must be seen first.
func (f *frame) answer() []string {
	w := f.width - 4
	badge := f.badge() + "  "
	numbers := f.arithmetic()
	return f.box(pane{"health", f.caveat(), []string{
		spread(badge+f.headline(w-textWidth(badge)), f.leadership(), w),
		spread(f.stages(), f.recovery(), w),
		spread(f.voters(w-textWidth(numbers)-1), numbers, w),
	}}, f.width, 5)
}

// nextPanel has the command that helps, beside its reason if both fit into a line; it is empty if there is none.
func (f *frame) nextPanel() []string {
	if f.Next.Command == "" {
		return nil
	}
	lines := f.advice(f.width - 4)
	if textWidth(lines[0]+lines[1]) <= f.width-4 {
		lines = []string{lines[0] + lines[1]}
	}
	return f.box(pane{"next", f.nextKeys(), lines}, f.width, len(lines)+2)
}

// bottom is the row below the members: the events beside the matrix, or else beside the member at the cursor.
func (f *frame) bottom(height int, links bool) []string {
	right := f.width / 2
	if links {
		right = min(f.linksWidth(), right)
	}
	lines := f.box(f.lower(f.width-right-4, height-2), f.width-right, height)
	if links {
		return beside(lines, f.box(f.links(right-4, height-2), right, height))
	}
	return beside(lines, f.box(f.detail(right-4), right, height))
}

// box draws a pane in a border, width columns wide and height lines high. A remark that does not fit beside the title is
// left out.
func (f *frame) box(p pane, width, height int) []string {
	b, inner := f.Border, width-4
	title := f.Rule.Render(b.TopLeft+b.Top) + " " + f.Title.Render(p.title) + " "
	remark := f.Rule.Render(b.Top + b.TopRight)
	if p.remark != "" && textWidth(title)+textWidth(p.remark)+4 <= width {
		remark = " " + p.remark + " " + remark
	}
	gap := width - textWidth(title) - textWidth(remark)
	side := f.Rule.Render(b.Left)
	lines := []string{title + f.Rule.Render(repeat(b.Top, gap)) + remark}
	for i := range max(0, height-2) {
		line := ""
		if i < len(p.lines) {
			line = p.lines[i]
		}
		lines = append(lines, side+" "+fill(line, inner)+" "+side)
	}
	return append(lines, f.Rule.Render(b.BottomLeft+repeat(b.Bottom, width-2)+b.BottomRight))
}

func repeat(glyph string, n int) string { return strings.Repeat(glyph, max(0, n)) }
