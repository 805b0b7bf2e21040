package view

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/words"
)

// column is one column of the members.
type column struct {
	title string
	width int
	right bool // numbers end together
	cell  func(*viewmodel.Member) string
	style func(*viewmodel.Member) theme.Style // nil: plain
}

// columns chooses the columns for a width. Their widths depend on the names alone, so that nothing moves
// while numbers change.
func (f *frame) columns(width int) []column {
	role := len("learner")
	if f.NonVoters > 0 {
		role = len("non-voter")
	}
	all := []struct {
		from int // the width from which the column is shown
		column
	}{
		{0, column{title: "MEMBER", width: f.names(max(9, width/8)) + min(1, width/80), cell: func(m *viewmodel.Member) string { return m.Name }}},
		{narrow, column{title: "ROLE", width: role, cell: func(m *viewmodel.Member) string { return m.Role }, style: f.role}},
		{0, column{title: "LINK", width: 7, cell: func(m *viewmodel.Member) string { return f.mark(m.Mark) + " " + m.Link }, style: f.link}},
		{narrow, column{title: "BEHIND", width: 8, right: true, cell: func(m *viewmodel.Member) string { return m.Behind }}},
		{70, column{title: "TIME", width: 6, right: true, cell: func(m *viewmodel.Member) string { return m.Delay }}},
	}
	var chosen []column
	for _, c := range all {
		if width >= c.from {
			chosen = append(chosen, c.column)
		}
	}
	return chosen
}

func (f *frame) role(m *viewmodel.Member) theme.Style {
	if m.Leads {
		return f.Lead
	}
	return theme.Style{}
}

func (f *frame) link(m *viewmodel.Member) theme.Style {
	switch m.Mark {
	case viewmodel.MarkDown, viewmodel.MarkCut:
		return f.severity(m.Severity)
	case viewmodel.MarkSlow:
		return f.Warn
	}
	return f.OK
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
	case width < 120:
		return 10
	case width < 180:
		return 15
	}
	return 30
}

// usage draws the cells about a member's machine, or their heads for nil. It is empty if the table is too narrow.
func (f *frame) usage(m *viewmodel.Member, width, graph int) string {
	const meter = 10
	pictures := width >= picturesFrom
	switch {
	case width < usageFrom || graph == 0:
		return ""
	case m == nil && pictures:
		return " " + f.cell("CPU", graph+5) + f.right("MEMORY", 10) + f.right("READS/S", 9) + "  " + f.cell("DISK", meter) + f.right("FREE", 9) + " "
	case m == nil:
		return f.right("CPU", 5) + f.right("MEMORY", 10) + f.right("DISK FREE", 11) + " "
	}
	text, disk := f.dated(theme.Style{}), f.dated(theme.Style{})
	if m.DiskSeverity != viewmodel.Info {
		disk = f.dated(f.severity(m.DiskSeverity))
	}
	if !pictures {
		return text.Render(f.right(m.CPU, 5)+f.right(m.Memory, 10)) + disk.Render(f.right(m.DiskFree, 11)) + " "
	}
	cpu, used := m.CPUChart().Columns(graph), blank(meter)
	if m.DiskUsed >= 0 {
		used = f.progress(m.DiskUsed, meter)
	}
	return " " + f.dated(f.Theme.Reads[len(f.Theme.Reads)*2/3]).Render(f.sparkline(cpu, ceiling(cpu, 100))) + text.Render(f.right(m.CPU, 5)+f.right(m.Memory, 10)+f.right(m.Reads, 9)) +
		"  " + used + disk.Render(f.right(m.DiskFree, 9)) + " "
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
	return f.Dim.Render(strings.Join(parts, f.Dot))
}

// members draws the heads and the rows that fit into height lines, with graph columns for the lag over time.
func (f *frame) members(width, height, graph int) []string {
	columns := f.columns(width)
	var lines []string
	if width >= narrow {
		lines = append(lines, f.heads(columns, graph, width))
	}
	for _, i := range visible(len(f.Members), f.Screen.Cursor, height-len(lines)) {
		lines = append(lines, f.row(columns, graph, i, width))
	}
	if len(f.Members) == 0 {
		lines = append(lines, fill(f.Dim.Render("  no member matches the filter; esc clears it"), width))
	}
	return lines
}

func (f *frame) heads(columns []column, graph, width int) string {
	line := "  "
	for _, c := range columns {
		line += f.align(c, c.title) + " "
	}
	if graph > 0 {
		line += " " + f.cell("LAG "+spanText(f.Span), graph) + " "
	}
	return f.Dim.Render(line + f.usage(nil, width, graph) + " NOW")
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

func (f *frame) align(c column, text string) string {
	if c.right {
		return f.right(text, c.width)
	}
	return f.cell(text, c.width)
}

func (f *frame) row(columns []column, graph, i, width int) string {
	m := &f.Members[i]
	line := "  "
	if i == f.Screen.Cursor {
		line = f.Lead.Render(f.Pointer) + " "
	}
	for n, c := range columns {
		text, style := f.align(c, c.cell(m)), theme.Style{}
		switch {
		case n == 0:
			text = f.name(m.Name, c.width)
			if i == f.Screen.Cursor {
				style = f.Strong
			}
		case c.style != nil:
			style = c.style(m)
		}
		line += f.dated(style).Render(text) + " "
	}
	color := f.dated(f.severity(m.Severity))
	if graph > 0 {
		picture := color.Render(f.lagLine(m.Lags(graph)))
		if m.Progress >= 0 {
			picture = f.progress(m.Progress, graph)
		}
		line += " " + picture + " "
	}
	line += f.usage(m, width, graph) + " "
	room := width - textWidth(line)
	if m.Now == "" && graph > 0 {
		line += f.routine(m, width, room)
	}
	if line = fill(line+color.Render(f.cut(m.Now, room)), width); i == f.Screen.Cursor {
		return f.Selected.Behind(line)
	}
	return line
}

// dated is the style of a cell, or that of old data.
func (f *frame) dated(s theme.Style) theme.Style {
	if f.Old {
		return f.Dim
	}
	return s
}

func nonVoters(n int) string {
	if n == 1 {
		return "1 non-voter"
	}
	return fmt.Sprintf("%d non-voters", n)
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
		return f.Dim.Render(fmt.Sprintf("%d, of which %s%ssorted by %s", f.Known, nonVoters(f.NonVoters), f.Dot, f.Order))
	}
	return f.Dim.Render(fmt.Sprintf("%d%ssorted by %s", f.Known, f.Dot, f.Order))
}
