package table

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
)

const (
	delimiters    = "\t;,|" // In order of preference, since cells contain commas more often than tabs.
	layoutRows    = 200     // The number of rows sampled to detect the delimiter.
	maxTitleRows  = 50
	cleanNameBias = 0.3 // The score bonus for a header that contains no other delimiter.
)

// shape summarizes a non-empty row for delimiter and header detection.
type shape struct {
	line        int
	cells       int
	extent      int  // The number of cells up to the last filled one.
	filled      int  // The number of filled cells.
	values      int  // The number of cells that are numbers or dates.
	usual       bool // The row contains typical header names.
	mixed       bool // An unquoted cell contains another delimiter.
	comment     bool
	broken      bool
	beforeEmpty bool
}

func shapes(w window, s splitter, fromLine int) []shape {
	var rows []shape
	for len(rows) < layoutRows {
		b, err := w.rest()
		if err != nil {
			break
		}
		end, _, problem := s.split(b[:min(len(b), MaxRow+1)])
		row := shape{line: w.line, cells: len(s.cells), comment: isComment(b), broken: problem != ""}
		w.advance(afterLineEnd(b, end))
		switch {
		case row.line < fromLine:
		case row.broken || !isDecoration(s.cells):
			row.count(s.cells, len(rows) <= maxTitleRows)
			rows = append(rows, row)
		case len(rows) > 0:
			rows[len(rows)-1].beforeEmpty = true
		}
	}
	return rows
}

func (row *shape) count(cells []cell, mayBeHeader bool) {
	var user, item bool
	for i, c := range cells {
		if !c.filled() {
			continue
		}
		row.filled, row.extent = row.filled+1, i+1
		row.mixed = row.mixed || !c.quoted && bytes.ContainsAny(c.text, delimiters)
		if !mayBeHeader || len(c.text) > maxTimeLength {
			continue
		}
		if isValue(c.text) {
			row.values++
		}
		user, item = user || isOneOf(c.text, "user"), item || isOneOf(c.text, "item")
		tail := c.text[max(0, len(c.text)-3):]
		row.usual = row.usual || user && item || isOneOf(c.text, "id", "sku", "timestamp", "userid", "itemid") ||
			isOneOf(tail, "_id", " id") || bytes.HasSuffix(tail, []byte("Id"))
	}
}

func isValue(text []byte) bool {
	var buf [maxTimeLength]byte
	_, point := appendNumber(buf[:0], text, '.')
	_, comma := appendNumber(buf[:0], text, ',')
	_, date := scanDate(text)
	return point != notNumber || comma != notNumber || date
}

func median(rows []shape, of func(shape) int) int {
	values := make([]int, len(rows))
	for i, r := range rows {
		values[i] = of(r)
	}
	slices.Sort(values)
	return values[len(values)/2]
}

// findHeader returns the index of the header in rows, which must not be empty. It skips title and metadata
// rows, which are narrower than the table, contain values, or are followed by a blank row.
func findHeader(rows []shape) int {
	filled := median(rows, func(s shape) int { return s.filled })
	extent := median(rows, func(s shape) int { return s.extent })
	doubtful := -1
	for i, row := range rows[:min(len(rows), maxTitleRows+1)] {
		var below shape
		if i+1 < len(rows) {
			below = rows[i+1]
		}
		switch {
		case row.comment && (row.filled < filled || !row.usual), row.broken, row.filled < min(2, filled):
		case row.usual && (row.filled >= filled || row.values == 0 && !below.usual):
			return i
		case 2*row.filled <= filled:
		case below.usual && below.values == 0 && i+2 < len(rows) && rows[i+2].values > 0 && doubtful < 0:
		case row.values == 0 && row.extent >= extent && !row.beforeEmpty:
			if doubtful < 0 || rows[doubtful].values > 0 || rows[doubtful].extent < row.extent || below.values > 0 && rows[doubtful].beforeEmpty {
				return i
			}
			return doubtful
		case doubtful < 0, row.values == 0 && row.filled > rows[doubtful].filled:
			doubtful = i
		case row.values > 0 && row.filled >= filled && rows[doubtful].values == 0 && rows[doubtful].extent >= extent:
			return doubtful // The data has begun.
		}
	}
	return max(doubtful, 0)
}

// findLayout returns the candidate delimiter that makes the rows most consistent with their header, along
// with that header.
func findLayout(w window, candidates string, opts Options) (delimiter byte, header shape) {
	best := -1.0
	for _, d := range []byte(candidates) {
		rows := shapes(w.preview(), splitter{delimiter: d, dialect: dialectOf(opts.Quote, opts.Escape)}, opts.HeaderLine)
		if len(rows) == 0 {
			continue
		}
		at := 0
		if opts.HeaderLine == 0 && len(opts.Header) == 0 {
			at = findHeader(rows)
		}
		head, fit := rows[at], 0.0
		for _, row := range rows[at:] {
			switch {
			case row.broken || row.cells < 2 || row.extent > head.cells:
			case row.cells == head.cells:
				fit++
			default:
				fit += 0.75
			}
		}
		score := fit / float64(len(rows)-at)
		switch {
		case head.cells < 2 && d == ',':
			score = 0.1 // A single column.
		case head.cells < 2:
			score = 0
		case !head.mixed:
			score += cleanNameBias
		}
		// On a tie, prefer the layout that skips fewer title lines, and then the one with more columns.
		if cmp.Or(cmp.Compare(score, best), cmp.Compare(header.line, head.line), cmp.Compare(head.cells, header.cells)) > 0 {
			best, delimiter, header = score, d, head
		}
	}
	return delimiter, header
}

