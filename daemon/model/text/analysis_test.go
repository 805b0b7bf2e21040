package text

import (
	"fmt"
	"hash/fnv"
	"os"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Members must agree on the terms of an item, so a released version never changes this file.
func TestVersion2_IsFrozen(t *testing.T) {
	const sample = "Running Spider-Man's KT-204-DRE 1,000 2.5 C# C++ información Häuser continuât abbandonò kylässä informações kærligheden " +
		"İSTANBUL ＳＯＮＹ ภาษาไทย ລາວ ខ្មែរ စကား 千と千尋 ｺﾞｼﾞﾗ 기생충 보다 الْمَدْرَسَة ٩٩ שָׁלוֹם Ёлка"
	var b strings.Builder
	for _, language := range EarlyLanguages() {
		var d Document
		d.AddText(NewAnalyzerOf(language, Version2), sample, 3)
		terms, err := DecodeTerms(nil, d.Encode())
		if err != nil {
			t.Fatal(err)
		}
		b.WriteString(language + ":")
		for _, term := range terms[1:] {
			fmt.Fprintf(&b, " %s/%x", term.Text[1:], term.Weight)
		}
		b.WriteString("\n")
	}
	letters := fnv.New64a()
	for r := rune(0x80); r <= 0x1ffff; r++ {
		if c := role(r); c != none {
			_, _ = letters.Write(append(appendPlain([]byte(lowered(string(r))), string(r)), byte(c)))
		}
	}
	fmt.Fprintf(&b, "letters: %x\n", letters.Sum64())
	const file = "testdata/terms2.txt"
	if *update {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || string(want) != b.String() {
		t.Errorf("the terms are\n%s\nwant\n%s\nerror: %v", b.String(), want, err)
	}
}

func TestVersion2_IndexesTheTermsOfAnyText(t *testing.T) {
	letters := rapid.OneOf(rapid.Rune(), rapid.SampledFrom([]rune("ac1 -'#+é\u0301\u00ad\u0640\u064e\ufe70\ufe71\u0e31ก猫ｺﾞ기\u1161＃ʼ")))
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.StringOfN(letters, 0, 100, -1).Draw(t, "text")
		a := NewAnalyzerOf(rapid.SampledFrom(Languages()).Draw(t, "language"), Version2)
		var d Document
		d.AddText(a, s, 3)
		terms, err := DecodeTerms(nil, d.Encode())
		if err != nil {
			t.Fatal(err)
		}
		has := map[string]bool{}
		for _, term := range terms[1:] {
			has[string(term.Text[1:])] = true
			if len(term.Text) == 1 || strings.ContainsAny(string(term.Text), "\x00 ") {
				t.Fatalf("term %q", term.Text)
			}
		}
		for word, term := range a.Terms(s) {
			if !has[term] || a.Fold(word) == "" {
				t.Fatalf("the item lacks the term %q of %q, or that folds to nothing", term, word)
			}
		}
	})
}
