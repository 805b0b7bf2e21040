package table

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const (
	nameUTF8      = "utf-8"
	nameWestern   = "windows-1252"
	byteOrderMark = "\xef\xbb\xbf"
)

// encodingNamed returns nil for UTF-8. The East Asian encodings are left out because their tables would add about a
// megabyte to the binary.
func encodingNamed(name string) (encoding.Encoding, error) {
	key := strings.Replace(looseName(name), "cp125", "windows125", 1)
	switch key {
	case "utf8", "utf8sig", "ascii":
		return nil, nil
	case "utf16", "utf16le":
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), nil
	case "utf16be":
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM), nil
	case "utf32", "utf32le":
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), nil
	case "utf32be":
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM), nil
	case "latin1", "iso88591":
		return charmap.Windows1252, nil // It differs only where Latin-1 has control characters.
	case "macroman":
		return charmap.Macintosh, nil
	}
	for _, e := range charmap.All {
		if strings.Replace(looseName(fmt.Sprint(e)), "ibmcodepage", "cp", 1) == key {
			return e, nil
		}
	}
	return nil, fmt.Errorf("--encoding %q is unknown; use utf-8, utf-16le, utf-16be, windows-1250 to windows-1258, "+
		"iso-8859-N, koi8-r, cp850 or macintosh, or convert the file to UTF-8 with iconv", name)
}

// markedEncoding recognizes a byte order mark, or UTF-16 by the zero bytes of its ASCII characters.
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

// charset turns rows into UTF-8. A file that does not declare its encoding is UTF-8 or Windows-1252. Both contain
// ASCII, so the scanners find rows in either, and the decision can be left until the first byte outside ASCII.
type charset struct {
	name    string // Empty until decided.
	western bool   // Each row must be converted from Windows-1252.
	buf     []byte
}

// declaredCharset applies the encoding that the user or the file states.
func declaredCharset(in io.Reader, head []byte, name string) (io.Reader, *charset, error) {
	if name == "" {
		name = markedEncoding(head)
	}
	if name == "" {
		return in, &charset{}, nil
	}
	e, err := encodingNamed(name)
	if e == nil {
		return in, &charset{name: nameUTF8}, err
	}
	return e.NewDecoder().Reader(in), &charset{name: strings.ToLower(name)}, nil
}

// decide chooses the encoding if b has bytes outside ASCII.
func (c *charset) decide(b []byte) error {
	if c.name != "" {
		return nil
	}
	var valid, invalid, high, inRuns, run, undefined int
	for i := 0; i < len(b); {
		if b[i] < utf8.RuneSelf {
			i, run = i+1, 0
			continue
		}
		if !utf8.FullRune(b[i:]) && len(b) > MaxRow {
			break // The window ends within a character.
		}
		_, size := utf8.DecodeRune(b[i:])
		if size > 1 {
			valid++
		} else {
			invalid++
			if charmap.Windows1252.DecodeByte(b[i]) == utf8.RuneError {
				undefined++
			}
		}
		run += size
		if run > 2 {
			inRuns += size
		}
		i, high = i+size, high+size
	}
	switch {
	case high == 0:
	case valid >= invalid:
		c.name = nameUTF8
	case undefined > 0 || inRuns > 2 && 3*inRuns > high: // Western words rarely have three accented letters in a row.
		return errors.New("the text is neither UTF-8 nor Windows-1252; name its encoding with --encoding, " +
			"for example windows-1251, or convert it to UTF-8 with iconv")
	default:
		c.name, c.western = nameWestern, true
	}
	return nil
}

// decode returns a row as UTF-8, and whether that required a conversion. The bytes ahead begin with the row.
func (c *charset) decode(line int, row, ahead []byte) (text []byte, converted bool, err error) {
	if isASCII(row) {
		return row, false, nil
	}
	if err := c.decide(ahead); err != nil {
		return nil, false, fmt.Errorf("line %d: %w", line, err)
	}
	valid := utf8.Valid(row)
	if !c.western && valid {
		return row, false, nil
	}
	// Windows-1252 such as É’ is valid UTF-8 by chance, but it does not decode to Latin letters or punctuation.
	if c.western && valid && bytes.ContainsFunc(row, func(r rune) bool { return r >= 0xa0 && r < 0x180 || r >= 0x2000 }) {
		return nil, false, refuse(line, row, "the row is UTF-8, but other rows are Windows-1252; choose one with --encoding")
	}
	c.buf = c.buf[:0]
	for _, b := range row {
		c.buf = utf8.AppendRune(c.buf, charmap.Windows1252.DecodeByte(b))
	}
	if !c.western {
		return nil, false, refuse(line, c.buf, "the row is not valid UTF-8; correct it, or name the file's encoding with --encoding")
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

// isBinary reports whether control characters are too frequent for text.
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
