package entity

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// Synonym limits.
const (
	MaxSynonyms       = 1000     // entries
	MaxSynonymTargets = 16       // per entry
	MaxSynonymWords   = 8        // on either side
	MaxSynonymBytes   = 32 << 10 // total length of all strings, plus one byte each
)

// Synonyms maps words to the other words that a search for them also finds. Every request decodes its
// collection's schema, so synonyms stay in their encoded form: sorted lines, each with an entry's words and
// synonyms separated by tabs. The empty string means none.
type Synonyms string

// MakeSynonyms validates and encodes entries.
func MakeSynonyms(entries map[string][]string) (Synonyms, error) {
	if len(entries) > MaxSynonyms {
		return "", fmt.Errorf("%d entries, limit %d", len(entries), MaxSynonyms)
	}
	analyzer := text.NewAnalyzer(text.NoLanguage)
	var b strings.Builder
	for _, words := range slices.Sorted(maps.Keys(entries)) {
		others := entries[words]
		if len(others) == 0 || len(others) > MaxSynonymTargets {
			return "", fmt.Errorf("%.40q has %d synonyms, expected 1 to %d", words, len(others), MaxSynonymTargets)
		}
		line := append([]string{words}, others...)
		for _, side := range line {
			if !utf8.ValidString(side) || strings.ContainsFunc(side, unicode.IsControl) {
				return "", fmt.Errorf("%.40q has a control character or is not UTF-8", side)
			}
			n := 0
			for range analyzer.Terms(side) {
				n++
			}
			if n == 0 || n > MaxSynonymWords {
				return "", fmt.Errorf("%.40q has %d words, expected 1 to %d", side, n, MaxSynonymWords)
			}
		}
		b.WriteString(strings.Join(line, "\t") + "\n")
	}
	s := Synonyms(b.String())
	return s, s.validate()
}

// validate checks only the invariants that All relies on, and nothing that depends on the analyzer version.
func (s Synonyms) validate() error {
	switch {
	case len(s) > MaxSynonymBytes:
		return fmt.Errorf("%d bytes of text, limit %d", len(s), MaxSynonymBytes)
	case s != "" && s[len(s)-1] != '\n':
		return fmt.Errorf("the last entry is cut off")
	}
	return nil
}

// All iterates over each entry's words, which are never empty, and its synonyms. The slice is reused between
// iterations.
func (s Synonyms) All() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		var others []string
		for line := range strings.Lines(string(s)) {
			words, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
			others = slices.AppendSeq(others[:0], strings.SplitSeq(rest, "\t"))
			if words != "" && !yield(words, others) {
				return
			}
		}
	}
}

// Map returns the entries, or nil if there are none.
func (s Synonyms) Map() (entries map[string][]string) {
	for words, others := range s.All() {
		if entries == nil {
			entries = map[string][]string{}
		}
		entries[words] = slices.Clone(others)
	}
	return entries
}

func encodeSynonyms(s *Schema) []byte { return []byte(s.Synonyms) }

func decodeSynonyms(s *Schema, value []byte) error {
	s.Synonyms = Synonyms(value)
	return s.Synonyms.validate()
}
