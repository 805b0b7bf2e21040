package table

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const (
	nameUTF8      = "utf-8"
	nameWestern   = "windows-1252"
	byteOrderMark = "\xef\xbb\xbf"
)

// otherNames holds the encoding names that x/text lacks or interprets differently, by encodingKey.
var otherNames = map[string]encoding.Encoding{
	"utf8sig":  unicode.UTF8,
	"ascii":    unicode.UTF8,
	"65001":    unicode.UTF8,
	"utf16":    unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	"utf16le":  unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	"utf16be":  unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	"utf32":    utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
	"utf32le":  utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
	"utf32be":  utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
	"iso88591": charmap.Windows1252, // It differs only where Latin-1 has control characters.
	"macroman": charmap.Macintosh,
	"932":      japanese.ShiftJIS,
	"936":      simplifiedchinese.GBK,
	"54936":    simplifiedchinese.GB18030,
	"949":      korean.EUCKR,
	"uhc":      korean.EUCKR,
	"950":      traditionalchinese.Big5,
}

var codePagePrefix = regexp.MustCompile(`^(cp|ms|ibm|windows)(codepage)?`)

// encodingKey normalizes an encoding name. Code pages are reduced to their number.
func encodingKey(name string) string {
	return codePagePrefix.ReplaceAllString(looseName(name), "")
}

// encodingNamed looks up the encoding for an --encoding value.
func encodingNamed(name string) (encoding.Encoding, error) {
	key := encodingKey(name)
	if e, ok := otherNames[key]; ok {
		return e, nil
	}

	// Package htmlindex lacks DOS code pages and spellings such as euc_kr.
	for _, e := range slices.Concat(charmap.All, japanese.All, korean.All) {
		if encodingKey(fmt.Sprint(e)) == key {
			return e, nil
		}
	}
	for _, label := range []string{name, key} {
		if e, err := htmlindex.Get(label); err == nil && e != encoding.Replacement {
			return e, nil
		}
	}
	return nil, fmt.Errorf("--encoding %q is unknown; use utf-8, utf-16le, utf-16be, windows-1250 to windows-1258, iso-8859-N, "+
		"shift_jis, euc-jp, gbk, gb18030, big5, euc-kr, koi8-r, cp850 or macintosh, or convert the file to UTF-8 with iconv", name)
}

// markedEncoding detects the encoding from a byte order mark or, for UTF-16, from the zero bytes in ASCII
// characters. It returns "" if neither is present.
func markedEncoding(head []byte) string {
	for _, m := range [][2]string{
		{byteOrderMark, nameUTF8}, {"\xff\xfe\x00\x00", "utf-32le"}, {"\x00\x00\xfe\xff", "utf-32be"},
		{"\xff\xfe", "utf-16le"}, {"\xfe\xff", "utf-16be"},
	} {
		if bytes.HasPrefix(head, []byte(m[0])) {
			return m[1]
		}
	}
	var zeros [2]int
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	switch least := max(2, len(head)/16); {
	case zeros[1] >= least && zeros[1] > 8*zeros[0]:
		return "utf-16le"
	case zeros[0] >= least && zeros[0] > 8*zeros[1]:
		return "utf-16be"
	}
	return ""
}

// charset converts rows to UTF-8. A file with no declared encoding is assumed to be UTF-8 or Windows-1252.
// Both are supersets of ASCII, so rows can be split either way, and detection can wait until the first
// non-ASCII byte.
type charset struct {
	name    string // Empty until decided.
	western bool   // Each row must be converted from Windows-1252.
	buf     []byte
}

// declaredCharset wraps in with a decoder for the named encoding or, if name is empty, for the one that
// markedEncoding detects.
func declaredCharset(in io.Reader, head []byte, name string) (io.Reader, *charset, error) {
	if name == "" {
		name = markedEncoding(head)
	}
	if name == "" {
		return in, &charset{}, nil
	}
	e, err := encodingNamed(name)
	markedAsUTF8 := bytes.HasPrefix(head, []byte("\ufeff")) // As in browsers, the byte order mark overrides the declared encoding.
	if err != nil || e == unicode.UTF8 || markedAsUTF8 {
		return in, &charset{name: nameUTF8}, err
	}
	return e.NewDecoder().Reader(in), &charset{name: strings.ToLower(name)}, nil
}

