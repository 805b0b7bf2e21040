package text

import (
	"strings"
	"testing"
)

func TestPairs_AreTheNeighbouringPartsOfAName(t *testing.T) {
	t.Parallel()
	a := NewAnalyzerOf(DefaultLanguage, Version4)
	for word, want := range map[string]string{
		"NullPointerException": "NullPointer PointerException",
		"XMLHttpRequest":       "XMLHttp HttpRequest",
		"getElementById":       "getElement ElementBy ById",
		"iPhoneCase":           "iPhone PhoneCase",
		"parseInt32Value":      "parseInt32 Int32Value",
		"listURLsQuickly":      "listURLs URLsQuickly",
		"toUtf8JSON":           "toUtf8 Utf8JSON",
		"JavaScript":           "",
		"INTERNATIONAL":        "",
		"B07XJ8C8F5":           "",
		"aB3dEfG9hKxQ":         "",
	} {
		var pairs []string
		for start, end := range a.Pairs(word) {
			pairs = append(pairs, word[start:end])
		}
		if got := strings.Join(pairs, " "); got != want {
			t.Errorf("%s has the pairs %q, want %q", word, got, want)
		}
	}
}
