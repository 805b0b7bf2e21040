package table

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// dialect describes a delimited file's quoting and escaping rules.
type dialect struct {
	quote     byte // Zero if quotes are ordinary text.
	backslash bool // A backslash escapes the next character.
}

// dialectOf returns the dialect for the values of --quote and --escape.
func dialectOf(quote, escape string) dialect {
	return dialect{quote: map[string]byte{"": '"', "double": '"', "single": '\''}[quote], backslash: escape == "backslash"}
}

// closingQuote returns the index of the first quote at or after i that is neither doubled nor escaped, or -1.
// plain reports that the text before it contains no quotes, escapes or line breaks.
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

// unescape collapses doubled quotes in a quoted cell, decodes MySQL and PostgreSQL backslash escapes, and
// normalizes line endings to LF.
func (s *splitter) unescape(text []byte, quoted bool) []byte {
	start := len(s.unescaped)
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '\\' && s.backslash && i+1 < len(text) && text[i+1] != 'N' { // Keep \N, which means NULL.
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

// otherDialect looks for a dialect in which the row at the start of b has the right number of cells. It
// returns the flags that select it and the row's end, or "" if there is none. It never suggests overriding a
// flag that the user set. broken means that the row has a stray quote.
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

// checkEscapes returns an error if --escape backslash breaks rows of a file that is well-formed without it. Such a file
// doubles its quotes, and the parts of a broken row could pass for rows.
func (d *delimited) checkEscapes() error {
	backslashBeforeQuotes := []byte{'\\', d.quote, d.quote}
	if !d.backslash || !bytes.Contains(d.buf[d.pos:], backslashBeforeQuotes) {
		return nil
	}

	broken := firstRefusal(d.lookAhead())
	plain := *d
	plain.backslash = false
	if broken == nil || firstRefusal(plain.lookAhead()) != nil {
		return nil
	}
	return fmt.Errorf(`line %d: the file doubles its quotes, so --escape backslash breaks this row; remove the flag, since \n is read as a line break without it`, broken.Line)
}

// firstRefusal returns the first invalid row in the look-ahead, or nil.
func firstRefusal(ahead source) *RowError {
	for range lookAheadRows {
		if _, err := ahead.next(); err != nil {
			refusal, _ := errors.AsType[*RowError](err)
			return refusal
		}
	}
	return nil
}

// inSingleQuotes reports whether c was parsed as unquoted but is enclosed in single quotes.
func (c cell) inSingleQuotes() bool {
	return !c.quoted && c.json == nil && len(c.text) > 1 && c.text[0] == '\'' && c.text[len(c.text)-1] == '\''
}

// hasEscape reports whether c, in a delimited file, appears to contain a database-style backslash escape.
func (c cell) hasEscape() bool {
	_, after, found := bytes.Cut(c.text, []byte(`\`))
	isArray := c.quoted && len(c.text) > 0 && (c.text[0] == '{' || c.text[0] == '[') // Array literals have their own backslash escapes.
	return found && c.json == nil && !isArray && (len(after) == 0 || bytes.ContainsAny(after[:1], `\"'ntr,;`))
}

// quotingNotes adds notes to r.desc about look-ahead cells that another dialect would parse differently.
func (r *Reader) quotingNotes() {
	var escaped, single, bare, quoted example
	for _, c := range slices.Backward(r.columns) {
		e := &c.seen
		single, bare, quoted = e.single.or(single), e.bareQuote.or(bare), e.inQuotes.or(quoted)
		if c.hasEscapedBreaks(&r.opts) {
			escaped = e.breaks.otherEscape.or(escaped)
		} else {
			escaped = e.escaped.or(escaped)
		}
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

// Split splits a raw row from a delimited file into cells. It returns nil unless row is exactly one
// well-formed row.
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
