package table

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// column is a Column plus the state needed to convert its cells.
type column struct {
	Column
	written string // The name in the header.
	renamed bool   // Its header name was missing or a duplicate.
	listed  bool   // It is in Reader.columns.
	occurs  bool   // It has appeared in a row read by Next.
	chosen  bool   // The type was set, not inferred.
	mark    byte   // The decimal mark, or 0 while it is unknown.
	order   string // The date order, or empty while it is unknown.
	seen    evidence

	sightings map[string]sighting // By notation name.

	placeholders []string // See AddPlaceholder.

	holdsCodes   bool // Its numbers are codes; see areDigitCodes.
	holdsSerials bool // Its numbers could be serial dates.
	keepsFloats  bool // See KeepFloatIDs.

	followsBreaks bool // Another column shows that the file writes line breaks as \n.

	kept      bool   // The type was kept from earlier values.
	inherited string // The flag and value inherited from earlier files, if any.

	hadNumbers bool // The earlier values are numbers.
	doubtsDots bool // This file and earlier ones disagree about the dot in 1.125.

	hasWrappers bool   // It contains Extended JSON values.
	wrapperPath string // The path from the column to the first of them, such as ".$date"; empty if a filter cannot name it.

	within  *column   // The column whose JSON contains this one, or nil.
	path    string    // The path within that JSON, starting with a dot.
	sources []*column // Fallback columns; the first one with a value is used.
	id      bool      // See ID.
}

// example is the first cell of its kind in a column.
type example struct {
	line int // Zero if there is none.
	text string
}

func (e *example) keep(line int, text []byte) {
	if e.line == 0 {
		*e = example{line, string(text[:min(len(text), 2*maxTimeLength)])}
	}
}

// or returns e, or other if e is zero.
func (e example) or(other example) example { return cmp.Or(e, other) }

func (e example) String() string {
	return fmt.Sprintf("%s on line %d", excerpt([]byte(e.text)), e.line)
}

// evidence summarizes the cells of a column in the look-ahead.
type evidence struct {
	values       int // Cells that are neither empty nor placeholders. The per-type counts are subsets of these.
	placeholders int
	objects      int  // Cells that a notation decoded to objects or arrays.
	words        bool // A placeholder may be meant as a word: NA is also North America.
	booleans     int
	numbers      int // Valid numbers with either decimal mark.
	point, comma int // Valid numbers with a decimal point and a decimal comma, respectively.
	letters      int // Cells that are t or f, as PostgreSQL writes booleans.
	codes        int
	dates        int // Dates that a Date column would accept.
	serials      int // Numbers that could be serial dates.
	isoDates     int // Dates that filters and sorts recognize as written.
	times        int // Valid timestamps under at least one date order.
	notDates     int // Cells that are not dates under any date order.

	oddDates  [maxOddDates]example // The first of notDates.
	otherDate example              // A date that filters do not recognize as written.
	distinct  Distinct

	notNumber, byPoint, byComma example
	guarded                     example // A cell that an apostrophe marks as text.
	rounded                     example // A long number that a spreadsheet has rounded.
	shortYear                   example // A value such as 4/13/25, which is a date only if the date order is given.
	eitherMark                  example // A number whose value depends on the mark.
	fractional                  example // A number that is not spelled as an integer.
	quoted                      example // A number in a JSON string.
	dayFirst, monthFirst        example
	eitherOrder                 example
	notTime, noOffset           example
	localClock                  example // A time of day without an offset.
	localISO                    example // An ISO 8601 timestamp without an offset, or an object or array that contains one.
	separator                   byte    // The separator of dates whose order is ambiguous, or 0.

	units  unitEvidence
	digits digitEvidence
	breaks breakEvidence

	code                codeEvidence
	singles             int // Cells in single quotes.
	single, escaped     example
	bracketed           example // A cell such as [red, blue], which may be an array in an unknown form.
	bareQuote, inQuotes example // A cell that contains a literal quote, and a quoted cell.
}

