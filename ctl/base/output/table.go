package output

import (
	"fmt"
	"strings"

	"github.com/charmbracelet/x/ansi"
	"github.com/olekukonko/tablewriter"
	"github.com/olekukonko/tablewriter/pkg/twwidth"
	"github.com/olekukonko/tablewriter/renderer"
	"github.com/olekukonko/tablewriter/tw"
)

// align returns one line for each row, in which every column is as wide as its widest cell. The cells must have no
// control characters.
func align(columns []Column, rows [][]string) ([]string, error) {
	var text strings.Builder
	table := tablewriter.NewTable(&text,
		tablewriter.WithRenderer(renderer.NewBlueprint(tw.Rendition{
			Borders:  tw.BorderNone,
			Settings: tw.Settings{Lines: tw.LinesNone, Separators: tw.SeparatorsNone},
		})),
		tablewriter.WithAlignment(alignment(columns)),
		tablewriter.WithPadding(tw.Padding{Right: gap, Overwrite: true}),
		tablewriter.WithTrimSpace(tw.Off),
		tablewriter.WithTrimLine(tw.Off))
	for n, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = columns[i].pad(measurable(cell))
		}
		if err := table.Append(cells); err != nil {
			return nil, fmt.Errorf("row %d of the table: %w", n, err)
		}
	}
	if err := table.Render(); err != nil {
		return nil, fmt.Errorf("render the table: %w", err)
	}

	lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	for n, line := range lines {
		for _, cell := range rows[n] {
			line = strings.Replace(line, measurable(cell), cell, 1)
		}
		lines[n] = strings.TrimRight(line, " ")
	}
	return lines, nil
}

func alignment(columns []Column) tw.Alignment {
	sides := tw.MakeAlign(len(columns), tw.AlignLeft)
	for i, c := range columns {
		if c.Right {
			sides[i] = tw.AlignRight
		}
	}
	return sides
}

// measurable returns the cell, or a placeholder of its width if tablewriter would measure it wrongly. The library adds
// up code points, but a terminal draws a flag or an emoji with a skin tone as one character. The placeholder begins
// with NUL, which has no width and occurs in no cell.
func measurable(cell string) string {
	width := ansi.StringWidth(cell)
	if twwidth.WidthNoCache(cell) == width {
		return cell
	}
	return "\x00" + strings.Repeat("x", width)
}
