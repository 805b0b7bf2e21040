package table

import (
	"regexp"
	"slices"
)

// An unquoted delimiter shifts the rest of its row by one cell. If the row ends in an empty cell, nothing but that cell is
// pushed out, so the row looks as if it only had a trailing delimiter.

// rowEnds describes how the rows of a delimited file usually end.
type rowEnds struct {
	columns int
	// usualWidth is the most common number of cells. It exceeds columns if the exporter ends its rows with a delimiter.
	usualWidth int
	// canBeEmpty is set if any row leaves the last column empty.
	canBeEmpty bool
}

// findRowEnds examines the rows ahead.
func (d *delimited) findRowEnds() rowEnds {
	ends := rowEnds{columns: len(d.columns), usualWidth: len(d.columns)}
	rows := map[int]int{} // by width

	ahead := d.copyAhead()
	for range lookAheadRows {
		rec, err := ahead.scan()
		if err != nil {
			break
		}

		if len(rec.cells) >= ends.columns && !rec.cells[ends.columns-1].filled() {
			ends.canBeEmpty = true
		}

		width, usual := max(len(rec.cells), ends.columns), ends.usualWidth
		rows[width]++
		if rows[width] > rows[usual] || rows[width] == rows[usual] && width < usual {
			ends.usualWidth = width
		}
	}
	return ends
}

// isShifted reports whether a row with more cells than columns may have more than trailing delimiters.
func (e rowEnds) isShifted(cells []cell) bool {
	if slices.ContainsFunc(cells[e.columns:], cell.filled) || splitsProse(cells) {
		return true
	}

	mayEndEmpty := e.canBeEmpty || !cells[e.columns-1].filled()
	return len(cells) > e.usualWidth && (mayEndEmpty || splitsNumber(cells))
}

// The parts of a number that a comma has split, as in $1,299.00 or 19,99.
var (
	numberStart = regexp.MustCompile(`^\D{0,4}[\d.]*\d$`)
	numberEnd   = regexp.MustCompile(`^\d{2,3}\b`)
)

// splitsNumber reports whether two adjacent, unquoted cells could be one number.
func splitsNumber(cells []cell) bool {
	for i, second := range cells[1:] {
		first := cells[i]
		if !first.quoted && !second.quoted && numberStart.Match(first.text) && numberEnd.Match(second.text) {
			return true
		}
	}
	return false
}

// splitsProse reports whether some but not all cells start with a space, which suggests an unquoted comma as
// in "Café, noir".
func splitsProse(cells []cell) bool {
	var padded, tight bool
	for _, c := range cells[1:] {
		if c.filled() {
			padded, tight = padded || c.padded, tight || !c.padded
		}
	}
	return padded && tight
}
