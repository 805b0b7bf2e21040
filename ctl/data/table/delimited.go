package table

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/table/formula"
)

// splitter divides delimited text into cells. Unlike encoding/csv, it accepts CR as a line ending, keeps the raw text,
// does not allocate, and confines a stray quote to its line.
type splitter struct {
	dialect
	delimiter byte
	cells     []cell
	unescaped []byte
}

// split parses the row at the start of b into s.cells. It returns the index of the row's line ending, and
// whether any cell contains a line break. If problem is set, s.cells holds only the cells before the error.
func (s *splitter) split(b []byte) (end int, multiline bool, problem string) {
	s.cells, s.unescaped = s.cells[:0], s.unescaped[:0]
	for i := 0; ; i++ {
		start := i
		i = s.skipPadding(b, i)
		c := cell{padded: i > start}
		opens := i < len(b) && b[i] == s.quote && s.quote != 0
		if opens {
			if closing, plain := s.closingQuote(b, i+1); closing >= 0 {
				if after := s.skipPadding(b, closing+1); after == len(b) || s.endsCell(b[after]) {
					c.text, i, c.quoted = b[i+1:closing], after, true
					if !plain {
						multiline = multiline || lineEnd(c.text) < len(c.text)
						c.text = s.unescape(c.text, true)
					}
				}
			}
		}
		if !c.quoted {
			escaped := false
			for start = i; i < len(b) && !s.endsCell(b[i]); i++ {
				if b[i] == '\\' && s.backslash && i+1 < len(b) {
					i, escaped = afterLineEnd(b, i+1)-1, true
				}
			}
			c.text = bytes.TrimSpace(b[start:i])
			// TSV is usually written without quoting, so its quotes are literal. In other formats, only a
			// balanced pair is literal, as in "Weird Al" Yankovic.
			if opens && (s.delimiter != '\t' || bytes.Contains(c.text, []byte{'\\', s.quote})) &&
				(bytes.Count(c.text, []byte{s.quote})%2 == 1 || c.text[len(c.text)-1] == s.quote) {
				return lineEnd(b), false, fmt.Sprintf("cell %d has a stray quote; close it, and double each quote within a quoted cell", len(s.cells)+1)
			}
			if escaped {
				multiline = multiline || lineEnd(b[start:i]) < i-start
				c.text = bytes.TrimSpace(s.unescape(b[start:i], false))
			}
		}
		if len(s.cells) == maxColumns {
			return lineEnd(b), false, fmt.Sprintf("the row has more than the limit of %d cells", maxColumns)
		}
		s.cells = append(s.cells, c)
		if i == len(b) || b[i] != s.delimiter {
			return i, multiline, ""
		}
	}
}

func (s *splitter) endsCell(c byte) bool { return c == s.delimiter || c == '\n' || c == '\r' }

func (s *splitter) skipPadding(b []byte, i int) int {
	for i < len(b) && (b[i] == ' ' || b[i] == '\t') && b[i] != s.delimiter {
		i++
	}
	return i
}

// delimited reads the records of a CSV or TSV file.
type delimited struct {
	window
	splitter
	opts    *Options
	header  []string // The header cells as written, or nil.
	columns []*column
	units   int // The line of a second header row, or 0.

	ends rowEnds

	narrowest    int    // The fewest cells that any row has had, or 0 before the first row.
	shortLastRow int    // The latest row's line if it has fewer cells than every earlier row, or else 0.
	openColumn   string // See Reader.OpenColumn.
	firstMessage int    // The line of the first error message since the latest complete row, or 0.
}

func (d *delimited) lookAhead() source { return d.copyAhead() }

// copyAhead returns a reader of the buffered rows that leaves d where it is.
func (d *delimited) copyAhead() *delimited {
	c := *d
	c.window, c.splitter = d.preview(), splitter{delimiter: d.delimiter, dialect: d.dialect}
	return &c
}

// scan reads the next record, including headers, comments and blank rows.
func (d *delimited) scan() (record, error) {
	b, err := d.rest()
	if err != nil {
		return record{}, err
	}
	if bytes.HasPrefix(b, []byte(byteOrderMark)) { // Concatenated files can have a byte order mark mid-file.
		d.advance(len(byteOrderMark))
		b = b[len(byteOrderMark):]
	}
	line, within := d.line, b[:min(len(b), MaxRow+1)]
	end, multiline, problem := d.split(within)
	if multiline && (end > MaxRow || d.pairsStrayQuotes(within[:end])) {
		end, multiline, problem = d.split(within[:lineEnd(within)])
	}
	if end > MaxRow {
		return record{}, d.refuseLongLine(b)
	}
	if d.columns != nil && (problem != "" || len(d.cells) != len(d.columns) && !isComment(b)) {
		if flags, whole := d.otherDialect(within, problem != ""); flags != "" {
			problem = cmp.Or(problem, fmt.Sprintf("the row has %d cells, but there are %d columns", len(d.cells), len(d.columns)))
			end, multiline, problem = whole, false, problem+"; with "+flags+" the row fits"
		}
	}
	d.advance(afterLineEnd(b, end))
	raw := b[:end]
	if multiline && d.enclosesRows(raw) {
		problem = "a quoted cell encloses lines that look like rows; remove the stray quotes at its ends, or pass --quote none if all quotes are text"
	}
	if problem != "" {
		return record{}, refuse(line, raw, problem)
	}
	for i := range d.cells {
		d.cells[i].removeGuards(d.opts.Unguard, d.opts.DetectGuards)
	}
	return record{line: line, raw: raw, cells: d.cells}, nil
}