func (e *evidence) add(line int, c *cell, opts *Options) {
	text := bytes.TrimSpace(c.text)
	if IsMissing(text) {
		e.placeholders += min(len(text), 1)
		e.words = e.words || isOneOf(text, "na", "none")
		return
	}
	e.values++
	e.distinct.add(c, text)
	if c.typed && isContainer(text) {
		e.objects++
	}
	e.addQuoting(line, c)
	if !c.isJSON() && e.bracketed.line == 0 && isUnknownArray(text) {
		e.bracketed.keep(line, text)
	}
	e.digits.add(line, c, text)

	amount, u := withoutUnit(text)
	switch {
	case c.guarded || len(text) > maxTimeLength || !e.addNumber(line, c, amount):
		e.notNumber.keep(line, text)
	case u.symbol == "" && c.json != nil && !c.isJSON():
		e.quoted.keep(line, text)
	default:
		e.units.add(line, text, u)
		e.code.measured = e.code.measured || u.symbol != ""
	}
	if _, ok := parseBoolean(text); ok {
		e.booleans++
	}
	if string(text) == "t" || string(text) == "f" {
		e.letters++
	}
	if c.guarded {
		e.guarded.keep(line, text)
	}
	if _, ok := parseSerial(text); ok {
		e.serials++
	}
	e.addTime(line, text, opts)
	if c.isJSON() && e.localISO.line == 0 && nestedLocalTime.Match(c.json) {
		e.localISO.keep(line, c.json)
	}
}

func (e *evidence) addQuoting(line int, c *cell) {
	switch {
	case c.quoted:
		e.inQuotes.keep(line, c.text)
	case c.inSingleQuotes():
		e.singles++
		e.single.keep(line, c.text)
	case bytes.IndexByte(c.text, '"') >= 0:
		e.bareQuote.keep(line, c.text)
	}
	if c.hasEscape() {
		e.escaped.keep(line, c.text)
	}
	e.breaks.add(line, c)
}

func (e *evidence) addNumber(line int, c *cell, text []byte) bool {
	var a, b [maxTimeLength]byte
	point, byPoint := appendNumber(a[:0], text, '.')
	comma, byComma := appendNumber(b[:0], text, ',')
	if byPoint == code || byComma == code {
		e.codes++
		return true
	}
	if byPoint == notNumber && byComma == notNumber {
		return false
	}
	e.numbers++
	e.code.add(line, text)
	if bytes.HasSuffix(text, []byte(".0")) && !c.isJSON() || bytes.Contains(text, []byte("E+")) {
		e.fractional.keep(line, text)
	}
	if bytes.Contains(text, []byte("E+")) {
		e.rounded.keep(line, text)
	}
	switch {
	case c.isJSON(): // A JSON number is no evidence of the decimal mark used in strings.
		e.point, e.comma = e.point+1, e.comma+1
	case byComma == notNumber:
		e.point++
		e.byPoint.keep(line, text)
	case byPoint == notNumber:
		e.comma++
		e.byComma.keep(line, text)
	default:
		e.point, e.comma = e.point+1, e.comma+1
		if !bytes.Equal(point, comma) {
			e.eitherMark.keep(line, text)
		}
	}
	return true
}

func (e *evidence) addTime(line int, text []byte, opts *Options) {
	_, err := parseTime(text, opts.DateOrder, opts)
	switch {
	case errors.Is(err, errDateOrder), errors.Is(err, errShortYear):
		e.eitherOrder.keep(line, text)
	case err != nil:
		e.notTime.keep(line, text)
		e.addOddDate(line, text)
		return
	}
	e.times++
	d, ok := scanDate(text)
	if !ok {
		e.addOddDate(line, text)
		return
	}
	if !d.shortYear || d.order != "" || opts.DateOrder != "" { // 1.2.10 is more often a version.
		e.dates++
	} else if d.separator != '.' || d.hasClock {
		e.shortYear.keep(line, text)
	} else {
		e.addOddDate(line, text)
	}
	if d.order == "ymd" && d.separator == '-' && value.Read(string(text)).Kind == value.KindTime {
		e.isoDates++
	} else {
		e.otherDate.keep(line, text)
	}
	if d.order == "" {
		e.separator = d.separator
	}
	if !d.hasOffset {
		e.noOffset.keep(line, text)
	}
	if !d.hasOffset && d.hasClock {
		e.localClock.keep(line, text)
	}
	if !d.hasOffset && d.hasClock && value.Read(string(text)).Kind == value.KindTime {
		e.localISO.keep(line, text)
	}
	switch d.evidentOrder() {
	case "dmy":
		e.dayFirst.keep(line, text)
	case "mdy":
		e.monthFirst.keep(line, text)
	}
}

