package text

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestPrefixes_MatchTheBeginningsOfWords(t *testing.T) {
	for _, tc := range []struct {
		typed, value string
		want         bool
	}{
		{"ac", "Acme", true},
		{"ac", "Black Acorn", true},
		{"ac", "Pacific", false},
		{"AC ec", "Écru Accents", true},
		{"éc", "E\u0301cru", true},
		{"ac bl", "Acme", false},
		{"strass", "Straße", true},
		{"dec", "Black&Decker", true},
		{"19", "1994", true},
		{"94", "1994", false},
		{"мос", "Москва", true},
		{"京都", "東京都", true},
		{"pro", "小米Pro", true},
		{"levis", "Levi's", true},
		{"levi’s je", "Levis Jeans", true},
		{"loreal", "L'Oréal Paris", true},
		{"oreal", "L'Oréal Paris", true},
		{"kelloggs", "Kellogg’s", true},
		{"cocac", "Coca-Cola", true},
		{"coca c", "CocaCola", true},
		{"15", "1.5", false},
		{"1.5", "15", false},
		{"ガイ", "ｶﾞｲﾄﾞ", true},
		{"서우", "서울", true},
		{"", "anything", true},
		{" -", "", true},
	} {
		if got := NewPrefixes(tc.typed).Match(tc.value); got != tc.want {
			t.Errorf("%q in %q: %t", tc.typed, tc.value, got)
		}
	}
}

func BenchmarkPrefixes(b *testing.B) {
	for name, value := range map[string]string{
		"English": "Black Acorn Garden Tools and Supplies Ltd",
		"Chinese": strings.Repeat("北京市海淀区中关村路", 4),
	} {
		b.Run(name, func(b *testing.B) {
			p := NewPrefixes("zz")
			for b.Loop() {
				p.Match(value)
			}
		})
	}
}

func FuzzPrefixes(f *testing.F) {
	f.Add("Écru 東京 ไทย 1.5")
	f.Fuzz(func(t *testing.T, value string) {
		if !NewPrefixes(value).Match(value) {
			t.Errorf("%q does not match itself", value)
		}
	})
}

func FuzzSegments(f *testing.F) {
	f.Add("a b,\u00a0「東京」e\u0301 " + strings.Repeat("👩\u200d🚀", 30))
	f.Fuzz(func(t *testing.T, s string) {
		var joined strings.Builder
		for start, end := range Segments(s) {
			if start >= end || utf8.ValidString(s) && !utf8.ValidString(s[start:end]) {
				t.Fatalf("%q has the segment [%d, %d)", s, start, end)
			}
			joined.WriteString(s[start:end])
		}
		if want := strings.Join(strings.Fields(s), ""); joined.String() != want {
			t.Errorf("the segments of %q add up to %q", s, joined.String())
		}
	})
}
