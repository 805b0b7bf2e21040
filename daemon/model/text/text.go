// Package text turns text into the terms of a search index, encodes postings, and computes the scores of terms.
//
// A word is a sequence of letters and digits. Case and accents are ignored, and a stemmer reduces words to their stems.
// Chinese and Japanese text has no spaces: each two neighbouring characters are one term. Version says how the versions of the analysis differ.
//
// Guarantees: the package is pure and uses integers only. Every member computes the same terms and scores, whatever version
// of Go its binary was built with: the table of letters is frozen (gen_letters.go), the version of the stemmer is pinned,
// and testdata has the results of each version. A different analysis needs a new capability, see package ident.
//
// Callers: apply writes the index, query searches it.
package text

import (
	"cmp"
	"iter"
	"slices"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
)

// DefaultLanguage is the language of texts unless a collection has another one.
const DefaultLanguage = "english"

// NoLanguage is a language without a stemmer: words are found only as they are written.
const NoLanguage = "none"

// maxWordBytes bounds a term. The rest of a longer word is ignored.
const maxWordBytes = 64

// Languages returns the languages that an Analyzer supports, sorted.
func Languages() []string {
	return []string{
		"arabic", "danish", "dutch", "english", "finnish", "french", "german", "hungarian", "irish", "italian", NoLanguage, "norwegian",
		"portuguese", "romanian", "russian", "spanish", "swedish", "tamil", "turkish",
	}
}

// stemmer returns the stemmer of one of EarlyLanguages; nil: it has none.
func stemmer(language string) func(*snowballstem.Env) bool {
	switch language {
	case "danish":
		return danish.Stem
	case "dutch":
		return dutch.Stem
	case "english":
		return english.Stem
	case "finnish":
		return finnish.Stem
	case "french":
		return french.Stem
	case "german":
		return german.Stem
	case "italian":
		return italian.Stem
	case "norwegian":
		return norwegian.Stem
	case "portuguese":
		return portuguese.Stem
	case "spanish":
		return spanish.Stem
	case "swedish":
		return swedish.Stem
	}
	return nil
}

// Analyzer finds the terms in texts of one language. It remembers the terms of frequent words. It is owned by one goroutine.
type Analyzer struct {
	version Version
	stem    func(*snowballstem.Env) bool
	later   *laterLanguage // instead of stem
	env     *snowballstem.Env
	known   known
	fold    []byte // scratch

	language string // only if it is borrowed
}

// NewAnalyzer returns an Analyzer of Version1 for a language, one of Languages.
func NewAnalyzer(language string) *Analyzer {
	return &Analyzer{stem: stemmer(language), later: laterLanguages[language], env: snowballstem.NewEnv("")}
}

// Terms returns the words of s as they are written (in version 1 composed), each with its term. s is valid UTF-8.
func (a *Analyzer) Terms(s string) iter.Seq2[string, string] {
	return func(yield func(word, term string) bool) {
		for word, term := range a.terms(s) {
			if !yield(word, string(term)) {
				return
			}
		}
	}
}

// Omits reports whether a word that Places has found in s has no term.
func (a *Analyzer) Omits(s string, start, end int) bool {
	if a.version < Version3 {
		return false
	}
	return IsPossessive(s, start, end) || a.later != nil && a.later.setsOffEndings && isSetOffEnding(s, start, end)
}

// terms is Terms with terms that are valid until the next one.
func (a *Analyzer) terms(s string) iter.Seq2[string, []byte] {
	return func(yield func(word string, term []byte) bool) {
		if a.version >= Version2 {
			for start, end := range Places(s) {
				if a.Omits(s, start, end) {
					continue
				}
				if term := a.stemmed(s[start:end]); len(term) > 0 && !yield(s[start:end], term) {
					return
				}
			}
			return
		}
		for word, pairs := range words(composed(s)) {
			if !pairs {
				if !yield(word, a.term(word)) {
					return
				}
				continue
			}
			// A word of ideographs: its terms are the pairs of neighbours, or the single one.
			last, single := -1, true // the place of the one before
			for i, r := range word {
				if classOf(r) == mark {
					continue
				}
				if last >= 0 {
					single = false
					if pair := word[last : i+utf8.RuneLen(r)]; !yield(pair, a.folded(pair)) {
						return
					}
				}
				last = i
			}
			if single && !yield(word, a.folded(word)) {
				return
			}
		}
	}
}

// composed returns s with each letter in one piece. Some systems write it as two characters: "й" as "и" and a mark.
func composed(s string) string {
	if isASCII(s) {
		return s
	}
	var letters []rune // nil: s does not differ so far
	last := rune(0)
	for i, r := range s {
		whole, ok := r, false
		if r >= 0x300 { // no lower one is the second character of a letter
			whole, ok = compose(last, r)
		}
		switch {
		case ok && letters == nil:
			letters = []rune(s[:i])
			fallthrough
		case ok:
			letters[len(letters)-1] = whole
		case letters != nil:
			letters = append(letters, r)
		}
		last = whole
	}
	if letters == nil {
		return s
	}
	return string(letters)
}