// areTimes reports whether a text column contains only timestamps, in which case its placeholders are not
// words.
func (e *evidence) areTimes() bool { return e.values > 0 && e.isoDates == e.values }

// mark returns the decimal mark implied by the column's numbers, or 0 if it is ambiguous.
func (e *evidence) mark() byte {
	switch {
	case e.point > e.comma:
		return '.'
	case e.comma > e.point:
		return ','
	}
	return 0
}

// order returns the date order implied by the column's dates, or "" if it is ambiguous.
func (e *evidence) order() string {
	switch day, month := e.dayFirst.line > 0, e.monthFirst.line > 0; {
	case day && !month:
		return "dmy"
	case month && !day:
		return "mdy"
	}
	return ""
}

// infer returns the type that fits every value of the named column.
func (e *evidence) infer(name string, mark byte) Type {
	switch n := e.values; {
	case n == 0 && e.words:
		return Text
	case n == 0:
		return Empty
	case e.objects == n:
		return Any
	case e.areSerials() && dateName.MatchString(name):
		return Date
	case e.units.conflict().line > 0, e.units.areLabels(name), e.code.areCodes(name), e.areDigitCodes(name):
	case e.point == n && mark != ',', e.comma == n && mark != '.':
		return Number
	case e.booleans == n:
		return Boolean
	case e.dates == n && e.isoDates < n:
		return Date
	}
	return Text
}

// settle determines each column's decimal mark, date order and type. An ambiguous column adopts the mark or
// order that the other columns agree on.
func (r *Reader) settle() {
	marks, orders := map[byte]bool{}, map[string]bool{}
	for _, c := range r.columns {
		if r.delimiter != 0 && c.seen.infer(c.Name, 0) == Number {
			marks[c.seen.mark()] = true
		}
		if c.seen.times == c.seen.values && c.seen.dates > 0 {
			orders[c.seen.order()] = true
		}
	}
	var mark byte
	var order string
	binding := true
	switch {
	case r.opts.Decimal != "":
		mark = r.opts.Decimal[0]
	case marks['.'] && r.delimiter == ',': // In a file that contains 12.5, the cell "1,2" is a list, not a number.
		mark = '.'
	case marks['.'] && !marks[',']:
		mark, binding = '.', false
	case marks[','] && !marks['.']:
		mark, binding = ',', false
	}
	switch {
	case orders["dmy"] && !orders["mdy"]:
		order = "dmy"
	case orders["mdy"] && !orders["dmy"]:
		order = "mdy"
	}
	if mark != 0 {
		r.desc.Decimal = string(mark)
	}
	for _, c := range r.columns {
		c.mark = c.seen.mark()
		isBorrowed := c.mark == 0 && !binding && c.seen.eitherMark.line > 0
		switch {
		case isBorrowed && r.hadOtherMark(mark): // Perhaps it was in this column.
			c.doubtsDots = true
		case c.mark == 0 || mark != 0 && binding:
			c.mark = mark
		}
		if c.mark == '.' && r.opts.Decimal == "" && c.seen.mayGroupByDots() {
			c.mark = 0
		}
		c.order = cmp.Or(r.opts.DateOrder, c.seen.order(), order)
		r.inherit(c)
		c.holdsCodes, c.holdsSerials = c.seen.areDigitCodes(c.Name), c.seen.areSerials()
		if c.Type == Empty {
			c.Type = c.seen.infer(c.Name, c.mark)
		}
	}
}

