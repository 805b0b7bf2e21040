package interpret

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// typedWord is a word of the text, before anything is looked up.
type typedWord struct {
	word, term string
	code       string // the whitespace-delimited field containing the word, if it looks like a code
	spacings   []spacing

	possessive  bool // "'s" follows it.
	elided      bool // It is the "l" of "l'eau".
	standsAlone bool // It is not attached to another word, except by an elision as in "l'eau".
	small       bool // see smallWords
}

// placedWord is a word with its context in a whitespace-delimited field.
type placedWord struct{ before, word, after, term string }

// wordsIn iterates over the words in a whitespace-delimited field. It omits the "s" of possessives.
func (l Lexer) wordsIn(field string) iter.Seq[placedWord] {
	return func(yield func(placedWord) bool) {
		rest := field
		for word, term := range l.analyzer.Terms(field) {
			before := field[:len(field)-len(rest)+max(strings.Index(rest, word), 0)]
			_, rest, _ = strings.Cut(rest, word)
			isOmitted := len(before) < len(field) && text.IsPossessive(field, len(before), len(before)+len(word))
			if !isOmitted && !yield(placedWord{before, word, rest, term}) {
				return
			}
		}
	}
}

// split returns the first MaxWords words of in and the prefix of its text that contains them. cut reports
// whether there were more.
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

		for w := range l.wordsIn(field) {
			cut = len(words) == MaxWords
			if cut {
				typed = typed[:len(typed)-len(rest)]
				break
			}
			words = append(words, l.typedWord(field, w))
		}
	}

	l.markSmall(words)
	return words, typed, cut
}

func (l Lexer) typedWord(field string, w placedWord) typedWord {
	typed := typedWord{word: w.word, term: w.term, spacings: l.spacings(w.before, w.word, w.after)}
	if isCode(field) {
		typed.code = field
	}

	sign, size := utf8.DecodeRuneInString(w.after)
	if end := len(field) - len(w.after) + size + 1; end <= len(field) && !strings.ContainsFunc(field[end:], isWordly) {
		typed.possessive = text.IsPossessive(field, end-1, end)
	}
	typed.elided = (sign == '\'' || sign == '’') && !strings.ContainsFunc(w.before, isWordly) && l.schema.Searched().Language != text.DefaultLanguage
	typed.standsAlone = typed.elided || !strings.ContainsFunc(w.before, isWordly) && !strings.ContainsFunc(w.after, isWordly)
	return typed
}

func isWordly(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// decoded decodes HTML entities in typed, as indexing does. A title pasted from an export may contain them.
func (l Lexer) decoded(typed string) string {
	if l.schema.Analysis < text.Version3 || l.schema.Plain {
		return typed
	}
	return text.WithoutEntities(typed)
}

// Words splits in with c's analyzer and returns the words as they were typed.
func Words(c *entity.Collection, in Input) (all []string) {
	words, _, _ := split(Lexer{c, c.Analyzer()}, in)
	for _, w := range words {
		all = append(all, w.word)
	}
	return all
}

// Token is a word with its terms. Variant is the term for the word typed without accents, which usually
// equals Term.
type Token struct{ Word, Term, Variant string }

func (t Token) matches(o Token) bool { return t.Term == o.Term || t.Variant == o.Variant }

// Lexer tokenizes item text the same way as the index. The index stores no positions, so anything that
// depends on word positions has to read the item with a Lexer.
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

// Append appends the tokens of value to tokens.
func (l Lexer) Append(tokens []Token, value string) []Token {
	for word, term := range l.analyzer.Terms(value) {
		tokens = append(tokens, l.token(word, term))
	}
	return tokens
}

// initials is the set of first bytes of the terms being searched for.
type initials [256]bool

// appendPossible is like Append, but leaves a token empty if its term cannot start with a byte in first. Few
// stemmers change an initial ASCII letter, so this avoids stemming most words.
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

// Written returns the lower-case spelling of a Term.Term in attrs, or term itself if it does not occur there.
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

// find returns the first word in value that analyzes to term.
func (l Lexer) find(value, term string) (word string, found bool) {
	isPlain := term[0] >= 'a' && term[0] <= 'z' // neither a form nor in a script without spaces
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
