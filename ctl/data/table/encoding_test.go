package table

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
)

// The second bytes of ソ, 表 and 功 are backslashes, and that of ポ is a vertical bar.
var eastAsian = []struct {
	encoding      encoding.Encoding
	names, titles string
}{
	{japanese.ShiftJIS, "cp932 Shift_JIS shiftjis SJIS windows-31j MS932 932", "ソフト表 ポスト 山田 東京 Tシャツ ｶﾒﾗ ①髙橋"},
	{japanese.EUCJP, "EUC-JP euc_jp", "東京 男"},
	{simplifiedchinese.GBK, "GBK gb2312 cp936 windows-936", "北京 男 T恤 iPhone手机"},
	{simplifiedchinese.GB18030, "GB18030 gb-18030 cp54936", "𠮷野家 上海"},
	{traditionalchinese.Big5, "Big5 big-5 cp950 Big5-HKSCS", "成功 台北 男"},
	{korean.EUCKR, "EUC-KR euckr cp949 MS949 UHC ks_c_5601-1987", "서울 똠방각하 남"},
}

func TestReader_ReadsEastAsianTextOnlyWithItsEncoding(t *testing.T) {
	var cases []fileCase
	for _, e := range eastAsian {
		for title := range strings.FieldsSeq(e.titles) {
			file := encoded(t, e.encoding, "id|title\r\n1|"+title+"\r\n")
			cases = append(cases, fileCase{name: title, file: file, want: rows("failed f: line 2: …--encoding…")})
			for name := range strings.FieldsSeq(e.names) {
				marked := "\ufeffid|title\n1|" + title + "\n" // like the file with the refused rows
				cases = append(cases, fileCase{name: name + " beside a mark", file: marked, opts: Options{Encoding: name}, want: rows(`id=1 title="` + title + `"`)})
				cases = append(cases, fileCase{name: name, file: file, opts: Options{Encoding: name}, want: rows(`id=1 title="` + title + `"`)})
			}
		}
	}
	check(t, cases)
}

func TestReader_ReadsLatinTextOnlyWithItsEncoding(t *testing.T) {
	var cases []fileCase
	for name, title := range map[string]string{"windows-1250": "Masło", "iso-8859-2": "Dvořák", "windows-1252": "Zoë €", "windows-1254": "Işık"} {
		e, err := encodingNamed(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{"id,title\r\n1,%s\r\n", "id,title\r1,%s", "\n" + `{"id":1,"title":"%s"}`, "[\n" + `{"id":1,"title":"%s"}]`} {
			file := encoded(t, e, fmt.Sprintf(text, title))
			refusal := rows("failed f: line 2: the text is not valid UTF-8; …--encoding windows-1252…")
			cases = append(cases,
				fileCase{name: name, file: file, opts: Options{Encoding: name}, want: rows(`id=1 title="` + title + `"`)},
				fileCase{name: name + " without the flag", file: file, want: refusal},
				fileCase{name: name + " in gzip", file: packed(t, file), want: refusal},
				fileCase{name: name + " after a UTF-8 mark", file: byteOrderMark + file, want: refusal},
			)
		}
	}
	check(t, cases)
}

func TestReader_ReadsUTF16ByItsMarkOrName(t *testing.T) {
	const text = "id,title\n1,Masło 😀\n"
	marked := encoded(t, unicode.UTF16(unicode.BigEndian, unicode.UseBOM), text)
	unmarked := encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), text)
	want := rows("id=1 title=\"Masło 😀\"")
	check(t, []fileCase{
		{name: "the mark overrides the flag", file: marked, opts: Options{Encoding: "windows-1252"}, want: want},
		{name: "named", file: unmarked, opts: Options{Encoding: "utf-16le"}, want: want},
		{name: "cut within a code unit", file: marked[:len(marked)-1], want: rows("failed f: line 2: the text is not valid utf-16…")},
		{name: "cut within a surrogate pair", file: marked[:len(marked)-4], want: rows("failed f: line 2: the text is not valid utf-16…")},
		{name: "neither", file: unmarked, want: rows("failed f: line 1: …--encoding utf-16le")},
	})
}

func TestReader_FailsAtAnInvalidByteBeyondTheLookAhead(t *testing.T) {
	start := "id,title\r\n" + strings.Repeat("1,"+strings.Repeat("a", 1000)+"\r\n", windowSize/1000+1)
	checkEnds(t, []fileCase{
		{name: "valid", file: start + "2,Zoë €\n", want: rows(`id=2 title="Zoë €"`)},
		{name: "Windows-1250", file: start + "2,Mas\xb3o\n", want: rows("failed f: line 4197: the text is not valid UTF-8…")},
		{name: "cut within a character", file: start + "2,Zo\xc3", want: rows("failed f: line 4197: the text is not valid UTF-8…")},
		{name: "named", file: start + "2,\x8e", opts: Options{Encoding: "sjis"}, want: rows("failed f: line 4197: the text is not valid sjis…")},
	})
}

func TestReader_FailsAtBytesThatTheNamedEncodingLacks(t *testing.T) {
	var cases []fileCase
	for _, e := range eastAsian {
		name := strings.Fields(e.names)[0]
		whole := encoded(t, e.encoding, "山")
		cases = append(cases, fileCase{
			name: name,
			file: "id,title\n1," + whole + "\n2," + whole[:1] + "\n3," + whole,
			opts: Options{Encoding: name},
			want: rows("failed f: line 3: the text is not valid " + strings.ToLower(name) + "; …--encoding"),
		})
	}
	check(t, cases)
}

func TestEncodingNamed(t *testing.T) {
	names := map[string]encoding.Encoding{
		"cp850": charmap.CodePage850, "CP1250": charmap.Windows1250, "latin-1": charmap.Windows1252, "latin2": charmap.ISO8859_2,
		"mac_roman": charmap.Macintosh, "tis-620": charmap.Windows874,
		"utf-8-sig": unicode.UTF8, "UTF8": unicode.UTF8, "ascii": unicode.UTF8, "65001": unicode.UTF8,
	}
	for _, e := range charmap.All {
		names[fmt.Sprint(e)] = e
	}
	names["ISO 8859-1"] = charmap.Windows1252
	for name, want := range names {
		if got, err := encodingNamed(name); err != nil || got != want {
			t.Errorf("%s is %v, %v; want %v", name, got, err, want)
		}
	}

	for _, name := range []string{"ansi", "cp", "iso-2022-kr"} {
		if got, err := encodingNamed(name); err == nil {
			t.Errorf("%s is %v, want an error", name, got)
		}
	}
}
