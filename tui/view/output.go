package view

import (
	"regexp"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// logHead matches the beginning of a line of "tidalctl logs". Its groups are the time of day, the member and the level.
var logHead = regexp.MustCompile(`^[\d-]{10}T([\d:]{8})\.\d+Z +(\S+ +?) ?([A-Z]+)`)

// OutputRows returns how many rows of a command's output are visible at a time.
func (c Canvas) OutputRows() int { return max(1, c.Height-5) }

// OutputLine returns the finished rows of one line of output: one row, unless the line is wrapped.
func (c Canvas) OutputLine(line string, o viewmodel.Output) []string {
	f := c.frame()
	width := max(8, c.Width-4)
	line, _ = f.clean(line)

	var style theme.Style
	if head := logHead.FindStringSubmatch(line); head != nil {
		style = map[string]theme.Style{"DEBUG": f.Dim, "WARN": f.Warn, "ERROR": f.Crit}[head[3]]
		if o.Logs && c.Width < besideWidth { // The full prefix would take up half the row.
			line = logHead.ReplaceAllString(line, "$1 $2$3")
		}
	}

	if !o.Wrap {
		return []string{style.Render(ansi.Truncate(ansi.TruncateLeft(line, o.Left, ""), width, f.More))}
	}
	const indent = "  " // for continuation rows
	rows := f.styled(style, "", line, width-len(indent))
	return strings.Split(strings.Join(rows, "\n"+indent), "\n")
}

// Output draws a command's output over screen. Logs cover everything except the top line.
func (c Canvas) Output(screen string, o viewmodel.Output) string {
	f := c.frame()
	width := c.inner()
	for _, row := range o.Rows {
		width = max(width, textWidth(row))
	}

	state := f.stepMark(o.State, o.Took) + " " + f.Dim.Render(seconds(o.Took))
	if o.Filtering || o.Filter != "" {
		state = "/" + f.cut(o.Filter, width/3)
		if len(o.Rows) == 0 {
			o.Rows = []string{f.Dim.Render("No line matches the filter; esc clears it.")}
		}
	}
	if o.Filtering {
		state += f.caret(" ")
	}

	if o.Logs {
		width = max(width, c.Width-4)
		o.Rows = append(o.Rows, make([]string, c.OutputRows()-len(o.Rows))...)
	}
	lines := append(o.Rows, "", spread(state, f.keyLine(o.Keys), width))
	return c.above(screen, pane{f.cut(o.Title, width-len(o.Place)-6), f.Dim.Render(o.Place), lines}, width, false)
}
