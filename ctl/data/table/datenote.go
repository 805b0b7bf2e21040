package table

import (
	"fmt"
	"strings"
)

// maxOddDates is the number of cells that a note about a date column quotes.
const maxOddDates = 3

// addOddDate records a cell that is not a date under any date order.
func (e *evidence) addOddDate(line int, text []byte) {
	if e.notDates < maxOddDates {
		e.oddDates[e.notDates].keep(line, text)
	}
	e.notDates++
}

// dateNote returns a note if at least half of c's values are dates, but a date filter would compare some of
// its values as strings. Otherwise it returns "".
func (c *column) dateNote() string {
	e := &c.seen
	staysAsWritten := (c.Type == Text || c.Type == Any) && !c.chosen
	hasMostlyDates := 2*e.notDates <= e.values
	if !staysAsWritten || !hasMostlyDates || e.isoDates == e.values {
		return ""
	}

	flags := "--date " + flagValue(c.Name)
	if e.shortYear.line > 0 {
		flags += " with --date-order"
	}

	const oddCells = "Column %q is text because %s; %s reads dates and refuses such rows. As text, it gives wrong results in date filters."
	switch {
	case e.notDates == 1:
		return fmt.Sprintf(oddCells, c.Name, e.oddDates[0].String()+" is not a date", flags)
	case e.notDates > 1:
		var examples []string
		for _, cell := range e.oddDates[:min(e.notDates, maxOddDates)] {
			examples = append(examples, cell.String())
		}
		cause := fmt.Sprintf("%d cells are not dates, such as %s", e.notDates, strings.Join(examples, ", "))
		return fmt.Sprintf(oddCells, c.Name, cause, flags)
	case c.kept:
		return fmt.Sprintf("Column %q is text, like its earlier values, so date filters on it give wrong results; %s reads dates.", c.Name, flags)
	case c.Type == Any:
		return fmt.Sprintf("Column %q has dates such as %s, which stay text, so date filters on them give wrong results; %s converts them.", c.Name, e.otherDate, flags)
	}
	return ""
}
