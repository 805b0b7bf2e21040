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
	leastGauges = 10 // lines for both rows of charts
	leastStrips = 4  // lines for their numbers
	leastLinks  = 8
	mostLinks   = 15
	eventsLines = 7 // if the events have a row of their own
	nextPanels  = 4 // lines that "next" usually takes at most
)

// large draws each part in a panel. The charts take the lines that the other parts do not need.
func (f *frame) large() []string {
	w := f.width
	if f.Pane == viewmodel.PaneLinks { // The links have a panel of their own.
		f.Pane = viewmodel.PaneEvents
	}

	lines, next := f.answer(), f.nextPanel()
	room := f.height - 1 - len(lines) - len(next)
	switch {
	case len(f.Help) > 0:
		lines = append(lines, f.box(f.help(), w, room)...)
	case f.Known == 0:
		lines = append(lines, f.box(f.lower(w-4, room-2), w, room)...)
	case f.opened() && len(f.Endpoints) == 0:
		table := min(f.Known+3, room/3)
		lines = slices.Concat(lines, f.membersPanel(table), f.memberPanels(room-table))
	default:
		lines = append(lines, f.largeCluster(room, max(nextPanels-len(next), 0))...)
	}
	return slices.Concat(lines, next, []string{f.footer()})
}

func (f *frame) membersPanel(height int) []string {
	return f.box(pane{"members", f.about(), f.members(f.width-4, height-2, graphWidth(f.width))}, f.width, height)
}

// largeCluster draws the members, the links, the events and the traffic in room lines. Of these, reserve are taken by "next" when
// something goes wrong, and then only the traffic gets smaller.
func (f *frame) largeCluster(room, reserve int) []string {
	sure := room - reserve
	notes := len(f.notes(f.width-4, graphWidth(f.width)))
	table := f.Known + 3 + notes
	if table > sure-leastLinks {
		table = min(sure-leastLinks, max(sure/2, f.notable()+4+notes))
	}
	links := min(max(leastLinks, len(f.Links.Rows)+3), mostLinks, sure-table)
	if sure-table-links < leastStrips {
		links = room - table
	}

	left := min(f.linksWidth(), f.width*5/8)
	right := f.width - left
	room -= table + links
	hasEventsRow := room-reserve >= eventsLines+leastGauges
	if hasEventsRow {
		room -= eventsLines
	}

	var traffic []string
	switch {
	case room >= leastGauges:
		traffic = f.gaugePanels(room)
	case room > 0:
		traffic = f.box(f.traffic(f.width-4, room-2, false), f.width, room)
	}

	// The events get the lines that the charts do not use.
	spare := max(room-len(traffic), 0)
	if !hasEventsRow {
		links += spare
	}
	matrix := f.box(f.links(left-4, links-3), left, links)
	if !hasEventsRow {
		return slices.Concat(f.membersPanel(table), beside(matrix, f.box(f.lower(right-4, links-2), right, links)), traffic)
	}

	events := f.box(f.lower(f.width-4, eventsLines+spare-2), f.width, eventsLines+spare)
	return slices.Concat(f.membersPanel(table), beside(matrix, f.box(f.detail(right-4), right, links)), events, traffic)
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
		spread(f.stages(), f.recovery(w-textWidth(f.stages())-2), w),
		spread(f.voters(w-textWidth(numbers)-1), numbers, w),
	}}, f.width, 5)
}

// nextPanel has the command that helps, beside its reason if both fit into a line; it is empty if there is none.
func (f *frame) nextPanel() []string {
	if f.Next.Command == "" {
		return nil
	}
	lines := f.advice(f.width - 4)
	if len(lines) == 2 && textWidth(lines[0]+lines[1]) <= f.width-4 {
		lines = []string{lines[0] + lines[1]}
	}
	return f.box(pane{"next", f.nextKeys(), lines}, f.width, len(lines)+2)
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
