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
	MaxSynonyms       = 1000     // entries and groups
	MaxSynonymTargets = 16       // per entry
	MaxSynonymWords   = 8        // on either side
	MaxSynonymBytes   = 32 << 10 // total length of all strings, plus one byte each
)

// Synonyms maps words to the other words that a search for them also finds. Every request decodes its
// collection's schema, so synonyms stay in their encoded form: sorted lines, each with an entry's words and
// synonyms separated by tabs. They are followed by a line for each group of mutual synonyms, which starts with a tab. The
// empty string means none.
type Synonyms string

// MakeSynonyms validates and encodes one-way entries.
func MakeSynonyms(entries map[string][]string) (Synonyms, error) {
	analyzer := text.NewAnalyzer(text.NoLanguage)
	var b strings.Builder
	for _, words := range slices.Sorted(maps.Keys(entries)) {
		others := entries[words]
		if len(others) == 0 || len(others) > MaxSynonymTargets {
			return "", fmt.Errorf("%.40q has %d synonyms, expected 1 to %d", words, len(others), MaxSynonymTargets)
		}

		line := append([]string{words}, others...)
		if err := checkSynonyms(analyzer, line); err != nil {
			return "", err
		}
		b.WriteString(strings.Join(line, "\t") + "\n")
	}
	return Synonyms(b.String()).checked()
}

// WithGroups returns s, which must have no groups yet, with groups in which each member finds all others.
func (s Synonyms) WithGroups(groups [][]string) (Synonyms, error) {
	analyzer := text.NewAnalyzer(text.NoLanguage)
	var b strings.Builder
	for i, group := range groups {
		if len(group) < 2 || len(group) > MaxSynonymTargets {
			return "", fmt.Errorf("group %d has %d synonyms, expected 2 to %d", i+1, len(group), MaxSynonymTargets)
		}
		if err := checkSynonyms(analyzer, group); err != nil {
			return "", err
		}
		b.WriteString("\t" + strings.Join(group, "\t") + "\n")
	}
	return (s + Synonyms(b.String())).checked()
}

// checkSynonyms returns an error unless each of synonyms is a few words.
func checkSynonyms(analyzer *text.Analyzer, synonyms []string) error {
	for _, synonym := range synonyms {
		if !utf8.ValidString(synonym) || strings.ContainsFunc(synonym, unicode.IsControl) {
			return fmt.Errorf("%.40q has a control character or is not UTF-8", synonym)
		}

		n := 0
		for range analyzer.Terms(synonym) {
			n++
		}
		if n == 0 || n > MaxSynonymWords {
			return fmt.Errorf("%.40q has %d words, expected 1 to %d", synonym, n, MaxSynonymWords)
		}
	}
	return nil
}

// checked returns s, and an error if it exceeds a limit.
func (s Synonyms) checked() (Synonyms, error) {
	if n := strings.Count(string(s), "\n"); n > MaxSynonyms {
		return "", fmt.Errorf("%d entries, limit %d", n, MaxSynonyms)
	}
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

// lines iterates over each entry's words and synonyms. A group has no words. The slice is reused between iterations.
func (s Synonyms) lines(yield func(words string, others []string) bool) {
	var others []string
	for line := range strings.Lines(string(s)) {
		words, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		others = slices.AppendSeq(others[:0], strings.SplitSeq(rest, "\t"))
		if !yield(words, others) {
			return
		}
	}
}

// All iterates over the words that have synonyms, which are never empty, and those synonyms. It yields each member of a
// group with the other members. The slice is reused between iterations.
func (s Synonyms) All() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for words, others := range s.lines {
			if words != "" {
				if !yield(words, others) {
					return
				}
				continue
			}

			for i := range others {
				others[0], others[i] = others[i], others[0]
				if others[0] != "" && !yield(others[0], others[1:]) {
					return
				}
			}
		}
	}
}

// Map returns the one-way entries, or nil if there are none.
func (s Synonyms) Map() (entries map[string][]string) {
	for words, others := range s.lines {
		if words == "" {
			continue
		}
		if entries == nil {
			entries = map[string][]string{}
		}
		entries[words] = slices.Clone(others)
	}
	return entries
}

// Groups returns the groups, or nil if there are none.
func (s Synonyms) Groups() (groups [][]string) {
	for words, others := range s.lines {
		if words == "" {
			groups = append(groups, slices.Clone(others))
		}
	}
	return groups
}

// hasGroups is a cheaper way to tell whether Groups would return any.
func (s Synonyms) hasGroups() bool {
	return strings.HasPrefix(string(s), "\t") || strings.Contains(string(s), "\n\t")
}

// SynonymKey returns the same string for all spellings of an entry's words that a search cannot tell apart, such as
// Café and cafe.
func SynonymKey(words string) string {
	analyzer := text.NewAnalyzer(text.NoLanguage)
	var folded []string
	for start, end := range text.Places(words) {
		folded = append(folded, analyzer.Fold(words[start:end]))
	}
	return strings.Join(folded, " ")
}

func encodeSynonyms(s *Schema) []byte { return []byte(s.Synonyms) }

func decodeSynonyms(s *Schema, value []byte) error {
	s.Synonyms = Synonyms(value)
	return s.Synonyms.validate()
}
