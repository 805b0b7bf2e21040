package importer

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// A program that opens an export and saves it again can leave a valid file with ruined values. In the wrong encoding,
// "Provençal" becomes "ProvenÃ§al" or "Proven?al", and a spreadsheet rounds a barcode to "4.00E+12". That happens to a whole
// column, which tells it apart from one odd value.

// legacyEncodings are the single-byte encodings that Windows, macOS and the Windows console assume for a file. Code page 866
// is left out, because ordinary Russian words are often valid UTF-8 in it.
var legacyEncodings = []*charmap.Charmap{
	charmap.Windows1252, charmap.Windows1250, charmap.Windows1251, charmap.Windows1253, charmap.Windows1254, charmap.Windows1255,
	charmap.Windows1256, charmap.Windows1257, charmap.Windows1258, charmap.Windows874, charmap.Macintosh,
	charmap.CodePage437, charmap.CodePage850, charmap.CodePage852,
}

// textCounts counts the values that show whether a column has been garbled.
type textCounts struct {
	nonASCII, mojibake uint64 // strings with characters outside ASCII, and the garbled ones among them
	questionMarks      uint64 // ASCII strings with a question mark, which an encoder writes for a character that it lacks
	exponents          uint64 // values in a spreadsheet's scientific notation
}

// add counts a JSON scalar.
func (c *textCounts) add(value []byte) {
	if len(value) <= maxAmountLength && bytes.Contains(value, []byte("E+")) {
		c.exponents++
	}
	if bytes.Contains(value, []byte(`\u`)) {
		value, _ = jsontext.AppendUnquote(nil, value) // Invalid UTF-8 is replaced.
	}

	start := slices.IndexFunc(value, func(b byte) bool { return b >= utf8.RuneSelf })
	switch {
	case start >= 0:
		c.nonASCII++
		if isMojibake(value[start:]) {
			c.mojibake++
		}
	case bytes.ContainsRune(value, '?'):
		c.questionMarks++
	}
}

// isMojibake reports whether text has a replacement character, or begins with UTF-8 that was decoded in a legacy encoding.
func isMojibake(text []byte) bool {
	return bytes.ContainsRune(text, utf8.RuneError) ||
		slices.ContainsFunc(legacyEncodings, func(encoding *charmap.Charmap) bool { return encodesToUTF8(text, encoding) })
}

// encodesToUTF8 reports whether the first character of text and those after it form a multi-byte UTF-8 sequence in encoding.
// Real text rarely does.
func encodesToUTF8(text []byte, encoding *charmap.Charmap) bool {
	encoded := make([]byte, 0, utf8.UTFMax)
	for len(text) > 0 && !utf8.FullRune(encoded) {
		r, size := utf8.DecodeRune(text)
		text = text[size:]

		// Decoders pass the bytes that an encoding leaves undefined through as control characters, as Latin-1 does.
		b, ok := encoding.EncodeRune(r)
		if unicode.IsControl(r) {
			b, ok = byte(r), true
		}
		if !ok {
			return false
		}
		encoded = append(encoded, b)
	}
	return utf8.Valid(encoded)
}

// isGarbled reports whether the file would ruin most of the path's text that has characters outside ASCII.
func (p pathChange) isGarbled() bool {
	before, after := p.before.textCounts, p.after.textCounts
	if before.nonASCII == 0 {
		return false
	}

	replaced := min(excess(before.nonASCII, after.nonASCII), excess(after.questionMarks, before.questionMarks))
	if replaced >= minMassLoss && 2*replaced > before.nonASCII {
		return true
	}

	// Some short words look garbled, such as the Ukrainian "Ні", so only the increase counts.
	share := func(c textCounts) float64 { return float64(c.mojibake) / float64(c.nonASCII) }
	return after.mojibake >= minMassLoss && share(after)-share(before) > 0.5
}

// isRounded reports whether most of the path's values would turn into scientific notation.
func (p pathChange) isRounded() bool {
	rounded := p.after.exponents
	return p.before.exponents == 0 && rounded >= minMassLoss && 2*rounded > p.after.values
}

// pathsThat returns the names of the paths for which matches returns true.
func (c *Comparison) pathsThat(matches func(pathChange) bool) (names []string) {
	for p := range c.pathChanges() {
		if matches(p) {
			names = append(names, p.name())
		}
	}
	return names
}

// excess returns by how much a exceeds b, or 0.
func excess(a, b uint64) uint64 { return a - min(a, b) }
