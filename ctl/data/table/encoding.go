package table

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

const (
	nameUTF8      = "utf-8"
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

// markedEncoding returns the encoding that head's byte order mark declares, or "" if it has none.
func markedEncoding(head []byte) string {
	for _, m := range [][2]string{
		{byteOrderMark, nameUTF8}, {"\xff\xfe\x00\x00", "utf-32le"}, {"\x00\x00\xfe\xff", "utf-32be"},
		{"\xff\xfe", "utf-16le"}, {"\xfe\xff", "utf-16be"},
	} {
		if bytes.HasPrefix(head, []byte(m[0])) {
			return m[1]
		}
	}
	return ""
}

// charset is the encoding in which a file is read.
type charset struct {
	encoding.Encoding
	name   string
	marked bool // A byte order mark declares it, so --encoding has no effect.
}

// charsetOf returns the charset of a file that begins with head. As in browsers, a byte order mark overrides
// the declared encoding. The default is UTF-8.
func charsetOf(head []byte, declared string) (charset, error) {
	name := cmp.Or(declared, nameUTF8)
	e, err := encodingNamed(name)
	marked := markedEncoding(head)
	if marked != "" && err == nil {
		name = marked
		e, err = encodingNamed(name)
	}
	if e == unicode.UTF8 {
		name = nameUTF8
	}
	return charset{Encoding: e, name: strings.ToLower(name), marked: marked != ""}, err
}

// isLegacy reports whether c is not a Unicode encoding.
func (c charset) isLegacy() bool { return !strings.HasPrefix(c.name, "utf") }

// decode returns in as UTF-8. Invalid UTF-8 fails with encoding.ErrInvalidUTF8, whereas the invalid bytes of
// other encodings become U+FFFD.
func (c charset) decode(in io.Reader) io.Reader {
	if c.name == nameUTF8 {
		return transform.NewReader(in, encoding.UTF8Validator)
	}
	return c.NewDecoder().Reader(in)
}

// EncodingError reports that a file is not valid in the encoding in which it is read. Unlike a RowError, it
// ends the import, because other rows may be valid by chance and yet be garbled.
type EncodingError struct {
	line    int
	charset charset
}

func (e *EncodingError) Error() string {
	switch {
	case e.charset.name != nameUTF8 && !e.charset.isLegacy():
		return fmt.Sprintf("line %d: the text is not valid %s, or contains the replacement character U+FFFD; "+
			"correct the line, or save the file as UTF-8", e.line, e.charset.name)
	case e.charset.marked:
		return fmt.Sprintf("line %d: the text is not valid UTF-8; correct the line, or remove the file's byte order mark and "+
			"name its encoding, such as --encoding windows-1252", e.line)
	case e.charset.isLegacy():
		return fmt.Sprintf("line %d: the text is not valid %s; correct the line, or check --encoding", e.line, e.charset.name)
	}
	return fmt.Sprintf("line %d: the text is not valid UTF-8; correct the line, or name the file's encoding, such as --encoding windows-1252 "+
		"(Western European), windows-1250 (Central European), windows-1251 (Cyrillic), windows-1254 (Turkish) or shift_jis (Japanese)", e.line)
}

// Misreadings returns the other forms that cells, a row of the file, may have had in an import that read the
// file as Windows-1252.
func (r *Reader) Misreadings(cells []string) (rows [][]string) {
	var originals []encoding.Encoding
	switch {
	case r.charset.isLegacy():
		originals = append(originals, r.charset)
	case r.opts.Earlier["encoding"] != "":
		// The file may have been converted since, from one of the encodings that pass for Windows-1252.
		originals = append(originals, charmap.Windows1250, charmap.Windows1254, charmap.Windows1257, charmap.ISO8859_2)
	}

	for _, original := range originals {
		misread := transform.Chain(encoding.ReplaceUnsupported(original.NewEncoder()), charmap.Windows1252.NewDecoder())
		row := make([]string, len(cells))
		for i, cell := range cells {
			text, _, _ := transform.String(misread, cell) // Both steps replace what they cannot convert.
			row[i] = strings.TrimSpace(text)
		}
		if !slices.Equal(row, cells) {
			rows = append(rows, row)
		}
	}
	return rows
}

// isBinary reports whether b has too many control characters to be text.
func isBinary(b []byte) bool {
	controls := 0
	for _, c := range b {
		if c == 0 || c > 1 && c < '\t' || c > '\r' && c < 0x1a { // 0x01 and 0x1f serve as delimiters.
			controls++
		}
	}
	return controls > 2 && controls > len(b)/32
}