// separatorLine parses an Excel delimiter declaration, such as "sep=;", on the first line of b.
func separatorLine(b []byte) (delimiter byte, ok bool) {
	line := bytes.TrimPrefix(b[:lineEnd(b)], []byte(`"`))
	if len(line) < 5 || !isOneOf(line[:4], "sep=") || !isDelimiter(line[4]) || len(bytes.Trim(line[5:], "\" \t,;")) > 0 {
		return 0, false
	}
	return line[4], true
}

func isDelimiter(c byte) bool { return c < 0x80 && c != '"' && c != '\r' && c != '\n' }

// openDelimited finds the delimiter and the header, and leaves the source at the first row.
func (r *Reader) openDelimited(w window) error {
	candidates := delimiters
	if declared, ok := separatorLine(w.buf[w.pos:]); ok {
		candidates = string(declared)
		if err := w.skipLine(); err != nil {
			return err
		}
	}
	if r.opts.Delimiter != "" {
		candidates = r.opts.Delimiter
	}
	first := w.line
	delimiter, head := findLayout(w, candidates, r.opts)
	switch {
	case r.opts.HeaderLine > 0 && head.line != r.opts.HeaderLine:
		return fmt.Errorf("--header-line %d: no row begins on that line", r.opts.HeaderLine)
	case head.line == 0:
		return errEmpty
	}
	d := &delimited{window: w, splitter: splitter{delimiter: delimiter, dialect: dialectOf(r.opts.Quote, r.opts.Escape)}, opts: &r.opts}
	r.desc.Quote, r.desc.Escape = r.opts.Quote, r.opts.Escape
	r.source, r.delimiter = d, delimiter
	r.desc.Format, r.desc.Delimiter = "csv", string(delimiter)
	if delimiter == '\t' {
		r.desc.Format = "tsv"
	}
	names := r.opts.Header
	if len(names) == 0 || r.opts.HeaderLine > 0 {
		if err := r.readHeader(d, head); err != nil {
			return err
		}
		if head.line > first {
			r.note("The header is on line %d, and the lines above it are skipped; --header-line chooses another line.", head.line)
		}
		if len(names) == 0 {
			names = d.header
		}
	}
	r.nameColumns(names)
	d.columns = r.columns
	d.units = unitsLine(d.lookAhead())
	d.ends = d.findRowEnds()
	return d.checkEscapes()
}

// unitsLine detects a second header row with units, and returns its line number or 0. Such a row starts with
// an empty cell, and has text only in columns where the next row has numbers or dates.
func unitsLine(ahead source) int {
	first, err := ahead.next()
	if err != nil || first.cells[0].filled() {
		return 0
	}
	var labels []int
	for i, c := range first.cells {
		if isValue(c.text) {
			return 0
		} else if c.filled() {
			labels = append(labels, i)
		}
	}
	second, err := ahead.next()
	if err != nil || slices.ContainsFunc(labels, func(i int) bool { return i >= len(second.cells) || !isValue(second.cells[i].text) }) {
		return 0
	}
	return first.line
}

func (r *Reader) readHeader(d *delimited, head shape) error {
	for d.line < head.line {
		if err := d.skipLine(); err != nil {
			return err
		}
	}
	rec, err := d.scan()
	if refusal, ok := errors.AsType[*RowError](err); ok {
		return fmt.Errorf("the header on %s", refusal.Error()) // Do not wrap the RowError, because reading cannot continue.
	} else if errors.Is(err, io.EOF) {
		return errEmpty
	} else if err != nil {
		return err
	}
	if head.values > 0 && !head.usual && r.opts.HeaderLine == 0 {
		return fmt.Errorf("line %d: %s looks like data, not like a header; name the columns with --header, or give the header's line with --header-line",
			rec.line, excerpt(rec.raw))
	}
	if i := slices.IndexFunc(rec.cells, cell.inSingleQuotes); i >= 0 && r.opts.Quote == "" {
		return fmt.Errorf("line %d: the name %s %w", rec.line, excerpt(rec.cells[i].text), errSingleQuotes)
	}
	for _, c := range rec.cells {
		d.header = append(d.header, string(c.text))
	}
	r.desc.HeaderLine = rec.line
	return nil
}

// nameColumns creates a uniquely named column for each header cell.
func (r *Reader) nameColumns(written []string) {
	names, taken := make([]string, len(written)), map[string]bool{}
	var lowered []string
	for i, name := range written {
		name = strings.Join(strings.Fields(name), " ")
		if lower := strings.ToLower(name); lower != name && !r.opts.KeepCase && len(r.opts.Header) == 0 && !isCamelCase(name) {
			lowered, name = append(lowered, name), lower
		}
		names[i], taken[name] = name, true
	}
	if len(lowered) > 0 {
		r.note("Names such as %q are read in lower case; --keep-case keeps them.", lowered[0])
	}
	uses := map[string]int{}
	for i, name := range names {
		c := &column{Column: Column{Name: name, Type: Empty}, written: written[i]}
		uses[name]++
		if name == "" || uses[name] > 1 {
			stem, n := name, uses[name]
			if name == "" {
				stem, n = "column", i+1
			}
			for ; taken[c.Name]; n++ {
				c.Name = fmt.Sprintf("%s_%d", stem, n)
			}
			taken[c.Name], c.renamed = true, true
		}
		r.columns = append(r.columns, c)
	}
}

// isCamelCase reports whether name is in camel case, like releaseYear.
func isCamelCase(name string) bool {
	previous := ' '
	for _, c := range name {
		if unicode.IsUpper(c) && unicode.IsLower(previous) {
			return true
		}
		previous = c
	}
	return false
}

// looseName lower-cases name and strips spaces, underscores and hyphens.
func looseName(name string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsSpace(c) || c == '_' || c == '-' {
			return -1
		}
		return unicode.ToLower(c)
	}, name)
}
