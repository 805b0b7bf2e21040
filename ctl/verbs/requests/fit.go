package requests

import (
	"slices"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// shortenNames abbreviates the route, collection and key columns of t until it fits the terminal. Otherwise
// the printer would truncate the rightmost columns, which hold the numbers.
func shortenNames(t output.Section, p *output.Printer) {
	const nameColumns, leastWidth, gap = 3, 10, 2

	widths := make([]int, len(t.Columns))
	excess := -gap - p.Width()
	for i, column := range t.Columns {
		widths[i] = len(column.Title)
		for _, row := range t.Rows {
			widths[i] = max(widths[i], ansi.StringWidth(p.Clean(row[i])))
		}
		excess += widths[i] + gap
	}

	widths = widths[:nameColumns]
	for ; excess > 0 && slices.Max(widths) > leastWidth; excess-- {
		widths[slices.Index(widths, slices.Max(widths))]--
	}

	for i, width := range widths {
		names := kit.NamesOf(t.Rows, func(row []string) string { return p.Clean(row[i]) })
		short := words.ShortNames(names, width, "~")
		for n, row := range t.Rows {
			row[i] = short[names[n]]
		}
	}
}
