package table

import (
	"strings"
	"testing"
)

func TestColumns_DigitCodesAreText(t *testing.T) {
	check(t, []fileCase{
		{
			name: "by the name", file: "ean,gtin13,Variant Barcode,productSku,zip\n4006381333931,1,2,3,10115\n",
			want: rows(`ean="4006381333931" gtin13="1" variant barcode="2" productSku="3" zip="10115"`),
		},
		{name: "by the name and the length", file: "article no,track no\n10432,7\n", want: rows(`article no="10432" track no=7`)},
		{
			name: "by the check digits", file: "kod\n7394376616037\n4006381333931\n9780306406157\n036000291452\n",
			want: rows(`kod="7394376616037"`, `kod="4006381333931"`, `kod="9780306406157"`, `kod="036000291452"`),
		},
		{name: "quantities", file: "mean,units per sku,lines_of_code,at\n5,12,48000,1743690600250\n", want: rows("mean=5 units per sku=12 lines_of_code=48000 at=1743690600250")},
		{name: "pandas", file: "t,ean\na,4006381333931.0\nb,NaN\n", want: rows(`t="a" ean="4006381333931"`, `t="b"`)},
		{name: "one is rounded", file: "ean\n4006381333931\n4.00638E+12\n", want: rows(`ean="4006381333931"`, `ean="4.00638E+12"`)},
		{name: "the flag", file: "ean\n4006381333931\n", opts: Options{Numbers: rows("ean")}, want: rows("ean=4006381333931")},
	})
	checkEnds(t, []fileCase{{
		name: "a leading zero after the look-ahead", file: "upc\n" + strings.Repeat("736000291452\n", lookAheadRows) + "036000291452\n",
		want: rows(`upc="036000291452"`),
	}})
}

func TestIDs_WrittenAsFloats(t *testing.T) {
	id := map[string]Type{"u": ID}
	check(t, []fileCase{
		{name: "pandas", file: "u\n12901.0\n0.0\n12901\nguest\n", types: id, want: rows(`u="12901"`, `u="0"`, `u="12901"`, `u="guest"`)},
		{name: "section numbers", file: "u\n1.0\n1.1\n", types: id, want: rows(`u="1.0"`, `u="1.1"`)},
		{name: "no floats", file: "u\nv1.0\n007.0\n", types: id, want: rows(`u="v1.0"`, `u="007.0"`)},
		{name: "quoted", file: "u,n\n\"1.0\",2\n", types: id, want: rows(`u="1.0" n=2`)},
		{name: "the flag", file: "u\n12901.0\n", opts: Options{Text: rows("u")}, types: id, want: rows(`u="12901.0"`)},
	})
}
