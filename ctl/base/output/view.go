package output

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// View is a document for people: a line with the state, lines with the reasons, and tables.
type View struct {
	// Level is the health that the first line begins with: ok, joining, attention, degraded, critical, unknown. Empty
	// for a document that says nothing of health.
	Level    string
	Headline string

	// Notes are lines below the headline.
	Notes []string

	Sections []Section
}

// Section is one table, with a line above it where there are several.
type Section struct {
	Title   string
	Columns []Column
	Rows    [][]string // each as long as Columns

	// Lines follow the title, indented. They are neither cut nor edited, so they can be commands for another machine.
	Lines []string

	// HasCommands is set if the cells can suggest commands, to which Printer.Edit applies. Never set it for users' text.
	HasCommands bool

	// Uncut is set if the rows end with a value to copy, so that they must wrap on a narrow terminal.
	Uncut bool

	// Remark is set if the table is about the rows of a list, and not one of its parts. Printer.RowsOnly leaves it out.
	Remark bool
}

// Column is the head of a column.
type Column struct {
	Title string
	Right bool // right-aligned, for numbers

	// Min is the least width, for a table whose rows are printed one after the other.
	Min int
}

// pad fills a cell up to the least width of its column.
func (c Column) pad(cell string) string {
	fill := strings.Repeat(" ", max(0, c.Min-ansi.StringWidth(cell)))
	if c.Right {
		return fill + cell
	}
	return cell + fill
}

// gap is the space between two columns.
const gap = "  "

// text renders a view. The parts are separated by an empty line; nothing ends in spaces.
func (p *Printer) text(v View) ([]byte, error) {
	width := 0
	if p.Width != nil {
		width = p.Width()
	}
	var b bytes.Buffer
	if v.Level != "" {
		b.WriteString(p.level(v.Level) + gap)
	}
	if v.Headline != "" {
		b.WriteString(p.Clean(v.Headline) + "\n")
	}
	for _, note := range v.Notes {
		b.WriteString(gap + p.Clean(p.edit(note)) + "\n")
	}
	for _, s := range v.Sections {
		if s.Title != "" {
			b.WriteString("\n" + p.Clean(s.Title) + "\n")
		}
		for _, line := range s.Lines {
			b.WriteString(gap + p.Clean(line) + "\n")
		}
		lines, err := p.lines(s)
		if err != nil {
			return nil, err
		}
		for _, line := range lines {
			if !s.Uncut {
				line = cut(line, width)
			}
			b.WriteString(line + "\n")
		}
	}
	return b.Bytes(), nil
}

// level is the word for a level of health, coloured where that is wanted.
func (p *Printer) level(level string) string {
	color := map[string]string{"ok": "32", "joining": "32", "attention": "33", "degraded": "33", "critical": "1;31", "unknown": "35"}[level]
	level = p.Clean(level)
	if !p.Color || color == "" {
		return level
	}
	return "\x1b[" + color + "m" + level + "\x1b[0m"
}

func (p *Printer) edit(s string) string {
	if p.Edit == nil {
		return s
	}
	return p.Edit(s)
}

// cut shortens a line to width columns and marks that it did. 0 means no limit.
func cut(line string, width int) string {
	if width <= 0 {
		return line
	}
	return ansi.Truncate(line, width, "~")
}

// lines renders a table without borders and with upper-case heads; nothing where there are no columns.
func (p *Printer) lines(s Section) ([]string, error) {
	if len(s.Columns) == 0 || p.NoHeaders && len(s.Rows) == 0 {
		return nil, nil
	}
	var rows [][]string
	if !p.NoHeaders {
		titles := make([]string, len(s.Columns))
		for i, c := range s.Columns {
			titles[i] = p.Clean(strings.ToUpper(c.Title))
		}
		rows = append(rows, titles)
	}
	for i, row := range s.Rows {
		if len(row) != len(s.Columns) {
			return nil, fmt.Errorf("row %d of the table has %d cells, expected %d", i, len(row), len(s.Columns))
		}
		clean := make([]string, len(row))
		for j, cell := range row {
			if s.HasCommands {
				cell = p.edit(cell)
			}
			clean[j] = p.Clean(cell)
		}
		rows = append(rows, clean)
	}
	return align(s.Columns, rows)
}