// pairsStrayQuotes reports whether the record that was just split spans lines only because a stray quote has paired with
// a quote in a later row.
func (d *delimited) pairsStrayQuotes(raw []byte) bool {
	if len(d.cells) == len(d.columns) {
		return false
	}
	second, s := raw[afterLineEnd(raw, lineEnd(raw)):], splitter{delimiter: d.delimiter, dialect: d.dialect}
	_, _, problem := s.split(second[:lineEnd(second)])
	return problem == "" && len(s.cells) == len(d.columns) && len(d.columns) > 1
}

// enclosesRows reports whether every line of a multi-line record has as many cells as a full row, which
// suggests that stray quotes have swallowed several rows. Commas in a few lines of prose could match by chance, so
// except in TSV, such lines must also have a number or a date in the same column.
func (d *delimited) enclosesRows(raw []byte) bool {
	var rows [][][]byte
	for len(raw) > 0 {
		end := lineEnd(raw)
		cells := d.splitLoosely(raw[:end])
		if len(cells) != len(d.columns) {
			return false
		}
		rows = append(rows, cells)
		raw = raw[afterLineEnd(raw, end):]
	}

	if d.delimiter == '\t' {
		return len(d.columns) > 1
	}
	return len(d.columns) > 2 && (len(rows) > 3 || haveValueColumn(rows))
}

// splitLoosely divides one line into raw cells, taking any quote that does not enclose a whole cell for text.
func (d *delimited) splitLoosely(line []byte) (cells [][]byte) {
	for {
		from := 0 // where to look for the delimiter
		if len(line) > 0 && line[0] == d.quote {
			closing, _ := d.closingQuote(line, 1)
			if closing >= 0 && (closing+1 == len(line) || line[closing+1] == d.delimiter) {
				from = closing
			}
		}

		length := bytes.IndexByte(line[from:], d.delimiter)
		if length < 0 {
			return append(cells, line)
		}
		cells = append(cells, line[:from+length])
		line = line[from+length+1:]
	}
}

// haveValueColumn reports whether rows, which are equally long, all have a number or a date in some column.
func haveValueColumn(rows [][][]byte) bool {
	for column := range rows[0] {
		lacksValue := func(row [][]byte) bool { return !isValue(row[column]) }
		if !slices.ContainsFunc(rows, lacksValue) {
			return true
		}
	}
	return false
}

// next reads the next record that holds data.
func (d *delimited) next() (record, error) {
	for {
		rec, err := d.scan()
		if err != nil {
			return rec, err
		}
		if isDecoration(rec.cells) || d.repeatsHeader(rec.cells) || len(rec.cells) < len(d.columns) && isComment(rec.raw) {
			continue
		}
		if rec.line == d.units {
			return record{}, refuse(rec.line, rec.raw, "the row has text in numeric columns, like a second header row with units; remove it")
		}
		if problem := d.misfit(rec.cells); problem != "" {
			return record{}, refuse(rec.line, rec.raw, problem)
		}

		sawShortRow := d.narrowest > 0 && d.narrowest < len(d.columns)
		if len(rec.cells) < len(d.columns) && !sawShortRow && d.endsWithinLine() {
			const format = "the last row has %d of %d cells and no line break, so the file seems to be cut off; if it is whole, add the missing delimiters"
			return record{}, refuse(rec.line, rec.raw, fmt.Sprintf(format, len(rec.cells), len(d.columns)))
		}

		if last := rec.cells[len(rec.cells)-1]; !last.quoted && len(rec.cells) <= len(d.columns) && d.endsWithinLine() {
			// In TSV, split takes an unclosed quote for text.
			opensQuote := d.quote != 0 && bytes.HasPrefix(last.text, []byte{d.quote})
			if opensQuote && bytes.Count(last.text, []byte{d.quote})%2 == 1 {
				const problem = "the last cell has no closing quote and no line break, so the file seems to be cut off; if it is whole, end it with a line break"
				return record{}, refuse(rec.line, rec.raw, problem)
			}
			d.openColumn = d.columns[len(rec.cells)-1].Name
		}

		rec.cells = rec.cells[:min(len(rec.cells), len(d.columns))]
		d.noteWidth(rec)
		d.noteMessage(rec)
		hasBareCell := slices.ContainsFunc(rec.cells, func(c cell) bool { return !c.quoted && c.filled() })
		for i := range rec.cells {
			rec.cells[i].column = d.columns[i]
			rec.cells[i].literal = rec.cells[i].quoted && hasBareCell
		}
		return rec, nil
	}
}

