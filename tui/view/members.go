package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// memberColumns chooses the columns for a width. Their widths depend on the names alone, so that nothing moves
// while numbers change. Without a graph, they leave out the usage of the machines too.
func (f *frame) memberColumns(width, graph int) []viewmodel.Column {
	role := len("learner")
	if f.NonVoters > 0 {
		role = len("non-voter")
	}
	columns := []viewmodel.Column{
		{Title: "MEMBER", Width: f.names(max(9, width/9)) + min(1, width/80), Names: true},
		{Title: "ROLE", Width: role, Tight: 1, From: narrow},
		{Title: "LINKS", Width: max(7, f.names(max(8, width/12))+2), Tight: 1},
		{Title: "BEHIND", Width: 8, Tight: 1, Right: true, From: narrow},
		{Title: "TIME", Width: 6, Tight: 1, Right: true, From: 70},
		{Title: f.lagTitle(graph), Width: graph},
	}
	memory := viewmodel.Column{Title: "MEMORY", Width: 8, Right: true}
	switch {
	case graph > 0 && width >= picturesFrom:
		columns = append(columns, []viewmodel.Column{
			{Title: "CPU", Width: graph}, {Width: 5, Tight: 2, Right: true}, memory, {Title: "READS/S", Width: 8, Tight: 1, Right: true},
			{Title: "DISK", Width: 10}, {Title: "FREE", Width: 7, Right: true},
		}...)
	case graph > 0 && width >= usageFrom:
		columns = append(columns, []viewmodel.Column{{Title: "CPU", Width: 5, Tight: 1, Right: true}, memory, {Title: "DISK FREE", Width: 9, Right: true}}...)
	}
	return append(columns, viewmodel.Column{Title: "NOW", Width: 1, Flex: true})
}

// lagTitle names the column of the lag over time, which is graph columns wide.
func (f *frame) lagTitle(graph int) string {
	if title := "LAG " + spanText(f.Span); len(title) <= graph {
		return title
	}
	return "LAG"
}

// memberCells returns a member's cells for the columns of memberColumns, of which the last has room columns.
func (f *frame) memberCells(m *viewmodel.Member, width, graph, room int) []viewmodel.Cell {
	tone := viewmodel.ToneOf(m.Severity)
	role, link := viewmodel.Cell{Text: m.Role}, viewmodel.Cell{Text: f.mark(m.Mark) + " " + m.Link, Tone: viewmodel.ToneOK}
	if m.Leads {
		role.Tone = viewmodel.ToneLead
	}
	switch m.Mark {
	case viewmodel.MarkDown, viewmodel.MarkCut:
		link.Tone = max(tone, viewmodel.ToneWarn)
	case viewmodel.MarkSlow:
		link.Tone = viewmodel.ToneWarn
	}
	lag := viewmodel.Cell{Bar: true, Done: m.Progress}
	if m.Progress < 0 && graph > 0 {
		lag = viewmodel.Cell{Text: f.lagLine(m.Lags(graph)), Tone: tone}
	}
	cells := []viewmodel.Cell{{Text: m.Name}, role, link, {Text: m.Behind}, {Text: m.Delay}, lag}

	free := viewmodel.Cell{Text: m.DiskFree}
	if m.DiskSeverity != viewmodel.Info {
		free.Tone = viewmodel.ToneOf(m.DiskSeverity)
	}
	switch {
	case graph > 0 && width >= picturesFrom:
		cells = append(cells, []viewmodel.Cell{
			{Text: f.sparkline(m.CPUChart().Columns(graph), 100), Tone: viewmodel.ToneChart}, {Text: m.CPU}, {Text: m.Memory}, {Text: m.Reads},
			{Bar: m.DiskUsed >= 0, Done: m.DiskUsed}, free,
		}...)
	case graph > 0 && width >= usageFrom:
		cells = append(cells, []viewmodel.Cell{{Text: m.CPU}, {Text: m.Memory}, free}...)
	}
	if m.Now == "" && graph > 0 {
		return append(cells, viewmodel.Cell{Text: f.routine(m, width, room), Tone: viewmodel.ToneDim})
	}
	return append(cells, viewmodel.Cell{Text: m.Now, Tone: tone})
}

// The widths of the table from which it has the usage of each member's machine, and pictures of it.
const (
	usageFrom    = 106
	picturesFrom = 146
)

// graphWidth is the room for the lag over time, or for how far a reseed is.
func graphWidth(width int) int {
	switch {
	case width < 76:
		return 0
	case width < 90:
		return 6
	case width < 120:
		return 10
	case width < 180:
		return 15
	}
	return 30
}

