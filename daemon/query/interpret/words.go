package interpret

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/text"
)

// typedWord is a word of the text, before anything is looked up.
type typedWord struct {
	word, term string
	code       string // the part of the text between spaces that has the word, if that is a code
	spacings   []spacing

	possessive  bool // "'s" follows it.
	elided      bool // It is the "l" of "l'eau".
	standsAlone bool // It is not connected to another word, but for the apostrophe of "l'eau".
	small       bool // see smallWords
}

// placedWord is a word in a part of a text between spaces.
type placedWord struct{ before, word, after, term string }

// wordsIn iterates over the words in a part of a text between spaces. It leaves out the "s" of possessives, unless they are kept.
func (l Lexer) wordsIn(field string, keepsPossessives bool) iter.Seq[placedWord] {
	return func(yield func(placedWord) bool) {
		rest := field
		for word, term := range l.analyzer.Terms(field) {
			before := field[:len(field)-len(rest)+max(strings.Index(rest, word), 0)]
			_, rest, _ = strings.Cut(rest, word)
			isOmitted := !keepsPossessives && len(before) < len(field) && text.IsPossessive(field, len(before), len(before)+len(word))
			if !isOmitted && !yield(placedWord{before, word, rest, term}) {
				return
			}
		}
	}
}

// split finds the first MaxWords words of an input, and returns the part of its text that has them. cut reports that there are more.
func split(l Lexer, in Input) (words []typedWord, typed string, cut bool) {
	typed = l.decoded(in.Text)
	for rest := typed; !cut; {
		rest = strings.TrimLeftFunc(rest, unicode.IsSpace)
		if rest == "" {
			break
		}
		field := rest
		if end := strings.IndexFunc(rest, unicode.IsSpace); end >= 0 {
			field = rest[:end]
		}
		rest = rest[len(field):]

		for w := range l.wordsIn(field, in.Unweighted) {
			cut = len(words) == MaxWords
			if cut {
				typed = typed[:len(typed)-len(rest)]
				break
			}
			words = append(words, l.typedWord(field, w, in))
		}
	}

	if !in.Unweighted {
		l.markSmall(words)
	}
	return words, typed, cut
}

func (l Lexer) typedWord(field string, w placedWord, in Input) typedWord {
	typed := typedWord{word: w.word, term: w.term, spacings: l.spacings(w.before, w.word, w.after)}
	if isCode(field) {
		typed.code = field
	}

	sign, size := utf8.DecodeRuneInString(w.after)
	if end := len(field) - len(w.after) + size + 1; !in.Unweighted && end <= len(field) && !strings.ContainsFunc(field[end:], isWordly) {
		typed.possessive = text.IsPossessive(field, end-1, end)
	}
	typed.elided = (sign == '\'' || sign == '’') && !strings.ContainsFunc(w.before, isWordly) && l.schema.Searched().Language != text.DefaultLanguage
	typed.standsAlone = typed.elided || !strings.ContainsFunc(w.before, isWordly) && !strings.ContainsFunc(w.after, isWordly)
	return typed
}

func isWordly(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// decoded returns what a user has typed as the index would see it. A title that is pasted from an export may have entities.
func (l Lexer) decoded(typed string) string {
	if l.schema.Analysis < text.Version3 || l.schema.Plain {
		return typed
	}
	return text.WithoutEntities(typed)
}

// Words returns the words of an input in a collection, as they were typed.
func Words(c *entity.Collection, in Input) (all []string) {
	words, _, _ := split(Lexer{c, c.Analyzer()}, in)
	for _, w := range words {
		all = append(all, w.word)
	}
	return all
}

// Token is a word of a text with its terms. Its Variant is its Term, unless it has another one when it is typed without accents.
type Token struct{ Word, Term, Variant string }

func (t Token) matches(o Token) bool { return t.Term == o.Term || t.Variant == o.Variant }

// Lexer finds the words in the texts of items as the index does. The index has no positions, so whatever depends on the place of a word
// reads the item with a Lexer.
type Lexer struct {
	schema   *entity.Collection
	analyzer *text.Analyzer
}

// NewLexer returns a Lexer for a collection with its analyzer.
func NewLexer(schema *entity.Collection, analyzer *text.Analyzer) Lexer {
	return Lexer{schema, analyzer}
}

// knowsForms reports whether the collection is indexed with forms and variants.
func (l Lexer) knowsForms() bool { return l.schema.Analysis >= text.Version2 }

func (l Lexer) token(word, term string) Token {
	t := Token{Word: word, Term: term, Variant: term}
	if !l.knowsForms() {
		return t
	}
	if variant := l.analyzer.Variant(word); variant != "" {
		t.Variant = variant
	}
	return t
}

// Append appends the tokens of a text.
func (l Lexer) Append(tokens []Token, value string) []Token {
	for word, term := range l.analyzer.Terms(value) {
		tokens = append(tokens, l.token(word, term))
	}
	return tokens
}

// initials has the first bytes of the terms that a reader looks for.
type initials [256]bool

// appendPossible is Append, but leaves those tokens empty that cannot have one of the initials. Few stemmers change a first letter from
// a to z, so most words need none.
func (l Lexer) appendPossible(tokens []Token, value string, first *initials) []Token {
	if !l.knowsForms() || !l.analyzer.KeepsInitials() {
		return l.Append(tokens, value)
	}

	for start, end := range text.Places(value) {
		if l.analyzer.Omits(value, start, end) {
			continue
		}
		word := value[start:end]
		if c := word[0] | 0x20; c >= 'a' && c <= 'z' && !first[c] {
			tokens = append(tokens, Token{})
		} else if term := l.analyzer.Term(word); term != "" {
			tokens = append(tokens, l.token(word, term))
		}
	}
	return tokens
}

// Written returns how an item with these attributes writes a Term.Term, in lower case; the term itself if the item does not have it.
func (l Lexer) Written(attrs []byte, term string) string {
	if typed, ok := strings.CutPrefix(term, identifierMark); ok {
		return typed
	}
	if spelled, ok := text.SpelledWord(term); ok {
		return spelled
	}
	if first, rest, several := strings.Cut(term, termSeparator); several {
		return l.Written(attrs, first) + " " + l.Written(attrs, rest)
	}

	for value := range l.schema.Texts(attrs) {
		if word, ok := l.find(value, term); ok {
			return text.Fold(word)
		}
	}
	return term
}

// find returns the first word of a text that has a term.
func (l Lexer) find(value, term string) (word string, found bool) {
	isPlain := term[0] >= 'a' && term[0] <= 'z' // It is no form, and of no script without spaces.
	switch {
	case !l.knowsForms():
		for word, t := range l.analyzer.Terms(value) {
			if t == term {
				return word, true
			}
		}
	case isPlain && l.analyzer.KeepsInitials():
		for start, end := range text.Places(value) {
			word := value[start:end]
			if c := word[0] | 0x20; c >= 'a' && c <= 'z' && c != term[0] { // as in appendPossible
				continue
			}
			if t := l.token(word, l.analyzer.Term(word)); t.Term != "" && (t.Term == term || t.Variant == term) {
				return word, true
			}
		}
	default:
		if places := l.analyzer.Find(value, term); len(places) > 0 {
			return value[places[0][0]:places[0][1]], true
		}
	}
	return "", false
}
