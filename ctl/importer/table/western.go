package table

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// judgedWords is the maximum number of words that looksWestern examines.
const judgedWords = 10_000

// garbledWord matches mojibake from decoding another script as Windows-1252. Checking validity is not enough,
// because "Müller" is valid GBK too. An East Asian character takes two bytes, and the second may be ASCII.
var garbledWord = regexp.MustCompile(strings.Join([]string{
	`[[:^ascii:]]{4}`,               // Western words have at most three accented letters in a row,
	`^[[:^ascii:]]{3}$`,             // and they have other letters too.
	`^[^[:ascii:]à-ÿ][[:^ascii:]]$`, // The word is one common East Asian character.
	`^([[:^ascii:]].){2,}$`,         // The word consists of two-byte characters.
	`[ƒ‚†‡ˆ‰‹˜¤¥¦§¨ª¬¯±¶¸¹¼½¾].`,       // These symbols rarely precede a letter.
	`([^[:ascii:]À-ÿšžŠŽ].){2}`,        // Every other character is a symbol.
	`[a-zà-ÿ][À-ÖØ-Þ]|[A-Z][À-Þ][à-ÿ]`, // A capital letter appears mid-word.
}, "|"))

// appendWestern appends Windows-1252 text to dst as UTF-8.
func appendWestern(dst, text []byte) []byte {
	for _, b := range text {
		dst = utf8.AppendRune(dst, charmap.Windows1252.DecodeByte(b))
	}
	return dst
}

// looksWestern reports whether b is valid Windows-1252 in which at most a third of the non-ASCII words look
// garbled.
func looksWestern(b []byte) bool {
	// Ignore UTF-8 rows, which charset.decode rejects individually.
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

// separatesWords reports whether r is a safe word boundary, because its byte rarely or never occurs inside an
// East Asian character.
func separatesWords(r rune) bool {
	return r < '@' || strings.ContainsRune("|€\u00a0", r)
}