func isASCII(s string) bool {
	var all byte
	for ; len(s) >= 4; s = s[4:] {
		all |= s[0] | s[1] | s[2] | s[3]
	}
	for i := range len(s) {
		all |= s[i]
	}
	return all < utf8.RuneSelf
}

// compose returns the letter that is written as two characters. false: they are none, and it returns the second one.
func compose(first, second rune) (whole rune, ok bool) {
	const lead, vowel, trail, syllable = 0x1100, 0x1161, 0x11a7, 0xac00 // of Korean
	switch {
	case first >= lead && first < lead+19 && second >= vowel && second < vowel+21:
		return syllable + ((first-lead)*21+second-vowel)*28, true
	case first >= syllable && first < syllable+19*21*28 && (first-syllable)%28 == 0 && second > trail && second < trail+28:
		return first + second - trail, true
	}
	i, ok := slices.BinarySearchFunc(compositions[:], composition{second: second, first: first}, func(a, b composition) int {
		return cmp.Or(int(a.second-b.second), int(a.first-b.first))
	})
	if !ok {
		return second, false
	}
	return compositions[i].whole, true
}

func (a *Analyzer) term(word string) []byte {
	if a.later != nil {
		return a.stemmed(word)
	}
	if a.stem == nil {
		return a.folded(word)
	}
	if term, ok := a.known.get(word); ok {
		return term
	}
	a.env.SetCurrent(string(a.folded(word)))
	a.stem(a.env)
	a.known.add(word, a.env.Current())
	a.fold = append(a.fold[:0], a.env.Current()...)
	return a.fold
}

func (a *Analyzer) folded(word string) []byte {
	a.fold = appendFolded(a.fold[:0], word)
	return a.fold
}

// Fold returns word in lower case and without accents, cut to the length of the longest term.
func Fold(word string) string { return string(appendFolded(nil, word)) }

func appendFolded(b []byte, word string) []byte {
	start := len(b)
	for _, r := range word {
		switch {
		case r >= 'A' && r <= 'Z':
			b = append(b, byte(r)|0x20)
		case r < 0x80:
			b = append(b, byte(r))
		default:
			b = appendLetter(b, r)
		}
		if len(b)-start > maxWordBytes {
			end := start + maxWordBytes
			for !utf8.RuneStart(b[end]) {
				end--
			}
			return b[:end]
		}
	}
	return b
}

// words returns the words of s; pairs: the word consists of ideographs.
func words(s string) iter.Seq2[string, bool] {
	return func(yield func(word string, pairs bool) bool) {
		start, kind := 0, none
		for i := 0; i < len(s); {
			k, n := none, 1
			if c := s[i]; c < utf8.RuneSelf {
				if isASCIILetter(c) {
					k = letter
				}
			} else {
				var r rune
				r, n = utf8.DecodeRuneInString(s[i:])
				k = classOf(r)
			}
			if k == mark { // it belongs to the word before it
				k = kind
			}
			if k != kind {
				if kind != none && !yield(s[start:i], kind == ideograph) {
					return
				}
				start, kind = i, k
			}
			i += n
		}
		if kind != none {
			yield(s[start:], kind == ideograph)
		}
	}
}

func isASCIILetter(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

// class is what a character is to a word.
type class uint8

const (
	none class = iota
	letter
	ideograph // a character of Chinese or Japanese
	mark      // an accent, which is ignored
)

type span struct {
	first, last rune
	class       class
}

// folding replaces each letter of a range by the one that is delta after it.
type folding struct {
	first, last rune
	delta       int32
}

type composition struct{ second, first, whole rune }

type expansion struct {
	from rune
	to   string
}

// classOf returns the class of r, which is not ASCII.
func classOf(r rune) class {
	i, ok := slices.BinarySearchFunc(spans[:], r, func(s span, r rune) int { return within(s.first, s.last, r) })
	if !ok {
		return none
	}
	return spans[i].class
}

// appendLetter appends what stands for r, which is not ASCII, in a term.
func appendLetter(b []byte, r rune) []byte {
	if i, ok := slices.BinarySearchFunc(foldings[:], r, func(f folding, r rune) int { return within(f.first, f.last, r) }); ok {
		return utf8.AppendRune(b, r+foldings[i].delta)
	}
	if i, ok := slices.BinarySearchFunc(expansions[:], r, func(e expansion, r rune) int { return int(e.from - r) }); ok {
		return append(b, expansions[i].to...)
	}
	if classOf(r) == mark {
		return b
	}
	return utf8.AppendRune(b, r)
}

// within compares the range from first to last with r.
func within(first, last, r rune) int {
	switch {
	case last < r:
		return -1
	case first > r:
		return 1
	}
	return 0
}
