package view

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

const (
	gutter    = 2  // between two columns
	leastFlex = 16 // a flexible column is not cut below this while another column can be dropped
)

// noCursor is the cursor of a table in which no row can be selected. Any other table has a margin for the pointer.
const noCursor = -2

// margin returns the blanks before the first column of a table.
func margin(cursor int) string {
	if cursor == noCursor {
		return ""
	}
	return "  "
}

// widths returns the width of each column of a table; 0 for a column that is left out.
func (f *frame) widths(t viewmodel.Table, cursor, width int) []int {
	widths, wanted := make([]int, len(t.Columns)), make([]int, len(t.Columns))
	for i, c := range t.Columns {
		if width < c.From || c.Drop > 0 && isEmpty(t, i) && f.naturalWidth(t) > width {
			continue
		}
		wanted[i] = c.Width
		if !t.Fixed {
			wanted[i] = max(f.contentWidth(t, i), c.Width, c.Want, 1)
		}
		widths[i] = wanted[i]
		if c.Flex {
			widths[i] = min(wanted[i], max(cmp.Or(c.Want, leastFlex), c.Width))
		}
	}
	spare := func() int {
		n := width - len(margin(cursor)) + gutter
		for i, w := range widths {
			if w > 0 {
				n -= w + gutter - t.Columns[i].Tight
			}
		}
		return n
	}
	for spare() < 0 {
		drop := -1
		for i, c := range t.Columns {
			if widths[i] > 0 && c.Drop > 0 && (drop < 0 || c.Drop >= t.Columns[drop].Drop) {
				drop = i
			}
		}
		if drop < 0 {
			break
		}
		widths[drop] = 0
	}
	for over := -spare(); over > 0; over-- {
		widest := -1
		for i, c := range t.Columns {
			if widths[i] > max(1, c.Width) && (widest < 0 || widths[i] > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
	last := -1
	for i, c := range t.Columns {
		if c.Flex && widths[i] > 0 {
			widths[i], last = min(wanted[i], widths[i]+max(0, spare())), i
		}
	}
	if last >= 0 {
		widths[last] += max(0, spare())
	}
	return widths
}

// isEmpty reports whether no row has anything in a column.
func isEmpty(t viewmodel.Table, column int) bool {
	return !slices.ContainsFunc(t.Rows, func(r viewmodel.Row) bool {
		if column >= len(r.Cells) {
			return false
		}
		c := r.Cells[column]
		return c.Text != "" || c.Mark != viewmodel.MarkNone || c.Bar || c.Spark != nil
	})
}

// naturalWidth returns the width at which no text of a table with a cursor is cut.
func (f *frame) naturalWidth(t viewmodel.Table) int {
	width := len(margin(0)) - gutter
	for i, c := range t.Columns {
		width += max(f.contentWidth(t, i), c.Width) + gutter - c.Tight
	}
	return width
}

// contentWidth returns the width of a column's title or of its widest cell.
func (f *frame) contentWidth(t viewmodel.Table, column int) int {
	_, most := f.clean(t.Columns[column].Title)
	for _, r := range t.Rows {
		if column < len(r.Cells) {
			_, w := f.clean(f.marked(r.Cells[column]))
			most = max(most, w)
		}
	}
	return most
}

// marked returns c's text, prefixed with its status symbol.
func (f *frame) marked(c viewmodel.Cell) string {
	if c.Mark == viewmodel.MarkNone {
		return c.Text
	}
	return strings.TrimSuffix(f.mark(c.Mark)+" "+c.Text, " ")
}

// firstRow returns the scroll offset that best centres cursor when n rows are shown in room lines.
func firstRow(n, cursor, room int) int { return max(0, min(cursor-room/2, n-room)) }

// table draws the header and as many rows around cursor as fit in height lines. cursor is the selected row's
// index, -1 if no row is selected, or noCursor. The selected row gets a pointer and a highlight bar, and its
// first non-empty plain cell is bold.
func (f *frame) table(t viewmodel.Table, cursor, width, height int) (lines []string) {
	widths := f.widths(t, cursor, width)
	join := func(cell func(i int, c viewmodel.Column) string) (line string) {
		for i, c := range t.Columns {
			if widths[i] == 0 {
				continue
			}
			if line != "" {
				line += blank(gutter - c.Tight)
			}
			line += cell(i, c)
		}
		return line
	}
	last := len(t.Columns) - 1
	if slices.ContainsFunc(t.Columns, func(c viewmodel.Column) bool { return c.Title != "" }) {
		lines = append(lines, f.Dim.Render(margin(cursor)+join(func(i int, c viewmodel.Column) string {
			return f.aligner(c, i == last, nil)(c.Title, widths[i])
		})))
	}
	aligners := make([]func(string, int) string, len(t.Columns))
	for i, c := range t.Columns {
		aligners[i] = f.aligner(c, i == last, f.columnNames(t.Rows, i))
	}
	room := max(0, height-len(lines))
	first := firstRow(len(t.Rows), cursor, room)
	for n := first; n < min(len(t.Rows), first+room); n++ {
		row, bold := t.Rows[n], n == cursor
		line := join(func(i int, _ viewmodel.Column) string {
			if i >= len(row.Cells) {
				return blank(widths[i])
			}
			c := row.Cells[i]
			if n == cursor && i > 0 && i == row.Focus {
				return f.focused(c, widths[i])
			}
			if bold && c.Text != "" && c.Tone == viewmodel.TonePlain {
				c.Tone, bold = viewmodel.ToneStrong, false
			}
			if n == cursor {
				c.Tone = f.onBar(c.Tone)
			}
			return f.drawCell(c, widths[i], aligners[i])
		})
		if n == cursor {
			line = f.Upright(line)
			lines = append(lines, f.Selected.Behind(fill(f.tone(f.onBar(viewmodel.ToneLead)).Render(f.Pointer)+" "+line, width)))
		} else {
			lines = append(lines, margin(cursor)+line)
		}
	}
	return lines
}

// onBar adjusts t for the selected row. Grey is hard to read on the highlight bar, and in inverse video every
// colour becomes a solid patch, so only problems keep their colour there.
func (f *frame) onBar(t viewmodel.Tone) viewmodel.Tone {
	if t == viewmodel.ToneDim || f.Inverse && t != viewmodel.ToneWarn && t != viewmodel.ToneCrit {
		return viewmodel.TonePlain
	}
	return t
}

// columnNames returns a function that lazily builds the nameSet for a column's cells.
func (f *frame) columnNames(rows []viewmodel.Row, column int) func() *nameSet {
	return sync.OnceValue(func() *nameSet {
		var names []string
		for _, r := range rows {
			if column < len(r.Cells) {
				names = append(names, r.Cells[column].Text)
			}
		}
		return f.nameSetOf(names)
	})
}

// aligner returns the function that fits a text into a column. A single word is a name, which stays distinct from the others
// of the column. The last column needs no padding after its text.
func (f *frame) aligner(c viewmodel.Column, last bool, others func() *nameSet) func(text string, width int) string {
	return func(text string, width int) string {
		switch {
		case c.Right:
			return f.right(text, width)
		case others != nil && (c.Names || !strings.Contains(text, " ")):
			text = f.name(text, width, others)
		default:
			text = f.cut(text, width)
		}
		if last {
			return text
		}
		return fill(text, width)
	}
}

// drawCell draws a cell in width columns. A bar or a sparkline takes the columns that the text leaves, if they are enough.
func (f *frame) drawCell(c viewmodel.Cell, width int, align func(string, int) string) string {
	style, text := f.tone(c.Tone), f.marked(c)
	if c.Bar || c.Spark != nil {
		text, w := f.clean(text)
		gap := min(w, 1)
		if room := width - w - gap; room >= 4 {
			return f.picture(c, room) + blank(gap) + style.Render(text)
		}
	}
	return style.Render(align(text, width))
}

// focused draws the chosen cell of the selected row.
func (f *frame) focused(c viewmodel.Cell, width int) string {
	text := f.marked(c)
	if f.Inverse || f.Selected == (theme.Style{}) { // No colour stands out against the bar.
		return fill(f.cut(text, width-1)+"<", width)
	}
	style := f.BadgeOK
	switch c.Tone {
	case viewmodel.ToneWarn:
		style = f.BadgeWarn
	case viewmodel.ToneCrit:
		style = f.BadgeCrit
	}
	return style.Render(f.cell(text, width))
}

// picture draws the bar or the sparkline of a cell in exactly width columns.
func (f *frame) picture(c viewmodel.Cell, width int) string {
	if !c.Bar {
		values := c.Spark[max(0, len(c.Spark)-width):]
		return blank(width-len(values)) + f.tone(c.Tone).Render(f.sparkline(values, 10))
	}
	n := min(max(0, int(c.Done*float64(width)+0.5)), width)
	if c.Tone == viewmodel.TonePlain || c.Tone == viewmodel.ToneStrong {
		c.Tone = viewmodel.ToneOK
	}
	return f.tone(c.Tone).Render(repeat(f.Done, n)) + f.Rule.Render(repeat(f.To, width-n))
}

// tone returns the style for t. Stale values are always grey.
func (f *frame) tone(t viewmodel.Tone) theme.Style {
	if f.Old {
		return f.Dim
	}
	return [...]theme.Style{{}, f.Dim, f.OK, f.Warn, f.Crit, f.Strong, f.Command, f.Lead, f.Theme.Reads[len(f.Theme.Reads)*2/3]}[t]
}

// dated returns the style for severity s, or grey if the values are stale.
func (f *frame) dated(s viewmodel.Severity) theme.Style { return f.tone(viewmodel.ToneOf(s)) }
