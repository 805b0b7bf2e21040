package view

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// pane is a part of the screen: a title, a remark at the other end of the title's line, and lines.
type pane struct {
	title, remark string
	lines         []string
}

// indented returns p with its lines one column from the edge.
func (p pane) indented() pane {
	for i := range p.lines {
		p.lines[i] = " " + p.lines[i]
	}
	return p
}

// lower returns the pane below the members: the one that the user has chosen, or the reason why no member responds.
func (f *frame) lower(width, height int) pane {
	switch {
	case len(f.Endpoints) > 0:
		return f.endpoints(width)
	case f.Pane == viewmodel.PaneLinks:
		return f.links(width, height-1)
	}
	p := pane{title: "events", lines: f.eventLines(f.Events, width, height)}
	if more, w := f.clean("more: " + f.AllEvents); w < width-14 { // a part of a command is of no use
		p.remark = f.Dim.Render(more)
	}
	return p
}

// eventLines draws the newest events in at most height lines. Long texts are wrapped while there is room for all events.
func (f *frame) eventLines(events []viewmodel.Event, width, height int) []string {
	if len(events) == 0 {
		return []string{f.Dim.Render("nothing has happened recently")}
	}
	var lines []string
	name, spare := f.names(max(9, width/6)), height-len(events)
	if slices.ContainsFunc(events, func(e viewmodel.Event) bool { return e.Member == timeline.WholeCluster }) {
		name = max(name, len(timeline.WholeCluster))
	}
	for _, e := range events[:min(len(events), max(0, height))] {
		member := [...]string{" ", "!", f.Down}[e.Severity] + " " + f.cell(e.Member, name)
		head := f.Dim.Render(e.At.UTC().Format("15:04:05")) + " " + f.severity(e.Severity).Render(member) + "  "
		indent := textWidth(head)
		parts := f.wrap(e.Text, width-indent)
		if len(parts)-1 > spare {
			parts = []string{f.cut(e.Text, width-indent)}
		}
		spare -= len(parts) - 1
		lines = hang(lines, head, parts)
	}
	return lines
}

func (f *frame) endpoints(width int) pane {
	p := pane{title: "endpoints", remark: f.Dim.Render("tidalctl keeps trying")}
	var all []string
	for _, e := range f.Endpoints {
		all = append(all, e.URL)
	}
	urls := func() *nameSet { return f.nameSetOf(all) }

	for _, e := range f.Endpoints {
		head := f.name(e.URL, width/2, urls) + blank(gutter)
		p.lines = hang(p.lines, head, paint(f.severity(e.Severity), f.wrap(e.Text, width-textWidth(head))))
	}
	return p
}

// names is how much room the names of the members take, at most most: it depends on nothing that changes often.
func (f *frame) names(most int) int {
	n := 6
	for _, r := range f.Links.Rows {
		_, w := f.clean(r.Name)
		n = max(n, w)
	}
	return min(n, most)
}

// links draws which member reaches which other one: a row for each member and a column for each voter and learner, in one order. It has room for
// so many rows below the titles. The columns have words where they are wide enough.
func (f *frame) links(width, rows int) pane {
	p := pane{title: "who reaches whom", remark: f.Dim.Render("from row to column")}
	name, peers := f.names(width/4), len(f.Links.Peers)
	column := min(max(1, (width-name-1)/max(1, peers)-1), max(name, tripWidth)+2)
	if column < tripWidth {
		p.remark = f.Dim.Render(f.Slow + " poor  " + f.Down + " lost  " + f.Glyphs.Cut + " cut")
	}

	head := blank(name + 1)
	for _, peer := range f.Links.Peers {
		head += " " + f.cell(peer, column)
	}
	p.lines = append(p.lines, f.Dim.Render(fill(head, width)))

	shown := f.Links.Rows
	if len(shown) > rows {
		shown = shown[:max(0, rows-1)]
	}
	for _, row := range shown {
		line := f.cell(row.Name, name) + " "
		for i, m := range row.Marks {
			line += " " + fill(f.linkCell(m, row.Trips[i], column), column)
		}
		p.lines = append(p.lines, line)
	}

	if more := len(f.Links.Rows) - len(shown); more > 0 {
		p.lines = append(p.lines, f.Dim.Render(f.cut(fmt.Sprintf("and %d more", more), width)))
	}
	return p
}

// linkCell draws one direction of a link in at most width columns.
func (f *frame) linkCell(m viewmodel.Mark, word string, width int) string {
	shape, text := f.OK, f.Dim
	switch m {
	case viewmodel.MarkNone, viewmodel.MarkUnknown:
		shape = f.Dim
	case viewmodel.MarkSlow:
		shape, text = f.Warn, f.Warn
	case viewmodel.MarkDown, viewmodel.MarkCut:
		shape, text = f.Crit, f.Crit
	}

	if width < tripWidth {
		return shape.Render(f.mark(m))
	}
	return shape.Render(f.mark(m)) + " " + text.Render(f.cut(word, width-2))
}
