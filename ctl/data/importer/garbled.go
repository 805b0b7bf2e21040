package importer

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// A program that opens an export in the wrong encoding and saves it again produces valid UTF-8 with ruined text, or mojibake:
// "Provençal" becomes "ProvenÃ§al". That happens to the whole file, which tells it apart from one odd value.

// textCounts counts the strings that have characters outside ASCII, and the garbled ones among them.
type textCounts struct {
	nonASCII, garbled uint64

	// These are reused for all strings.
	text, encoded []byte
}

// add counts a JSON string.
func (c *textCounts) add(value []byte) {
	if bytes.Contains(value, []byte(`\u`)) {
		c.text, _ = jsontext.AppendUnquote(c.text[:0], value) // Invalid UTF-8 is replaced.
		value = c.text
	}
	if !slices.ContainsFunc(value, func(b byte) bool { return b >= utf8.RuneSelf }) {
		return
	}

	c.nonASCII++
	if bytes.ContainsRune(value, utf8.RuneError) || c.isDoubleEncoded(value) {
		c.garbled++
	}
}

// isDoubleEncoded reports whether text is UTF-8 that was decoded as Windows-1252 or Latin-1. Encoding it again then gives valid
// UTF-8, which real text almost never does.
func (c *textCounts) isDoubleEncoded(text []byte) bool {
	c.encoded = c.encoded[:0]
	for _, r := range string(text) {
		b, ok := charmap.ISO8859_1.EncodeRune(r)
		if !ok {
			b, ok = charmap.Windows1252.EncodeRune(r)
		}
		if !ok {
			return false
		}
		c.encoded = append(c.encoded, b)
	}
	return utf8.Valid(c.encoded)
}

func (c *textCounts) isMostlyGarbled() bool {
	return c.garbled >= minMassLoss && 2*c.garbled > c.nonASCII
}

// garblesText reports whether the file would replace sound text with mojibake.
func (c *Comparison) garblesText() bool {
	stored := &c.census.texts
	hasSoundText := 2*stored.garbled < stored.nonASCII
	return hasSoundText && c.file.census.texts.isMostlyGarbled()
}
