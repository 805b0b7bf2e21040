package table

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// judgedWords bounds the work of looksWestern.
const judgedWords = 10_000

// garbledWord matches the result of reading another script as Windows-1252. Validity cannot tell them apart, because
// "Müller" is valid GBK too. An East Asian character has two bytes, and the second one may be ASCII.
var garbledWord = regexp.MustCompile(strings.Join([]string{
	`[[:^ascii:]]{4}`,               // Western words have at most three accented letters in a row,
	`^[[:^ascii:]]{3}$`,             // and they have other letters too.
	`^[^[:ascii:]à-ÿ][[:^ascii:]]$`, // The word is one common East Asian character.
	`^([[:^ascii:]].){2,}$`,         // The word consists of two-byte characters.
	`[ƒ‚†‡ˆ‰‹˜¤¥¦§¨ª¬¯±¶¸¹¼½¾].`,       // These symbols rarely precede a letter.
	`([^[:ascii:]À-ÿšžŠŽ].){2}`,        // Every other character is a symbol.
	`[a-zà-ÿ][À-ÖØ-Þ]|[A-Z][À-Þ][à-ÿ]`, // A capital is within a word.
}, "|"))

// appendWestern appends Windows-1252 text to dst as UTF-8.
func appendWestern(dst, text []byte) []byte {
	for _, b := range text {
		dst = utf8.AppendRune(dst, charmap.Windows1252.DecodeByte(b))
	}
	return dst
}

// looksWestern reports whether b is valid Windows-1252, and at most a third of its words outside ASCII are garbled.
func looksWestern(b []byte) bool {
	// Rows in UTF-8 are left out, because charset.decode refuses each of them.
	var text []byte
	for line := range bytes.Lines(b) {
		if !utf8.Valid(line) {
			text = appendWestern(text, line)
		}
	}
	if bytes.ContainsRune(text, utf8.RuneError) {
		return false
	}

	var words, garbled int
	for word := range bytes.FieldsFuncSeq(text, separatesWords) {
		// A repeated symbol, as in the rating •••, does not count as evidence.
		if isASCII(bytes.Trim(word, "£•…–—")) {
			continue
		}
		words++
		if garbledWord.Match(word) {
			garbled++
		}
		if words == judgedWords {
			break
		}
	}
	return 3*garbled <= words
}

// separatesWords reports whether r is rarely or never a part of an East Asian character.
func separatesWords(r rune) bool {
	return r < '@' || strings.ContainsRune("|€\u00a0", r)
}
