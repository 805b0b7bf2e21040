package text

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/irish"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/tamil"
	"github.com/blevesearch/snowballstem/turkish"
)

// This file defines the languages added in analyzer version 4, and must not change. Their stemmers need
// letters that folding removes. Their words have the same terms in every version, so a collection can change
// its language and version in either order.

// laterLanguage is a language whose letters are not all in Latin-1.
type laterLanguage struct {
	stem func(*snowballstem.Env) bool
	// letter returns r as the stemmer expects it, or 0 if r should be folded.
	letter func(r rune) rune
	// mutates means that the stemmer removes initial mutations, as in "mbád".
	mutates bool
	// setsOffEndings means that a name's suffix follows an apostrophe, as in "Ankara'da".
	setsOffEndings bool
}

var laterLanguages = map[string]*laterLanguage{
	"arabic":    {stem: arabic.Stem, letter: between('ء', 'ي')},
	"hungarian": {stem: hungarian.Stem, letter: replacing("áéíóöőúüűÁÉÍÓÖŐÚÜŰ", "áéíóöőúüűáéíóöőúüű")},
	"irish":     {stem: irish.Stem, letter: replacing("áéíóúÁÉÍÓÚ", "áéíóúáéíóú"), mutates: true},
	// The stemmer expects a cedilla where modern text uses a comma below.
	"romanian": {stem: romanian.Stem, letter: replacing("ăâîşţșțĂÂÎŞŢȘȚ", "ăâîşţşţăâîşţşţ")},
	"russian":  {stem: russian.Stem, letter: russianLetter},
	"tamil":    {stem: tamil.Stem, letter: between(0xb82, 0xbd7)},
	"turkish":  {stem: turkish.Stem, letter: replacing("çğıöşüÇĞIİÖŞÜ", "çğıöşüçğıiöşü"), setsOffEndings: true},
}

// IsLaterLanguage reports whether language was added in analyzer version 4, and so requires that version's
// capability.
func IsLaterLanguage(language string) bool { return laterLanguages[language] != nil }

// EarlyLanguages returns the Languages that predate analyzer version 4.
func EarlyLanguages() []string { return slices.DeleteFunc(Languages(), IsLaterLanguage) }

// KeepsInitials reports whether stemming always preserves a word's first letter if it is in the range a-z.
func (a *Analyzer) KeepsInitials() bool { return a.later == nil || !a.later.mutates }

// isSetOffEnding reports whether s[start:end] is a suffix attached to a name or number with an apostrophe. A
// capitalized word, as in "Dell'Arte", is not a suffix, and neither is a word after a single letter, as in
// "l'amour".
func isSetOffEnding(s string, start, end int) bool {
	owner, isSetOff := strings.CutSuffix(s[:start], "'")
	if !isSetOff {
		owner, isSetOff = strings.CutSuffix(s[:start], "’")
	}
	isName := s[start] >= 'A' && s[start] <= 'Z' && hasLowerCase(s[start:end])
	if !isSetOff || isName || !endsInLetter(owner) {
		return false
	}

	last, size := utf8.DecodeLastRuneInString(owner)
	return last >= '0' && last <= '9' || endsInLetter(owner[:len(owner)-size])
}

func between(first, last rune) func(rune) rune {
	return func(r rune) rune {
		if r < first || r > last {
			return 0
		}
		return r
	}
}

// replacing returns a function that maps each letter in from to the corresponding letter in to, and any other
// rune to 0.
func replacing(from, to string) func(rune) rune {
	written, expected := []rune(from), []rune(to)
	return func(r rune) rune {
		if i := slices.Index(written, r); i >= 0 {
			return expected[i]
		}
		return 0
	}
}

// russianLetter lower-cases a Russian letter. It returns 0 for "ё", so that folding turns it into the "е"
// that most people write.
func russianLetter(r rune) rune {
	switch {
	case r >= 'а' && r <= 'я':
		return r
	case r >= 'А' && r <= 'Я':
		return r + ('а' - 'А')
	}
	return 0
}

// laterAccents maps each combining accent to a function that composes it with a base letter of the later
// languages.
var laterAccents = map[rune]func(base rune) rune{
	0x301: replacing("aeiouAEIOU", "áéíóúÁÉÍÓÚ"),
	0x302: replacing("aiAI", "âîÂÎ"),
	0x306: replacing("agAG", "ăğĂĞ"),
	0x307: replacing("I", "İ"),
	0x308: replacing("ouOU", "öüÖÜ"),
	0x30b: replacing("ouOU", "őűŐŰ"),
	0x326: replacing("stST", "șțȘȚ"),
	0x327: replacing("cstCST", "çşţÇŞŢ"),
}

// lowered normalizes word for l's stemmer.
func (l *laterLanguage) lowered(word string) string {
	var letters []rune
	for _, r := range composed(word) {
		if len(letters) >= maxWordBytes {
			break
		}
		last := len(letters) - 1
		if accent := laterAccents[r]; accent != nil && last >= 0 && accent(letters[last]) != 0 {
			letters[last] = accent(letters[last])
		} else if !optional(r) {
			letters = append(letters, r)
		}
	}

	// Irish drops the hyphen after a prefix when a capital follows, so "n-athair" becomes "nAthair".
	if l.mutates && len(letters) > 2 && strings.ContainsRune("hnt", letters[0]) && strings.ContainsRune("AEIOUÁÉÍÓÚ", letters[1]) {
		letters = letters[1:]
	}

	var lower []byte
	for _, r := range letters {
		if own := l.letter(r); own != 0 {
			lower = utf8.AppendRune(lower, own)
		} else {
			lower = appendPlain(lower, string(r))
		}
	}
	return string(lower)
}

// laterTerm stems word into a.fold, which must hold the folded word on entry.
func (a *Analyzer) laterTerm(word string) {
	if len(a.fold) == 0 || slices.ContainsFunc(a.fold, isDigit) {
		return
	}

	a.env.SetCurrent(a.later.lowered(word))
	a.later.stem(a.env)
	if term := appendPlain(nil, a.env.Current()); len(term) > 0 {
		a.fold = append(a.fold[:0], term...)
	}
}

// laterVariant implements Variant for a later language. In Turkish, even an ASCII word may have a variant:
// the I in "FILM" is meant as i, but is the capital of ı.
func (a *Analyzer) laterVariant(word string) string {
	plain := string(appendPlain(nil, word))
	if rest, ok := strings.CutPrefix(plain, "ال"); ok && utf8.RuneCountInString(rest) >= 3 {
		plain = rest
	}
	if plain == "" || plain == word {
		return ""
	}

	if term := a.Term(plain); term != string(a.stemmed(word)) {
		return term
	}
	return ""
}