// ambiguity returns an error if the look-ahead leaves it unclear how to parse c's values.
func (r *Reader) ambiguity(c *column) error {
	if err := r.checkUnit(c); err != nil {
		return err
	}

	e, dated := &c.seen, c.Type == Time || c.Type == Date
	var at example
	var err error
	switch {
	case e.singles > 0 && e.singles == e.values && c.Type != Skip && r.opts.Quote == "":
		return fmt.Errorf("line %d: each value of column %q, such as %s, %w", e.single.line, c.Name, excerpt([]byte(e.single.text)), errSingleQuotes)
	case c.Type == Number && c.mark == 0 && e.eitherMark.line > 0:
		at = e.eitherMark
		probe := *c
		_, err = r.appendQuantity(nil, &probe, []byte(at.text))
	case dated && r.opts.DateOrder == "" && e.dayFirst.line > 0 && e.monthFirst.line > 0:
		at, err = e.dayFirst, fmt.Errorf("has the day first, but %s has the month first; choose with --date-order dmy or --date-order mdy", e.monthFirst)
	case dated && e.eitherOrder.line > 0:
		at = e.eitherOrder
		_, err = parseTime([]byte(at.text), c.order, &r.opts)
	case c.Type == Time && e.times == 0 && e.notTime.line > 0:
		at = e.notTime
		_, err = parseTime([]byte(at.text), c.order, &r.opts)
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("line %d: %s", at.line, r.explain(cell{column: c, text: []byte(at.text)}, err))
}

// explain returns the error message for a cell.
func (c *column) explain(text []byte, err error) string {
	reason := fmt.Sprintf("column %q: %s %v", c.Name, excerpt(text), err)
	if c.kept {
		reason += ", unlike the earlier values of the column"
	}
	if !c.chosen {
		reason += "; if the value is right, --text " + flagValue(c.Name) + " keeps the column as text"
	}
	return reason
}

// notes returns user-facing notes about how c is parsed.
func (c *column) notes(opts *Options) []string {
	var notes []string
	add := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	e, name := &c.seen, flagValue(c.Name)
	if c.renamed && c.Type != Skip {
		add("A column whose name is missing or repeated is named %q.", c.Name)
	}
	if c.inherited != "" && (c.Type == Number || c.Type == Time || c.Type == Date) {
		add("Column %q is read with %s, like earlier files.", c.Name, c.inherited)
	}
	if c.Type == List && e.bracketed.line > 0 && e.bracketed != c.sightings["arrays"].undecoded {
		add("Column %q has cells such as %s, which are not JSON, Python or PostgreSQL arrays, so their brackets are kept as text.", c.Name, e.bracketed)
	}
	if c.hasLocalTimes() && opts.zoneGiven && opts.keepsLocalTimes() {
		add("Column %q gets no offset from --time-zone, like earlier files, so its times count as UTC. A new collection gets the offsets.", c.Name)
	}
	if c.hasLocalTimes() && opts.addsZone() {
		add("Column %q gets the offset of --time-zone for values such as %s; --text %s keeps it as written.", c.Name, c.localTime(), name)
		if earlier := opts.Earlier["time-zone"]; earlier != "" && earlier != opts.Location.String() {
			add("Timestamps in earlier files were read as %s, so they will not sort correctly with this file's; import those files again.", earlier)
		}
	}
	if e.rounded.line > 0 && !c.chosen && codeName.MatchString(c.Name) {
		add("Column %q has %s, which a spreadsheet has rounded, so its last digits are lost; save that column as text.", c.Name, e.rounded)
	}
	if c.hasEscapedBreaks(opts) && e.breaks.first.line > 0 {
		add(`Column %q has \n for line breaks, as in %s, except in values that are already stored as written; --escape none keeps it as text.`, c.Name, e.breaks.first)
	}
	units := &e.units
	inferredText := c.Type == Text && !c.chosen
	dateNote := c.dateNote()
	switch {
	case dateNote != "":
		add("%s", dateNote)
	case e.areSerials() && c.Type == Date && !c.chosen:
		add("Column %q has numbers such as %s, which are read as a spreadsheet's dates; --number %s keeps them.", c.Name, e.distinct.Values[0], name)
	case c.holdsCodes && c.kept && c.Type == Number:
		add("Column %q has numbers, like its earlier values, so a search finds its codes only if search.fields lists it; --text %s reads them as text.", c.Name, name)
	case c.holdsCodes && c.Type == Any && !c.chosen && e.quoted.line == 0 && e.codes == 0:
		add("Column %q has numbers, so a search finds its codes only if search.fields lists it; --text %s reads them as text.", c.Name, name)
	case c.kept && c.Type == Text && e.numbers == e.values && units.isMeasure:
		add("Column %q is text, like its earlier values, so amounts such as %s are not sorted by size; --number %s reads them as numbers.", c.Name, units.first, name)
	case c.kept && c.Type == Text && e.numbers == e.values && units.first.line > 0:
		add("Column %q is text, like its earlier values, so range filters on amounts such as %s give wrong results; --number %s reads them as numbers.", c.Name, units.first, name)
	case c.kept:
		add("Column %q has the type %s, like its earlier values; --text, --number and --list choose another.", c.Name, c.Type)
	case inferredText && e.numbers == e.values && e.code.areCodes(c.Name):
		add("Column %q is text because %s looks like a code; --number %s reads numbers.", c.Name, e.code.first, name)
	case inferredText && (c.holdsCodes || units.areLabels(c.Name)): // The column's type needs no explanation.
	case c.Type == Number && !c.chosen && e.code.first.line > 0 && !e.code.measured:
		add("Column %q has numbers such as %s; --text %s keeps them as codes.", c.Name, e.code.first, name)
	case inferredText && e.times == e.values && e.shortYear.line > 0:
		add("Column %q is text because %s might not be a date; --date-order mdy or dmy reads dates.", c.Name, e.shortYear)
	case inferredText && e.letters == e.values && e.values > 0:
		add("Column %q has only t and f, which stay text, so filter on those letters, as in %s:t.", c.Name, name)
	case inferredText && e.codes == 0 && 2*e.numbers >= e.values && e.guarded.line > 0 && e.guarded == e.notNumber:
		add("Column %q is text because an apostrophe marks %s as text; --number %s reads numbers.", c.Name, e.guarded, name)
	case inferredText && e.codes == 0 && 2*e.numbers >= e.values && e.notNumber.line > 0:
		add("Column %q is text because %s is not a number; --number %s reads numbers and refuses such rows.", c.Name, e.notNumber, name)
	case inferredText && e.numbers == e.values && units.isMeasure && units.conflict().line > 0:
		add("Column %q is text because %s and %s have different units; convert them to one unit for range filters and sorts.", c.Name, units.first, units.conflict())
	case inferredText && e.numbers == e.values && units.other.line > 0:
		add("Column %q is text because %s and %s have different currencies; --number %s reads the amounts without them.", c.Name, units.first, units.other, name)
	case c.Type == Number && !c.chosen && units.first.line > 0:
		add("Column %q has amounts such as %s, which become numbers without the %s; --text %s keeps them.", c.Name, units.first, units.kind(), name)
	case c.Type == Any && !c.chosen && 2*e.numbers >= e.values && units.isMeasure:
		add("Column %q has amounts such as %s, which stay text, so they are not sorted by size; --number %s converts them.", c.Name, units.first, name)
	case c.Type == Any && !c.chosen && 2*e.numbers >= e.values && units.first.line > 0:
		add("Column %q has amounts such as %s, which stay text, so range filters on them give wrong results; --number %s converts them.", c.Name, units.first, name)
	case c.Type == Any && !c.chosen && e.codes == 0 && 2*e.numbers >= e.values && e.quoted.line > 0:
		add("Column %q has numbers in quotes, such as %s, which stay text; --number %s converts them.", c.Name, e.quoted, name)
	case inferredText && e.numbers == e.values && e.byPoint.line > 0 && e.byComma.line > 0:
		add("Column %q is text because it has both %s and %s; --number %s with --decimal reads one form and refuses the other.", c.Name, e.byPoint, e.byComma, name)
	case inferredText && e.numbers == e.values && e.values > 0:
		add("Column %q is text because its numbers use a different decimal mark from the rest of the file; --decimal chooses the mark.", c.Name)
	case c.id && c.dropsFloatZero() && e.digits.float.line > 0:
		add("Column %q has ids such as %s, which are read without the .0; --text %s keeps them as written.", c.Name, e.digits.float, name)
	case c.Type == Text && c.chosen && e.fractional.line > 0:
		add("Column %q keeps %s as it is written; check that no program has reformatted it as a number.", c.Name, e.fractional)
	case c.Type == Time && e.noOffset.line > 0 && !opts.zoneGiven:
		add("Times without an offset, such as %s, are read as UTC; --time-zone chooses another zone.", e.noOffset)
	case e.placeholders > 0 && (c.Type == Number || c.Type == Boolean || c.Type == Date || c.Type == Empty || inferredText && e.areTimes()):
		add("Placeholders such as N/A in column %q are read as empty cells; --text %s keeps them.", c.Name, name)
	}
	return notes
}

// flagValue quotes a name unless it is a plain word.
func flagValue(name string) string {
	if name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == "" {
		return name
	}
	return fmt.Sprintf("%q", name)
}
