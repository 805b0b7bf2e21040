package table

import (
	"strings"
	"testing"
)

func TestColumns_CodesStayText(t *testing.T) {
	check(t, []fileCase{
		{name: "an exponent among integers", file: "c\n1234\n2E10\n", want: rows(`c="1234"`, `c="2E10"`)},
		{name: "spaces in some", file: "c\n116 408\n99120\n", want: rows(`c="116 408"`, `c="99120"`)},
		{name: "one width", file: "c\n116 408\n116 410\n", want: rows(`c="116 408"`, `c="116 410"`)},
		{name: "by the name", file: "Article No\n16 400\n12.5\n", want: rows(`article no="16 400"`, `article no="12.5"`)},
		{name: "amounts", file: "price\n950\n1 299\n", want: rows("price=950", "price=1299")},
		{name: "round amounts", file: "price\n250 000\n310 000\n", want: rows("price=250000", "price=310000")},
		{name: "amounts of one width", file: "Net Price\n116 408\n250 000\n", want: rows("net price=116408", "net price=250000")},
		{name: "measurements", file: "n\n2E10\n0.5\n", want: rows("n=20000000000", "n=0.5")},
		{name: "the flag", file: "c\n2E3\n116 408\n", opts: Options{Numbers: rows("c")}, want: rows("c=2000", "c=116408")},
	})
	checkEnds(t, []fileCase{{
		name: "after the look-ahead", file: "c\n" + strings.Repeat("1\n", lookAheadRows) + "2E10\n116 408\n",
		want: rows("refused line 10002: …--text c…", "refused line 10003: …--text c…"),
	}})
}
