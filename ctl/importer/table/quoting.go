package table

import (
	"bytes"
	"slices"
)

// dialect is the way in which a delimited file protects delimiters and line breaks within a cell.
type dialect struct {
	quote     byte // Zero if quotes are ordinary text.
	backslash bool // A backslash escapes the next character.
}

// dialectOf returns the dialect for the values of --quote and --escape.
func dialectOf(quote, escape string) dialect {
	return dialect{quote: map[string]byte{"": '"', "double": '"', "single": '\''}[quote], backslash: escape == "backslash"}
}

// closingQuote returns the index of the first quote from i on that is neither doubled nor escaped, or -1. The text before it is
// plain if it has no quotes, escapes or line breaks.
func (d dialect) closingQuote(b []byte, i int) (index int, plain bool) {
	for plain = true; i < len(b); i++ {
		switch c := b[i]; {
		case c == d.quote && (i+1 == len(b) || b[i+1] != d.quote):
			return i, plain
		case c == d.quote, c == '\\' && d.backslash:
			i, plain = i+1, false
		case c == '\r', c == '\n':
			plain = false
		}
	}
	return -1, false
}

// unescape undoubles the quotes of a quoted cell, decodes the escapes of MySQL and PostgreSQL, and turns each line ending into LF.
func (s *splitter) unescape(text []byte, quoted bool) []byte {
	start := len(s.unescaped)
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '\\' && s.backslash && i+1 < len(text) && text[i+1] != 'N' { // \N stays, because it stands for NULL.
			i++
			c = text[i]
			if at := bytes.IndexByte([]byte("ntrbfvZ0"), c); at >= 0 {
				c = "\n\t\r\b\f\v\x1a\x00"[at]
			}
		} else if quoted && c == s.quote {
			i++
		}
		if c == '\r' && text[i] == '\r' {
			c, i = '\n', afterLineEnd(text, i)-1
		}
		s.unescaped = append(s.unescaped, c)
	}
	return s.unescaped[start:]
}

// otherDialect returns the flags with which the row at the start of b has a cell for each column, and the end of that row. It
// returns no flags if there are none, and it leaves alone what the user has chosen. broken says that the row has a stray quote.
func (d *delimited) otherDialect(b []byte, broken bool) (flags string, end int) {
	line := b[:lineEnd(b)]
	escapes, singles := d.opts.Escape == "" && bytes.IndexByte(line, '\\') >= 0, d.opts.Quote == "" && bytes.IndexByte(line, '\'') >= 0
	for _, other := range []struct {
		possible bool
		dialect
		flags string
	}{
		{escapes, dialect{d.quote, true}, "--escape backslash"},
		{singles, dialect{'\'', d.backslash}, "--quote single"},
		{escapes && singles, dialect{'\'', true}, "--quote single --escape backslash"},
		{broken && d.opts.Quote == "", dialect{0, d.backslash}, "--quote none"},
	} {
		if !other.possible {
			continue
		}
		s := splitter{delimiter: d.delimiter, dialect: other.dialect}
		end, _, problem := s.split(b)
		if problem == "" && end <= MaxRow && len(s.cells) == len(d.columns) &&
			(other.quote != '\'' || slices.ContainsFunc(s.cells, func(c cell) bool { return c.quoted })) {
			return other.flags, end
		}
	}
	return "", 0
}

// inSingleQuotes reports whether a cell was not read as a quoted one, but begins and ends with an apostrophe.
func (c cell) inSingleQuotes() bool {
	return !c.quoted && c.json == nil && len(c.text) > 1 && c.text[0] == '\'' && c.text[len(c.text)-1] == '\''
}

// hasEscape reports whether a cell of a delimited file has a backslash where a database would have written one.
func (c cell) hasEscape() bool {
	_, after, found := bytes.Cut(c.text, []byte(`\`))
	isArray := c.quoted && len(c.text) > 0 && (c.text[0] == '{' || c.text[0] == '[') // Its backslashes are escapes of its own.
	return found && c.json == nil && !isArray && (len(after) == 0 || bytes.ContainsAny(after[:1], `\"'ntr,;`))
}

// quotingNotes returns remarks on cells of the look-ahead that another dialect would read differently.
func (r *Reader) quotingNotes() {
	var escaped, single, bare, quoted example
	for _, c := range slices.Backward(r.columns) {
		e := &c.seen
		escaped, single, bare, quoted = e.escaped.or(escaped), e.single.or(single), e.bareQuote.or(bare), e.inQuotes.or(quoted)
	}
	if escaped.line > 0 && r.opts.Escape == "" {
		r.note("Backslashes are text, as in %s; --escape backslash decodes them.", escaped)
	}
	if single.line > 0 && r.opts.Quote == "" {
		r.note("Single quotes are text, as in %s; --quote single removes them.", single)
	}
	if bare.line > 0 && quoted.line > 0 && r.delimiter == '\t' && r.opts.Quote == "" {
		r.note("The quotes around %s are removed, but those in %s are text; --quote none keeps all quotes.", quoted, bare)
	}
}

// Split returns the cells of the raw text of a row of a delimited file, or nil if it is not one well-formed row.
func (d Description) Split(row string) (cells []string) {
	s := splitter{delimiter: d.Delimiter[0], dialect: dialectOf(d.Quote, d.Escape)}
	if end, _, problem := s.split([]byte(row)); problem != "" || end < len(row) {
		return nil
	}
	for _, c := range s.cells {
		cells = append(cells, string(c.text))
	}
	return cells
}
