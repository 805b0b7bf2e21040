package interpret

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file lets a singular and its plural find each other when their stems differ. Snowball cuts the Turkish
// "telefon" to "telefo", but "telefonlar" to "telefon".
//
// The other form is looked up as it is written. Its stem would be too broad, because over-stemming is the
// very reason that the two differ.

// counterpartWeight ranks the other form below the word's own stem, and above a prefix match.
const counterpartWeight = 950

// pluralRule describes the regular plurals of a language.
type pluralRule struct {
	// suffixes holds folded pairs of a singular and a plural suffix.
	suffixes [][2]string
	// minLetters is the minimum length of both forms. Short words can differ by a suffix and be unrelated, as
	// "me" and "mes" are in Dutch and Spanish.
	minLetters int
}

// unstemmedPlurals has a rule for each language whose stemmer separates more than a tenth of the plurals from
// their singulars. Run TestCounterparts_OnLemmaTables after changing it.
var unstemmedPlurals = map[string]*pluralRule{
	"dutch":   {minLetters: 4, suffixes: plurals["dutch"]},
	"spanish": {minLetters: 4, suffixes: plurals["spanish"]},
	"hungarian": {minLetters: 2, suffixes: [][2]string{
		{"", "ak"}, {"", "ek"}, {"", "ok"}, {"a", "ak"}, {"e", "ek"}, {"i", "ik"}, {"o", "ok"}, {"u", "uk"},
	}},
	"turkish": {minLetters: 2, suffixes: [][2]string{
		{"", "lar"}, {"", "ler"}, {"", "lari"}, {"", "leri"},
		// A compound noun ends in a possessive, as in "kahve makinesi" and "cep telefonu". The stemmer often
		// cuts too much if that follows a vowel or an n.
		{"si", "lari"}, {"si", "leri"}, {"su", "lari"}, {"su", "leri"},
		{"ni", "nlar"}, {"ni", "nler"}, {"ni", "nlari"}, {"ni", "nleri"},
		{"nu", "nlar"}, {"nu", "nler"}, {"nu", "nlari"}, {"nu", "nleri"},
	}},
}

// counterparts returns the possible singulars and plurals of word that its own stems do not find. They are
// folded, and most are not real words.
func (r *pluralRule) counterparts(a *text.Analyzer, word string) (all []string) {
	plain := a.Fold(word)
	if text.HasDigit(plain) || text.Unspaced(word) || utf8.RuneCountInString(plain) < r.minLetters {
		return nil
	}

	stems := []string{a.Term(word), a.Term(plain)}
	replace := func(suffix, with string) {
		root, hasSuffix := strings.CutSuffix(plain, suffix)
		if !hasSuffix {
			return
		}

		other := root + with
		if utf8.RuneCountInString(other) >= r.minLetters && !slices.Contains(stems, a.Term(other)) {
			all = append(all, other)
		}
	}

	// A singular can look like a plural, as the Hungarian "ablak" does, so both directions are tried.
	for _, pair := range r.suffixes {
		replace(pair[0], pair[1])
		replace(pair[1], pair[0])
	}
	return all
}

// withCounterparts adds the terms for w's singular or plural, replacing completions with the same terms.
func (e *expander) withCounterparts(w typedWord, all []Term) ([]Term, error) {
	rule := unstemmedPlurals[e.schema.Searched().Language]
	if rule == nil || w.small {
		return all, nil
	}

	for _, other := range rule.counterparts(e.analyzer, w.word) {
		if e.isStopWord(other) {
			continue
		}
		terms, err := e.counterpartTerms(other)
		if err != nil {
			return nil, err
		}

		for _, t := range terms {
			switch at := slices.IndexFunc(all, func(known Term) bool { return known.Term == t.Term }); {
			case at < 0:
				all = append(all, t)
			case all[at].Weight < t.Weight:
				all[at] = t
			}
		}
	}
	return all, nil
}

// counterpartTerms returns the terms for the folded word plain, with any accents. A word is indexed as a form
// unless it is its own stem.
func (e *expander) counterpartTerms(plain string) ([]Term, error) {
	forms, err := e.scan("counterpart", text.FormPrefix(plain)+":", func(term []byte) uint64 {
		if form, _ := text.ParseForm(term); form.Joined {
			return 0
		}
		return counterpartWeight
	})
	if err != nil {
		return nil, err
	}
	return e.withTerm(slices.Clone(forms), plain, counterpartWeight)
}
