package text

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode"
)

// The pairs are the Snowball project's own, see testdata/stems/README.md. TIDAL_STEMS may name a directory with all of them.
func TestVersion2_StemsAsSnowballDoes(t *testing.T) {
	for _, language := range Languages() {
		if language == NoLanguage {
			continue
		}
		t.Run(language, func(t *testing.T) {
			a := NewAnalyzerOf(language, Version2)
			pairs := sampleOf(t, language)
			if dir := os.Getenv("TIDAL_STEMS"); dir != "" {
				pairs = append(pairs, allStems(t, filepath.Join(dir, language))...)
			}
			var cases unicode.SpecialCase
			if language == "turkish" {
				cases = unicode.TurkishCase
			}
			for ; len(pairs) > 0; pairs = pairs[2:] {
				word, want := pairs[0], a.Fold(pairs[1])
				for _, written := range []string{word, strings.ToUpperSpecial(cases, word)} {
					if got := a.Term(written); got != want && strings.ToLowerSpecial(cases, written) == word {
						t.Errorf("the term of %q is %q, want %q", written, got, want)
					}
				}
			}
		})
	}
}

// sampleOf returns the recorded words of a language, each followed by its stem.
func sampleOf(t *testing.T, language string) []string {
	if language == "arabic" || language == "tamil" { // Their vocabularies have other licences.
		return nil
	}

	pairs := fieldsOf(t, filepath.Join("testdata", "stems", language+".txt"))
	if len(pairs) == 0 || len(pairs)%2 != 0 {
		t.Fatalf("the sample has %d words, want pairs", len(pairs))
	}
	return pairs
}

// allStems returns the words of a directory of snowball-data, each followed by its stem. It leaves out those that the analysis
// divides or does not stem.
func allStems(t *testing.T, dir string) (pairs []string) {
	var lines [2][]string
	for i, name := range []string{"voc.txt", "output.txt"} {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		lines[i] = strings.Split(string(data), "\n")
	}
	if len(lines[0]) != len(lines[1]) {
		t.Fatalf("%s has %d words and %d stems", dir, len(lines[0]), len(lines[1]))
	}
	for i, word := range lines[0] {
		for start, end := range Places(word) {
			if start == 0 && end == len(word) && !HasDigit(word) && lines[1][i] != "" && !stemmedOtherwise(filepath.Base(dir), word) {
				pairs = append(pairs, word, lines[1][i])
			}
		}
	}
	return pairs
}

// stemmedOtherwise reports whether the pinned stemmer may disagree with the data about a word. It cannot be replaced within a version
// of the analysis.
func stemmedOtherwise(language, word string) bool {
	if language == "irish" || language == "turkish" { // The letters of other alphabets are folded first.
		return strings.ContainsFunc(word, func(r rune) bool { return r > unicode.MaxASCII && laterLanguages[language].letter(r) == 0 })
	}
	return language == "french" && strings.ContainsAny(word, "ëï") ||
		language == "finnish" && (word == "coruñassa" || word == "elysée" || word == "garcía")
}

func fieldsOf(t *testing.T, name string) []string {
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(data))
}