// routine is what the last column says, in at most room columns, about a member that nothing is wrong with.
func (f *frame) routine(m *viewmodel.Member, width, room int) string {
	var parts []string
	if width < usageFrom && m.CPU != words.Unknown {
		parts = append(parts, "cpu "+m.CPU, m.Memory)
	}
	if m.Uptime != "" {
		parts = append(parts, "up "+m.Uptime)
	}
	if m.Copies > 0 {
		parts = append(parts, words.Quantity(float64(m.Copies), "shards"))
	}
	if m.Version != "" {
		parts = append(parts, "version "+f.cut(m.Version, 40))
	}
	for len(parts) > 0 && textWidth(strings.Join(parts, f.Dot)) > room {
		parts = parts[:len(parts)-1]
	}
	return strings.Join(parts, f.Dot)
}

// members draws the titles and the rows that fit into height lines, with graph columns for the lag over time. It makes cells
// only for those rows, because their charts are most of the cost.
func (f *frame) members(width, height, graph int) []string {
	titles := 1
	if width < narrow {
		titles = 0
	}
	room := height - titles
	if len(f.Members) > room && room > 1 { // The last line counts the others.
		room--
	}
	shown := visible(len(f.Members), f.Cursor, room)
	cursor := slices.Index(shown, f.Cursor)
	t := viewmodel.Table{Columns: f.memberColumns(width, graph), Fixed: true}
	last := f.widths(t, cursor, width)[len(t.Columns)-1]
	for _, i := range shown {
		t.AddRow(f.memberCells(&f.Members[i], width, graph, last))
	}
	lines := f.table(t, cursor, width, 1+len(shown))[1-titles:]
	if len(f.Members) == 0 {
		lines = append(lines, f.Dim.Render("  no member matches the filter; esc clears it"))
	}
	if len(shown) < len(f.Members) {
		lines = append(lines, "  "+f.others(shown, width-2))
	}

	notes := f.notes(width, graph)
	return append(lines, notes[:min(len(notes), max(height-len(lines), 0))]...)
}

// mostNotes is how many lines the notes below the members take at most.
const mostNotes = 8

// notes returns the lines below the members, which say in full what their rows have no room for.
func (f *frame) notes(width, graph int) (lines []string) {
	t := viewmodel.Table{Columns: f.memberColumns(width, graph), Fixed: true}
	room := f.widths(t, -1, width)[len(t.Columns)-1]

	for i := range f.Members {
		m := &f.Members[i]
		text := m.Pending
		if _, needed := f.clean(m.Now); needed > room && width >= narrow {
			text = strings.TrimSuffix(m.Now+"; "+m.Pending, "; ")
		}
		if text == "" {
			continue
		}

		head := "  " + f.cut(m.Name, width/4) + ": "
		paragraph := f.wrap(text, width-textWidth(head))
		if len(lines)+len(paragraph) > mostNotes {
			break
		}
		lines = hang(lines, head, paint(f.severity(max(m.Severity, viewmodel.Warn)), paragraph))
	}
	return lines
}

// others counts the members that have no row, and says whether they are well.
func (f *frame) others(shown []int, width int) string {
	var troubled []string
	for i, m := range f.Members {
		if m.Now != "" && !slices.Contains(shown, i) {
			troubled = append(troubled, m.Name)
		}
	}

	text := fmt.Sprintf("and %d more", len(f.Members)-len(shown))
	if len(troubled) == 0 {
		return f.Dim.Render(f.cut(text+", all healthy", width))
	}
	return f.Warn.Render(f.cut(fmt.Sprintf("%s, %d of them unhealthy: %s", text, len(troubled), strings.Join(troubled, ", ")), width))
}

// notable counts the members that should not go without a row: the voters, and those of which there is something to say.
func (f *frame) notable() (n int) {
	for _, m := range f.Members {
		if m.Now != "" || slices.Contains(f.Links.Peers, m.Name) {
			n++
		}
	}
	return n
}

// visible returns which of n rows are shown in room lines: all, or the first one, which is the worst, and those
// around the cursor.
func visible(n, cursor, room int) []int {
	if room <= 0 {
		return nil
	}
	first := 1
	if n > room {
		first = max(1, min(cursor-room/2, n-room+1))
	}
	rows := []int{0}[:min(n, 1)]
	for i := first; i < n && len(rows) < room; i++ {
		rows = append(rows, i)
	}
	return rows
}

// about says which members are shown, and how they are sorted.
func (f *frame) about() string {
	switch {
	case f.Hidden != "":
		return f.Crit.Render("the filter hides " + f.cut(f.Hidden, 20))
	case f.Filter != "":
		return f.Dim.Render(fmt.Sprintf("%d of %d match %s", len(f.Members), f.Known, f.cut(f.Filter, 20)))
	case f.Old:
		return f.Warn.Render("as last seen")
	case f.NonVoters > 0 && f.width >= narrow:
		return f.Dim.Render(fmt.Sprintf("%d, including %s%ssorted by %s", f.Known, words.Plural(f.NonVoters, "non-voter"), f.Dot, f.Order))
	}
	return f.Dim.Render(fmt.Sprintf("%d%ssorted by %s", f.Known, f.Dot, f.Order))
}