// contradicts reports whether a declared legacy encoding is probably wrong, because head is valid UTF-8 and
// contains non-ASCII characters.
func (c *charset) contradicts(head []byte) bool {
	if c.name == "" || strings.HasPrefix(c.name, "utf") {
		return false
	}

	// The head may end within a character.
	if len(head) >= sniffSize {
		head = bytes.TrimRightFunc(head, func(r rune) bool { return r == utf8.RuneError })
	}
	return utf8.Valid(head) && !isASCII(head)
}

// decide detects the encoding if it is still unknown and b contains non-ASCII bytes.
func (c *charset) decide(b []byte) error {
	if c.name != "" {
		return nil
	}
	var valid, invalid int
	for rest := b; len(rest) > 0; {
		if !utf8.FullRune(rest) && len(b) > MaxRow {
			break // The window ends within a character.
		}
		r, size := utf8.DecodeRune(rest)
		if size > 1 {
			valid++
		} else if r == utf8.RuneError {
			invalid++
		}
		rest = rest[size:]
	}

	switch {
	case valid+invalid == 0:
	case valid >= invalid:
		c.name = nameUTF8
	case !looksWestern(b):
		return errors.New("the text is not UTF-8 and does not look like Windows-1252; specify its encoding with --encoding, such as " +
			"shift_jis (Japanese), gb18030 or big5 (Chinese), euc-kr (Korean), windows-1251 (Cyrillic) or windows-1252")
	default:
		c.name, c.western = nameWestern, true
	}
	return nil
}

// decode returns row as UTF-8, and whether it had to be converted. ahead is the buffered input starting at
// row, and is used to detect the encoding.
func (c *charset) decode(line int, row, ahead []byte) (text []byte, converted bool, err error) {
	if isASCII(row) {
		return row, false, nil
	}
	if err := c.decide(ahead); err != nil {
		return nil, false, fmt.Errorf("line %d: %w", line, err)
	}

	// Decoders replace invalid bytes with U+FFFD. That indicates an error only in legacy encodings, since a
	// Unicode file may really contain it.
	isLegacy := !c.western && !strings.HasPrefix(c.name, "utf")
	if isLegacy && bytes.Contains(row, []byte("\ufffd")) {
		return nil, false, refuse(line, row, "the row is not valid "+c.name+"; correct it, or check --encoding")
	}

	valid := utf8.Valid(row)
	if !c.western && valid {
		return row, false, nil
	}
	// Windows-1252 text such as É’ can be valid UTF-8 by chance, but then does not decode to Latin letters
	// or punctuation.
	if c.western && valid && bytes.ContainsFunc(row, func(r rune) bool { return r >= 0xa0 && r < 0x180 || r >= 0x2000 }) {
		return nil, false, refuse(line, row, "the row is UTF-8, but other rows are Windows-1252; choose one with --encoding")
	}
	c.buf = appendWestern(c.buf[:0], row)
	if !c.western {
		return nil, false, refuse(line, c.buf, "the row is not valid UTF-8; correct it, or specify the file's encoding with --encoding")
	}
	return c.buf, true, nil
}

func isASCII(b []byte) bool {
	var all byte
	for _, c := range b {
		all |= c
	}
	return all < utf8.RuneSelf
}

// isBinary reports whether b has too many control characters to be text.
func isBinary(b []byte) bool {
	b = b[:min(len(b), sniffSize)]
	controls := 0
	for _, c := range b {
		if c == 0 || c > 1 && c < '\t' || c > '\r' && c < 0x1a { // 0x01 and 0x1f serve as delimiters.
			controls++
		}
	}
	return controls > 2 && controls > len(b)/32
}
