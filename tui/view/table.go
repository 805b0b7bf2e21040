package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

const (
	gutter    = 2  // between two columns
	leastFlex = 16 // a flexible column is not cut below this while another column can be dropped
)

// widths returns the width of each column of a table; 0 for a column that is left out.
func (f *tabFrame) widths(t viewmodel.Table, room int) []int {
	widths, wanted := make([]int, len(t.Columns)), make([]int, len(t.Columns))
	for i, c := range t.Columns {
		_, w := f.clean(c.Title)
		for _, r := range t.Rows {
			if i < len(r.Cells) {
				w = max(w, f.cellWidth(r.Cells[i]))
			}
		}
		wanted[i] = max(w, c.Width, c.Want, 1)
		widths[i] = wanted[i]
		if c.Flex {
			widths[i] = min(wanted[i], max(cmp.Or(c.Want, leastFlex), c.Width))
		}
	}
	spare := func() int {
		n := room + gutter
		for _, w := range widths {
			if w > 0 {
				n -= w + gutter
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

func (f *tabFrame) cellWidth(c viewmodel.Cell) int {
	_, w := f.clean(c.Text)
	if c.Mark != viewmodel.MarkNone {
		w += 1 + min(w, 1)
	}
	return w
}

// table draws the titles and as many rows as fit into height lines, around the cursor. A negative cursor draws a
// table without one. first is the index of the first row that is drawn.
func (f *tabFrame) table(t viewmodel.Table, cursor, width, height int) (lines []string, first int) {
	margin := ""
	if cursor >= 0 {
		margin = "  "
	}
	widths := f.widths(t, width-len(margin))
	join := func(cell func(i int) string) string {
		var parts []string
		for i, w := range widths {
			if w > 0 {
				parts = append(parts, cell(i))
			}
		}
		return strings.Join(parts, blank(gutter))
	}
	if slices.ContainsFunc(t.Columns, func(c viewmodel.Column) bool { return c.Title != "" }) {
		lines = append(lines, margin+f.Dim.Render(join(func(i int) string {
			if t.Columns[i].Right {
				return f.right(t.Columns[i].Title, widths[i])
			}
			return f.name(t.Columns[i].Title, widths[i])
		})))
	}
	room := max(0, height-len(lines))
	first = max(0, min(cursor-room/2, len(t.Rows)-room))
	for n := first; n < min(len(t.Rows), first+room); n++ {
		cells, pointer := t.Rows[n].Cells, margin
		if n == cursor {
			pointer = f.Lead.Render(f.Pointer) + " "
		}
		lines = append(lines, pointer+join(func(i int) string {
			if i >= len(cells) {
				return blank(widths[i])
			}
			c := cells[i]
			if n == cursor && c.Tone == viewmodel.TonePlain {
				c.Tone = viewmodel.ToneStrong
			}
			if n == cursor && i > 0 && i == t.Rows[n].Focus {
				return f.focused(c, widths[i])
			}
			return f.drawCell(c, widths[i], t.Columns[i].Right)
		}))
	}
	return lines, first
}

// drawCell returns a cell in exactly width columns.
func (f *tabFrame) drawCell(c viewmodel.Cell, width int, right bool) string {
	style, text := f.tone(c.Tone), c.Text
	if c.Mark != viewmodel.MarkNone {
		text = strings.TrimSuffix(f.mark(c.Mark)+" "+text, " ")
	}
	if c.Bar || c.Spark != nil {
		_, w := f.clean(text)
		if room := width - w - min(w, 1); room >= 4 {
			var picture string
			if c.Bar {
				picture = f.bar(c, room)
			} else {
				values := c.Spark[max(0, len(c.Spark)-room):]
				picture = blank(room-len(values)) + style.Render(f.rateLine(values))
			}
			return fill(picture+" "+style.Render(f.cut(text, w)), width)
		}
	}
	if right {
		return style.Render(f.right(text, width))
	}
	return style.Render(f.cell(text, width))
}

// focused draws the chosen cell of the selected row.
func (f *tabFrame) focused(c viewmodel.Cell, width int) string {
	text := f.mark(c.Mark) + " " + c.Text
	if f.Voter == (theme.Style{}) { // there are no colours
		return fill(f.cut(text, width-1)+"<", width)
	}
	return f.Voter.Render(f.cell(text, width))
}

func (f *tabFrame) bar(c viewmodel.Cell, width int) string {
	n := min(max(0, int(c.Done*float64(width)+0.5)), width)
	if c.Tone == viewmodel.TonePlain || c.Tone == viewmodel.ToneStrong {
		c.Tone = viewmodel.ToneOK
	}
	return f.tone(c.Tone).Render(repeat(f.Done, n)) + f.Rule.Render(repeat(f.To, width-n))
}

// tone is the style of a role. Old values are all grey.
func (f *tabFrame) tone(t viewmodel.Tone) theme.Style {
	if f.tab.Old {
		return f.Dim
	}
	return [...]theme.Style{{}, f.Dim, f.OK, f.Warn, f.Crit, f.Strong, f.Command}[t]
}
