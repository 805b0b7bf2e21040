package interpret

import (
	"iter"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// Phrase is a sequence of words that must be adjacent in one of an item's strings. Members exchange it as
// JSON, so its field names must not change.
type Phrase struct {
	Text string `json:"Text"`
	// Not excludes items that contain the phrase, instead of requiring it.
	Not bool `json:"Not,omitempty"`
	// Open means that the phrase is still being typed, so its last word is matched as a prefix.
	Open bool `json:"Open,omitempty"`
}

// Constraint is a Phrase that has been looked up in the index. Callers must not modify its sets.
type Constraint struct {
	Not bool
	// Possible holds the items that contain all of the phrase's words. If NeedsItems is true, their text must
	// be checked for the phrase.
	Possible text.Set
	// Certain holds the items that the phrase identifies, and items that contain it as one word, including
	// hyphenated ones like "Spider-Man".
	Certain text.Set
	// Spared lists the items that are exempt because their title is the whole input.
	Spared []uint32

	tokens []Token
	last   Token  // the last word of an open phrase; it is not among tokens
	begun  string // that word, folded
}

// NeedsItems reports whether the index alone cannot decide c.
func (c *Constraint) NeedsItems() bool { return len(c.tokens) > 1 || c.begun != "" }

// Sequences iterates over the ranges of q.Words that the user would like to see side by side: each required phrase, and
// the whole query. A range has at least two words, and none is repeated.
func (q *Query) Sequences() iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		isWord := func(w Word, t Token) bool { return w.Stem == t.Term }
		next := 0
		for _, c := range q.Phrases {
			length := len(c.tokens)
			if c.Not || length < 2 || length == len(q.Words) {
				continue
			}

			for from := next; from+length <= len(q.Words); from++ {
				if !slices.EqualFunc(q.Words[from:from+length], c.tokens, isWord) {
					continue
				}
				next = from + length
				if !yield(from, next) {
					return
				}
				break
			}
		}

		if len(q.Words) > 1 {
			yield(0, len(q.Words))
		}
	}
}

// constraints returns a Constraint for each phrase that restricts the results, and the set of quoted words.
// It returns a *TooManyWordsError if the phrases are too long.
func (d *dictionary) constraints(phrases []Phrase) (all []Constraint, quoted map[string]bool, err error) {
	if len(phrases) == 0 {
		return nil, nil, nil
	}

	quoted = map[string]bool{}
	tokens, words := make([][]Token, len(phrases)), 0
	for i, p := range phrases {
		tokens[i] = d.Append(nil, d.decoded(p.Text))
		words += len(tokens[i])
		for _, t := range tokens[i] {
			quoted[t.Word] = quoted[t.Word] || !p.Not
		}
	}
	if words > MaxWords {
		return nil, nil, &TooManyWordsError{words}
	}

	for i, p := range phrases {
		p.Open = p.Open && !d.endsLastWord(p.Text)
		c := Constraint{Not: p.Not, Spared: d.titles.literal, tokens: tokens[i]}
		if n := len(c.tokens) - 1; p.Open && n >= 0 {
			c.last, c.begun = c.tokens[n], d.analyzer.Fold(c.tokens[n].Word)
			c.tokens = c.tokens[:n]
		}
		if len(c.tokens) == 0 {
			continue
		}

		c.Possible, err = d.havingAll(c.tokens)
		if err == nil {
			c.Certain, err = d.havingOtherwise(p, c.tokens)
		}
		if err != nil {
			return nil, nil, err
		}
		all = append(all, c)
	}
	return all, quoted, nil
}

// havingOtherwise returns Constraint.Certain for a phrase with its tokens.
func (d *dictionary) havingOtherwise(p Phrase, tokens []Token) (text.Set, error) {
	items := d.index.NewSet()
	if typed := strings.TrimSpace(p.Text); isCode(typed) {
		identified, err := d.identified(typed)
		if err == nil {
			err = d.addPostings(items, nil, identified)
		}
		if err != nil {
			return nil, err
		}
	}

	if word := d.asOneWord(p.Text, tokens); word != "" && !p.Open {
		return items, d.addOneWord(items, word)
	}
	return items, nil
}

// addOneWord adds to items every item that contains the folded word, whether joined or split.
func (d *dictionary) addOneWord(items text.Set, word string) error {
	if err := d.addItems(items, d.stems(word)...); err != nil {
		return err
	}
	for _, way := range d.spacings("", word, "") {
		spaced, err := d.havingSpaced(way)
		if err != nil {
			return err
		}
		items.AddAll(spaced)
	}

	joined := text.AppendWordTerm(nil, text.JoinedPrefix(word))
	return d.index.Postings.Terms(joined, func(form []byte, head func() (text.Head, error)) (bool, error) {
		h, err := head()
		if err != nil {
			return false, err
		}
		return true, d.addPostings(items, form, h)
	})
}

func (d *dictionary) addPostings(items text.Set, term []byte, h text.Head) error {
	l, err := d.index.Postings.List(term, h)
	l.AddTo(items)
	return err
}

// asOneWord joins a phrase's words the way the index joins "Spider-Man". It returns "" if the index would not
// join them.
func (l Lexer) asOneWord(written string, tokens []Token) (joined string) {
	if !l.knowsForms() || len(tokens) > text.MaxJoined || len(strings.Fields(written)) > 1 {
		return ""
	}

	for i, t := range tokens {
		plain := l.analyzer.Fold(t.Word)
		if plain == "" || text.Unspaced(t.Word) {
			return ""
		}
		betweenDigits := i > 0 && text.HasDigit(joined[len(joined)-1:]) && text.HasDigit(plain[:1])
		if betweenDigits && !strings.Contains(written, tokens[i-1].Word+"-"+t.Word) {
			return "" // 2.5 is not 25.
		}
		joined += plain
	}
	return joined
}

// PhraseFinder searches the text of items for phrases.
type PhraseFinder struct {
	lexer       Lexer
	constraints []Constraint
	initials    initials
	tokens      []Token // scratch
}

// NewPhraseFinder returns a PhraseFinder for the given constraints.
func NewPhraseFinder(l Lexer, constraints []Constraint) *PhraseFinder {
	f := &PhraseFinder{lexer: l, constraints: constraints}
	for _, c := range constraints {
		for _, t := range append(slices.Clip(c.tokens), c.last) {
			for _, term := range []string{t.Term, t.Variant, c.begun} {
				if term != "" {
					f.initials[term[0]] = true
				}
			}
		}
	}
	return f
}

// Find calls found, possibly more than once, with the index of each constraint whose phrase occurs in attrs.
func (f *PhraseFinder) Find(attrs []byte, found func(constraint int)) {
	for value := range f.lexer.schema.Texts(attrs) {
		f.tokens = f.lexer.appendPossible(f.tokens[:0], value, &f.initials)
		for i := range f.constraints {
			if f.constraints[i].isIn(f.tokens, f.lexer.analyzer) {
				found(i)
			}
		}
	}
}

// isIn reports whether the tokens of a text contain the phrase.
func (c *Constraint) isIn(tokens []Token, a *text.Analyzer) bool {
	n := len(c.tokens)
	for ; len(tokens) >= n; tokens = tokens[1:] {
		if !slices.EqualFunc(tokens[:n], c.tokens, Token.matches) {
			continue
		}
		if c.begun == "" {
			return true
		}
		if len(tokens) > n && (tokens[n].matches(c.last) || strings.HasPrefix(a.Fold(tokens[n].Word), c.begun)) {
			return true
		}
	}
	return false
}
