package table

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// Some programs, such as WooCommerce, quote cells as usual but write a line break as \n. The same two characters are
// meant literally in paths and source code, so each column decides by the majority of its cells. A column whose
// cells show nothing follows the others.

var (
	// clearBreak matches a \n that follows the CR of a CRLF, or that precedes the usual start of a line.
	clearBreak = regexp.MustCompile(`\n\\n|[^\\]\\n(?:\\n|[\p{Lu}\p{Lo}<•* -])`)
	// literalBackslash matches a Windows path, and the end of a string in source code.
	literalBackslash = regexp.MustCompile(`\b[A-Za-z]:\\(?:n[a-z]|[^n\\])|[^\\]\\n["'][),;]`)
	// serialized matches the start of a JSON or Python value, which has its own escapes.
	serialized = regexp.MustCompile(`^\s*(?:\{|\[\s*["'\[{])`)

	// breakDecoder turns a CRLF into LF, like the splitter. The writer's \\n stands for a literal \n.
	breakDecoder = strings.NewReplacer(`\\n`, `\n`, "\n"+`\n`, "\n", `\r\n`, "\n", `\n`, "\n")
)

// breakUse is what a cell shows about the meaning of \n in its column.
type breakUse int

const (
	breaksUnused  breakUse = iota // The cell has nothing to decode.
	breaksUnclear                 // The cell has a \n that could be either.
	breaksEscaped
	breaksLiteral
)

func (c *cell) breakUse() breakUse {
	hasEscape := bytes.Contains(c.text, []byte(`\n`))
	switch {
	case c.json != nil, !hasEscape && bytes.IndexByte(c.text, '\n') < 0, serialized.Match(c.text):
		return breaksUnused
	case c.hasUnescapedBreak(), literalBackslash.Match(c.text):
		return breaksLiteral
	case bytes.ContainsAny(c.text, " \n>") && clearBreak.Match(c.text):
		return breaksEscaped
	}
	return breaksUnclear
}

// hasUnescapedBreak reports whether c has a line break that a writer of \n would have escaped.
func (c *cell) hasUnescapedBreak() bool {
	return bytes.Count(c.text, []byte("\n")) > bytes.Count(c.text, []byte("\n"+`\n`))
}

// breakEvidence counts the cells of a column by their breakUse.
type breakEvidence struct {
	escaped, literal int

	first       example // The first cell with breaksEscaped.
	otherEscape example // A cell with a backslash escape other than \n.
}

func (e *breakEvidence) add(line int, c *cell) {
	switch c.breakUse() {
	case breaksEscaped:
		e.escaped++
		e.first.keep(line, c.text)
	case breaksLiteral:
		e.literal++
	}

	if e.otherEscape.line == 0 && c.hasEscape() {
		rest := *c
		rest.text = []byte(strings.ReplaceAll(breakDecoder.Replace(string(c.text)), `\n`, ""))
		if rest.hasEscape() {
			e.otherEscape.keep(line, c.text)
		}
	}
}

// mayHaveBreaks reports whether the options and c's type leave the meaning of \n open.
func (c *column) mayHaveBreaks(opts *Options) bool {
	return opts.Escape == "" && c.Type == Text && !c.id
}

// hasEscapedBreaks reports whether the look-ahead shows that \n is a line break in c.
func (c *column) hasEscapedBreaks(opts *Options) bool {
	e := &c.seen.breaks
	return c.mayHaveBreaks(opts) && (e.escaped > e.literal || c.followsBreaks && e.literal == 0)
}

// shareBreaks lets all columns know if one of them has escaped line breaks.
func (r *Reader) shareBreaks() {
	hasBreaks := slices.ContainsFunc(r.columns, func(c *column) bool { return c.hasEscapedBreaks(&r.opts) })
	for _, c := range r.columns {
		c.followsBreaks = hasBreaks
	}
}

// withBreaks returns c's text, in which \n has become a line break if it stands for one.
func (c *cell) withBreaks(opts *Options) []byte {
	col := c.column
	if !col.mayHaveBreaks(opts) || bytes.IndexByte(c.text, '\\') < 0 {
		return c.text
	}

	var decodes bool
	switch c.breakUse() {
	case breaksUnclear:
		decodes = col.hasEscapedBreaks(opts)
	case breaksEscaped:
		// A cell beyond the look-ahead may be the first with a line break.
		decodes = col.hasEscapedBreaks(opts) || col.seen.breaks.literal == 0
	}
	if !decodes {
		return c.text
	}
	return []byte(breakDecoder.Replace(string(c.text)))
}
