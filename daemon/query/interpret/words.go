package interpret

import (
	"strings"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/text"
)

// typedWord is a word of the text, before anything is looked up.
type typedWord struct {
	word, term string
	code       string // the part of the text between spaces that has the word, if that is a code
	spacings   []spacing
}

// split finds the words of a text. Error: *TooManyWordsError, with the first MaxWords words.
func split(l Lexer, typed string) (words []typedWord, _ error) {
	count := 0
	for field := range strings.FieldsSeq(typed) {
		code := ""
		if isCode(field) {
			code = field
		}

		rest := field
		for word, term := range l.analyzer.Terms(field) {
			count++
			if count > MaxWords {
				continue
			}
			before := field[:len(field)-len(rest)+max(strings.Index(rest, word), 0)]
			_, rest, _ = strings.Cut(rest, word)
			words = append(words, typedWord{word: word, term: term, code: code, spacings: l.spacings(before, word, rest)})
		}
	}

	if count > MaxWords {
		return words, &TooManyWordsError{count}
	}
	return words, nil
}

// Words returns the first MaxWords words of a text in a collection, as they were typed.
func Words(c *entity.Collection, typed string) (all []string) {
	words, _ := split(Lexer{c, c.Analyzer()}, typed) // A search reports too many words.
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

// appendPossible is Append, but leaves those tokens empty that cannot have one of the initials. No stemmer changes a first letter from
// a to z, so most words need none.
func (l Lexer) appendPossible(tokens []Token, value string, first *initials) []Token {
	if !l.knowsForms() {
		return l.Append(tokens, value)
	}

	for start, end := range text.Places(value) {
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
	case isPlain:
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
