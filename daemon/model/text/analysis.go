package text

import (
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// Version is an analyzer version. A released version's output never changes, because all members must agree
// on it.
type Version uint8

const (
	// Version1 folds accents before stemming, and produces one term per word. It is the zero value.
	Version1 Version = iota
	// Version2 stems before folding, indexes surface forms (see Form), and supports more scripts. It requires
	// the finding capability.
	Version2
	// Version3 strips markup, links and possessives, and indexes whole titles and their exact spelling. It
	// requires the titles capability.
	Version3
	// Version4 handles Markdown as well as HTML, strips only complete markup, and skips timestamps. It
	// indexes the parts of camel-case names, and long numbers without their separators. It requires the prose
	// capability.
	Version4
	// Version5 indexes the numbers in the fields that the settings list. It requires the sync capability.
	Version5

	// Latest is the default version for new collections.
	Latest = Version5
)

// Number returns v's user-facing number, which starts at 1.
func (v Version) Number() int { return int(v) + 1 }

// VersionOf returns the Version for a user-facing number, or false if there is none.
func VersionOf(number int) (Version, bool) {
	if number < Version1.Number() || number > Latest.Number() {
		return 0, false
	}
	return Version(number - 1), true
}

// NewAnalyzerOf returns a version v Analyzer for language, which must be one of Languages.
func NewAnalyzerOf(language string, v Version) *Analyzer {
	a := NewAnalyzer(language)
	a.version = v
	return a
}

// Fold lower-cases word and strips its accents, for comparison with term prefixes.
func (a *Analyzer) Fold(word string) string {
	if a.version == Version1 {
		return Fold(word)
	}
	return string(appendPlain(nil, word))
}

// token is a word, or a run of characters in a script written without spaces.
type token struct {
	start, end int // byte offsets
	unspaced   bool
}

// tokens iterates over the tokens in s, for version 2 and later.
func tokens(s string) iter.Seq[token] {
	return func(yield func(token) bool) {
		start, kind := 0, none
		for i := 0; i < len(s); {
			k, n := roleAt(s[i:])
			if k == mark {
				k = kind
			}
			if k != kind {
				signs := 0
				if kind == letter && i-start <= 3 {
					signs = signsAfter(s[start:i], s[i:])
				}
				if kind != none && !yield(token{start, i + signs, kind == ideograph}) {
					return
				}
				start, kind, n = i, k, max(n, signs)
			}
			i += n

			// Most bytes merely continue a word, and need none of the tests above.
			for kind == letter && i < len(s) && isASCIILetter(s[i]) {
				i++
			}
		}
		if kind != none {
			yield(token{start, len(s), kind == ideograph})
		}
	}
}

// roleAt returns the role and the length of the first character of s.
func roleAt(s string) (class, int) {
	switch c := s[0]; {
	case isASCIILetter(c):
		return letter, 1
	case c < utf8.RuneSelf:
		return none, 1
	}
	r, n := utf8.DecodeRuneInString(s)
	return role(r), n
}

// signsAfter returns the number of bytes of rest that belong to word, so that "C#" and "C++" are distinct
// from "C".
func signsAfter(word, rest string) int {
	for _, signs := range [...]string{"#", "++", "＃", "＋＋"} {
		if strings.HasPrefix(rest, signs) {
			if plain := appendPlain(nil, word); len(plain) == 1 && !isDigit(plain[0]) {
				return len(signs)
			}
		}
	}
	return 0
}

// characters returns the offset of each character in run, including its combining marks, followed by
// len(run).
func characters(run string) (places []int) {
	for i, r := range run {
		if i == 0 || role(r) != mark {
			places = append(places, i)
		}
	}
	return append(places, len(run))
}

// Places iterates over the byte ranges of the words in s, as tokenized by version 2. In scripts without
// spaces, the ranges overlap.
func Places(s string) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		for t := range tokens(s) {
			var at []int
			if t.unspaced {
				at = characters(s[t.start:t.end])
			}
			if len(at) <= 3 && !yield(t.start, t.end) {
				return
			}
			for i := 0; len(at) > 3 && i+2 < len(at); i++ {
				if !yield(t.start+at[i], t.start+at[i+2]) {
					return
				}
			}
		}
	}
}

// Words iterates over the words in s without possessive endings. In scripts without spaces, each character is a word, so that
// one text contains another if it contains its words in sequence.
func Words(s string) iter.Seq[string] {
	return func(yield func(word string) bool) {
		for t := range tokens(s) {
			run := s[t.start:t.end]
			if !t.unspaced {
				if !IsPossessive(s, t.start, t.end) && !yield(run) {
					return
				}
				continue
			}

			at := characters(run)
			for i := range len(at) - 1 {
				if !yield(run[at[i]:at[i+1]]) {
					return
				}
			}
		}
	}
}

// stemmed returns the term for word in version 2 and later. The result is valid until a is next used.
func (a *Analyzer) stemmed(word string) []byte {
	if term, ok := a.known.get(word); ok {
		return term
	}
	a.fold = appendPlain(a.fold[:0], word)
	if a.later != nil {
		a.laterTerm(word)
	} else if a.stem != nil && len(a.fold) > 0 && a.fold[0] < utf8.RuneSelf && !slices.ContainsFunc(a.fold, isDigit) {
		if isASCII(word) {
			a.env.SetCurrent(string(a.fold))
		} else {
			a.env.SetCurrent(lowered(word))
		}
		if a.stem(a.env); a.env.Current() != "" {
			a.fold = appendPlain(a.fold[:0], a.env.Current())
		}
	}
	a.known.add(word, string(a.fold))
	return a.fold
}

// Term returns the index term for word, which must not be empty, in version 2 and later.
func (a *Analyzer) Term(word string) string { return string(a.stemmed(word)) }

// Variant returns word's alternative term in version 2, or "" if it has none. That is the term for the word
// typed without accents, which may stem differently, or without the Arabic article. It is used for both items
// and queries.
func (a *Analyzer) Variant(word string) string {
	if a.later != nil {
		return a.laterVariant(word)
	}
	if isASCII(word) {
		return ""
	}
	plain := string(appendPlain(nil, word))
	if rest, ok := strings.CutPrefix(plain, "ال"); ok && utf8.RuneCountInString(rest) >= 3 {
		return rest
	}
	if plain == "" || plain[0] >= utf8.RuneSelf {
		return ""
	}
	if term := a.Term(plain); term != string(a.stemmed(word)) {
		return term
	}
	return ""
}
