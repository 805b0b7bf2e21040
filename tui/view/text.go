package view

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/theme"
)

// Text from elsewhere becomes part of a frame through cut, cell, right and name alone, which make it harmless.
// What they return may be styled and joined; spread and fill lay such parts out.

// cut returns s in at most width columns. The names in it are shortened before its end is given up.
func (f *frame) cut(s string, width int) string {
	s, w := f.clean(s)
	if w <= width {
		return s
	}
	s = f.squeeze(s, width, leastName)
	short := ansi.Truncate(s, max(0, width), f.More)
	if short == s || !strings.HasSuffix(s, ".") {
		return short
	}
	// A sentence ends with its last whole clause, unless that wastes much room.
	if end := max(strings.LastIndex(short, ": "), strings.LastIndex(short, "; ")); end > len(short)*2/3 {
		return short[:end] + f.More
	}
	return short
}

// cell returns s in exactly width columns.
func (f *frame) cell(s string, width int) string { return fill(f.cut(s, width), width) }

// right returns s in exactly width columns, at their end.
func (f *frame) right(s string, width int) string {
	s = f.cut(s, width)
	return blank(width-ansi.StringWidth(s)) + s
}

// clean makes s harmless and says how wide it is.
func (f *frame) clean(s string) (string, int) {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			s = words.Clean(s, f.ASCII)
			return s, textWidth(s)
		}
	}
	return s, len(s)
}

// textWidth returns the number of columns of a finished line. Most of a frame is ASCII, colours, lines and blocks, and
// segmenting those into graphemes would be most of what a frame costs.
func textWidth(line string) int {
	width, inEscape := 0, false
	for _, r := range line {
		switch {
		case inEscape:
			inEscape = r != 'm'
		case r == '\x1b':
			inEscape = true
		case r <= '~', r == '·', r >= '─' && r <= '◆':
			width++
		default:
			return ansi.StringWidth(line)
		}
	}
	return width
}

// beside joins blocks of equally many lines from left to right.
func beside(blocks ...[]string) []string {
	lines := slices.Clone(blocks[0])
	for _, block := range blocks[1:] {
		for i := range min(len(lines), len(block)) {
			lines[i] += block[i]
		}
	}
	return lines
}

// fill returns a finished line in exactly width columns.
func fill(line string, width int) string {
	w := textWidth(line)
	if w > width {
		return ansi.Truncate(line, max(0, width), "")
	}
	return line + blank(width-w)
}

// spread returns a line of width columns with one part at each end. Where both do not fit, the right one is
// left out: a reader meets the left one first.
func spread(left, right string, width int) string {
	if gap := width - textWidth(left) - textWidth(right); gap > 0 {
		return left + blank(gap) + right
	}
	return fill(left, width)
}

func blank(n int) string { return strings.Repeat(" ", max(0, n)) }

// wrap breaks a text between words into lines of at most width columns; a word that is wider is cut.
func (f *frame) wrap(text string, width int) []string {
	parts := strings.Fields(text)
	for i, word := range parts {
		parts[i] = f.cut(word, width)
	}
	return strings.Split(words.Wrap(strings.Join(parts, " "), width), "\n")
}

// hang appends the lines of a paragraph after a finished head. Its further lines are indented as far as the head is wide.
func hang(lines []string, head string, paragraph []string) []string {
	for _, line := range paragraph {
		lines, head = append(lines, head+line), blank(textWidth(head))
	}
	return lines
}

// paint returns lines in a style. It changes the slice that it is given.
func paint(style theme.Style, lines []string) []string {
	for i := range lines {
		lines[i] = style.Render(lines[i])
	}
	return lines
}

// filled returns finished lines in exactly width columns each. It changes the slice that it is given.
func filled(lines []string, width int) []string {
	for i := range lines {
		lines[i] = fill(lines[i], width)
	}
	return lines
}
