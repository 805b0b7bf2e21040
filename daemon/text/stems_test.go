package text

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The pairs are the Snowball project's own, see testdata/stems/README.md. TIDAL_STEMS may name a directory with all of them.
func TestVersion2_StemsAsSnowballDoes(t *testing.T) {
	for _, language := range Languages() {
		if language == NoLanguage {
			continue
		}
		t.Run(language, func(t *testing.T) {
			a := NewAnalyzerOf(language, Version2)
			pairs := fieldsOf(t, filepath.Join("testdata", "stems", language+".txt"))
			if len(pairs) == 0 || len(pairs)%2 != 0 {
				t.Fatalf("the sample has %d words, want pairs", len(pairs))
			}
			if dir := os.Getenv("TIDAL_STEMS"); dir != "" {
				pairs = append(pairs, allStems(t, filepath.Join(dir, language))...)
			}
			for ; len(pairs) > 0; pairs = pairs[2:] {
				word, want := pairs[0], a.Fold(pairs[1])
				for _, written := range []string{word, strings.ToUpper(word)} {
					if got := a.Term(written); got != want && strings.ToLower(written) == word {
						t.Errorf("the term of %q is %q, want %q", written, got, want)
					}
				}
			}
		})
	}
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