// noteWidth compares the number of cells in rec with the earlier rows.
func (d *delimited) noteWidth(rec record) {
	width := len(rec.cells)
	d.shortLastRow = 0
	if width < d.narrowest {
		d.shortLastRow = rec.line
	}
	d.narrowest = min(cmp.Or(d.narrowest, width), width)
}

// errorPrefix matches the first cell of a typical error message, as in "PHP Fatal error: timeout" or "Killed".
var errorPrefix = regexp.MustCompile(`\b(?i:error|exception|fatal|notice|panic|warning)\b.*:|(Error|Exception):|^(?i:aborted|error|killed|terminated|timeout)$`)

// noteMessage records whether rec looks like an error message. Width alone cannot tell, because some programs omit a
// row's trailing empty cells.
func (d *delimited) noteMessage(rec record) {
	first := rec.cells[0]
	isShort := len(rec.cells) < len(d.columns)
	isProse := len(rec.cells) > 1 && rec.cells[1].padded && !first.quoted && bytes.ContainsRune(first.text, ' ')

	// Either sign suffices for a short row, but a complete row needs both.
	isMessage := isShort && isProse
	if !isMessage && (isShort || isProse) {
		isMessage = errorPrefix.Match(first.text)
	}

	switch {
	case isMessage:
		d.firstMessage = cmp.Or(d.firstMessage, rec.line)
	case !isShort:
		d.firstMessage = 0
	}
}

// BrokenEnd returns the line at which a delimited file's export seems to have failed, or 0. That is an error message after
// the last complete row, or a last row with fewer cells than every other. Call it after Next has returned io.EOF.
func (r *Reader) BrokenEnd() int {
	if d, ok := r.source.(*delimited); ok {
		return cmp.Or(d.firstMessage, d.shortLastRow)
	}
	return 0
}

// OpenColumn returns the column of the unquoted cell with which a delimited file ends if it has no final line break, or else "".
// A cut may have shortened that cell. It returns "" until Next has read the last row.
func (r *Reader) OpenColumn() string {
	if d, ok := r.source.(*delimited); ok {
		return d.openColumn
	}
	return ""
}

// endsWithinLine reports whether the row that was just read ends the file without a line break.
func (d *delimited) endsWithinLine() bool {
	isAtEnd := d.in == nil && d.pos == len(d.buf)
	return isAtEnd && !bytes.HasSuffix(d.buf, []byte("\n")) && !bytes.HasSuffix(d.buf, []byte("\r"))
}

// misfit returns the reason that cells do not form a valid row, or "" if they do.
func (d *delimited) misfit(cells []cell) string {
	width := len(d.columns)
	switch {
	case len(cells) > width && d.ends.isShifted(cells):
		return fmt.Sprintf("the row has %d cells, but there are %d columns; put quotes around a cell that contains %q, or remove the extra one",
			len(cells), width, string(d.delimiter))
	case len(cells) == 1 && width > 1 && bytes.ContainsAny(cells[0].text, " \t,;"):
		return fmt.Sprintf("the line has no delimiter %q, but there are %d columns", string(d.delimiter), width)
	case isOneOf(cells[0].text, "total", "totals", "total:", "grand total", "sum", "summe") &&
		slices.ContainsFunc(cells, func(c cell) bool { return !c.filled() }) &&
		d.in == nil && len(bytes.Trim(d.buf[d.pos:], "\r\n\t ,;")) == 0:
		return "the last row is a total; remove it"
	}
	return ""
}

func (d *delimited) repeatsHeader(cells []cell) bool {
	return len(cells) > 1 && slices.EqualFunc(cells, d.header, func(c cell, name string) bool { return string(c.text) == name })
}

// isDecoration reports whether a row is empty, a ruler such as ---,--- or a Markdown fence.
func isDecoration(cells []cell) bool {
	if len(cells) == 1 && bytes.HasPrefix(cells[0].text, []byte("```")) {
		return true
	}
	for _, c := range cells {
		if c.filled() && (len(c.text) < 3 || len(bytes.TrimLeft(c.text, "-=+:")) > 0) {
			return false
		}
	}
	return true
}

func isComment(raw []byte) bool { return bytes.HasPrefix(raw, []byte("# ")) }

var negativeNumber = regexp.MustCompile(`^-\d+(?:[.,]\d+)?$`)

// removeGuards undoes an export's protection against formula injection. See Options.Unguard and
// Options.DetectGuards.
func (c *cell) removeGuards(all, detected bool) {
	if text := formula.UnguardJSON(c.text); len(text) < len(c.text) {
		c.text = text
		return
	}
	if bytes.IndexByte(c.text, '\'') < 0 {
		return
	}

	written := string(c.text)
	if all || detected && formula.IsGuarded(written) && !formula.MayBeQuotation(written) {
		text := formula.Unguard(written)
		c.text, c.guarded = []byte(text), len(text) < len(written)

		// Shops guard every cell that starts with a sign, so the apostrophe in '-3 does not mark it as text.
		if !all && negativeNumber.MatchString(text) {
			c.guarded = false
		}
	}
}
