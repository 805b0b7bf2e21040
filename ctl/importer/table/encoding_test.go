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
			cases = append(cases, fileCase{name: title, file: file, want: rows("failed f: …--encoding…")})
			for name := range strings.FieldsSeq(e.names) {
				marked := "\ufeffid|title\n1|" + title + "\n" // like the file with the refused rows
				cases = append(cases, fileCase{name: name + " beside a mark", file: marked, opts: Options{Encoding: name}, want: rows(`id=1 title="` + title + `"`)})
				cases = append(cases, fileCase{name: name, file: file, opts: Options{Encoding: name}, want: rows(`id=1 title="` + title + `"`)})
			}
		}
	}
	check(t, cases)
}

func TestReader_ReadsWesternTextWithoutAFlag(t *testing.T) {
	var cases []fileCase
	for _, title := range []string{
		"Müller", "Größe", "Öl", "AÇÃO", "Télévision", "l’été", "«\u00a0Ça\u00a0»", "¿Qué?", "Hämeenpää", "McDonald’s", "“Up”",
		"at 20°C", "for 5\u00a0€", "€€", "££", "•••", "a ½ m²", "Intel®Core™", "cm×cm", "a – b", "hljóðþema",
	} {
		file := encoded(t, charmap.Windows1252, "id,title\n1,"+title+"\n")
		cases = append(cases, fileCase{name: title, file: file, want: rows(`id=1 title="` + title + `"`)})
	}
	check(t, cases)
}

// A file that is still being written can end within a character. Its last row must not be imported in that form.
func TestReader_RefusesRowsWithInvalidBytes(t *testing.T) {
	var cases []fileCase
	for _, e := range eastAsian {
		name := strings.Fields(e.names)[0]
		whole := encoded(t, e.encoding, "山")
		cases = append(cases, fileCase{
			name: name,
			file: "id,title\n1," + whole[:1] + "\n2," + whole + "\n3," + whole[:1],
			opts: Options{Encoding: name},
			want: rows("refused line 2: the row is not valid "+strings.ToLower(name)+"…", `id=2 title="山"`, "refused line 4: …--encoding"),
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
