package interpret

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
)

const (
	// requestScan limits the dictionary terms that a search compares with its unknown words, divided equally
	// among the words. It limits terms rather than time, so every member stops at the same term.
	requestScan = 400_000
	// firstLetterWords is the minimum word length for correcting the first letter. Shorter words have too
	// many rhymes.
	firstLetterWords = 5
	// begunWords is the minimum length at which the last word may be treated as a prefix with a typo.
	begunWords = 5
	// alphabetSpan is the maximum code point distance between letters that are assumed to be in the same
	// alphabet.
	alphabetSpan = 40
)

// corrector finds typo corrections for one word.
type corrector struct {
	*dictionary
	found []Term
	left  int // how many more terms may be compared

	rival      bool     // Term.Rival for the terms added next
	unfinished bool     // the word may be a prefix
	beginnings []string // term prefixes within one edit of the word
	guesses    []string // candidate prefixes with a different first letter
}

func (e *expander) newCorrector(plain string, last bool) *corrector {
	long := utf8.RuneCountInString(plain) >= begunWords
	return &corrector{dictionary: e.dictionary, left: requestScan / len(e.words), rival: long, unfinished: last && long}
}

// similar returns corrections for the folded word plain, whose term is not in the index. It tries each kind
// of typo in order of decreasing weight and stops at the first that explains the word, so the common single
// typo is also the cheapest.
func (e *expander) similar(plain, term string, typos int, last bool) ([]Term, error) {
	if e.noTypos || typos == 0 {
		return nil, nil
	}

	c := e.newCorrector(plain, last)
	err := c.asWritten(plain, 1, oneTypoWeight)
	mayRival := c.rival
	c.rival = false
	if c.goesOn(err) {
		err = c.firstLetter([]rune(plain))
	}
	if c.goesOn(err) && term != plain { // The items may have the word only with another ending.
		err = c.walk(term, false, 1, stemTypoWeight)
	}

	known := len(c.found)
	if err == nil {
		err = c.complete(c.beginnings, mayRival)
	}
	if err == nil && len(c.found) == known { // Do not test c.beginnings instead: they may come from terms that the scope hides.
		err = c.complete(c.guesses, false)
	}

	if c.goesOn(err) && typos > 1 {
		err = c.asWritten(plain, typos, twoTyposWeight)
		if err == nil && term != plain {
			err = c.walk(term, false, typos, twoTyposWeight)
		}
	}
	return c.found, err
}

// likelier returns corrections for the folded word plain if its exact matches are so rare that they may be
// typos themselves. Comparing frequencies is left to choose, because a shard has only its own counts.
func (e *expander) likelier(plain string, exact []Term, last bool) ([]Term, error) {
	isDoubtful := itemsOf(exact) <= doubtfulItems || last && mayBeMistyped(exact)
	if e.noTypos || text.HasDigit(plain) || utf8.RuneCountInString(plain) < begunWords || !isDoubtful {
		return nil, nil
	}

	c := e.newCorrector(plain, last)
	err := c.asWritten(plain, 1, oneTypoWeight)
	if err == nil {
		err = c.complete(c.beginnings, true)
	}
	return slices.DeleteFunc(c.found, func(t Term) bool { return hasTerm(exact, t.Term) }), err
}

// complete adds the most frequent completions of the corrected prefixes in beginnings.
func (c *corrector) complete(beginnings []string, rival bool) error {
	for _, beginning := range beginnings {
		begun, err := c.withBegun(nil, beginning, completions)
		if err != nil {
			return err
		}
		forms, err := c.forms(beginning, true, completions)
		if err != nil {
			return err
		}

		begun = append(begun, forms...)
		slices.SortFunc(begun, Term.compare)
		added := 0
		for _, t := range begun {
			if form, _ := text.ParseForm([]byte(t.Term)); added < begunCorrections && !form.Joined && !hasTerm(c.found, t.Term) {
				t.Typos, t.Weight, t.Rival = 1, begunTypoWeight, rival
				c.found = append(c.found, t)
				added++
			}
		}
	}
	return nil
}

// note records a term prefix within one edit of the word, unless a shorter prefix already covers it.
func (c *corrector) note(beginning string) {
	if !slices.ContainsFunc(c.beginnings, func(other string) bool { return strings.HasPrefix(beginning, other) }) {
		c.beginnings = append(c.beginnings, beginning)
	}
}

// goesOn reports whether less likely errors are still worth trying.
func (c *corrector) goesOn(err error) bool {
	return err == nil && !slices.ContainsFunc(c.found, func(t Term) bool { return t.Weight != dividedWeight })
}

// asWritten compares word with the unstemmed words of items, each of which is indexed as either a term or a
// form.
func (c *corrector) asWritten(word string, typos int, weight uint64) error {
	if err := c.walk(word, false, typos, weight); err != nil {
		return err
	}
	return c.walk(word, true, typos, weight)
}

// walk adds the terms (or surface forms, if forms is set) that share word's first letter and are within typos
// edits of it. It intersects the dictionary with a Levenshtein automaton, skipping prefixes that cannot
// match.
func (c *corrector) walk(word string, forms bool, typos int, weight uint64) error {
	_, initial := utf8.DecodeRuneInString(word)
	prefix := word[:initial]
	if forms {
		prefix = text.FormPrefix(prefix)
	}
	key := text.AppendWordTerm(nil, prefix)

	speller := text.NewSpeller(word, typos)
	var letters []rune
	return c.index.Postings.Walk(key, func(indexed []byte, _ func() (text.Head, error)) (skip int, more bool, _ error) {
		if c.left == 0 {
			c.truncate(api.TruncatedCorrections)
			return 0, false, nil
		}
		c.left--

		written, _ := text.Word(indexed)
		if form, isForm := text.ParseForm(written); isForm {
			written = form.Text
		}
		var shared int
		letters, shared = text.Letters(letters, written)
		_, similar, dead := speller.Next(letters, shared)
		if c.unfinished && weight == oneTypoWeight && speller.Begun() > 0 {
			c.note(string(letters[:speller.Begun()]))
		}

		if dead > 0 {
			skip = len(key) - initial
			for _, r := range letters[:dead] {
				skip += utf8.RuneLen(r)
			}
		}
		if !similar {
			return skip, true, nil
		}
		return 0, true, c.addIndexed(indexed, typos, weight)
	})
}

// addIndexed adds the correction for a term of the index that is similar to the word.
func (c *corrector) addIndexed(indexed []byte, typos int, weight uint64) error {
	if hidden, err := c.hides(indexed); hidden || err != nil {
		return err
	}

	term, _ := text.Word(indexed)
	switch form, isForm := text.ParseForm(term); {
	case !isForm:
		return c.add(string(term), typos, weight)
	case !form.Joined: // The correction finds what the right word finds.
		return c.addWord(string(form.Text), typos, weight)
	case typos == 1:
		return c.add(string(term), typos, dividedWeight)
	}
	return nil
}

// firstLetter adds the words that differ from word by one error at its beginning. They are spread over the whole dictionary, so
// it looks up each of them.
func (c *corrector) firstLetter(word []rune) error {
	if len(word) < firstLetterWords {
		return nil
	}

	whole, rest := string(word), string(word[1:])
	guesses := []string{rest, string(word[1]) + string(word[0]) + string(word[2:])}
	first, last := 'a', 'z'
	if word[1] >= utf8.RuneSelf {
		first, last = word[1]-alphabetSpan, word[1]+alphabetSpan
	}
	for letter := first; letter <= last; letter++ {
		guesses = append(guesses, string(letter)+whole, string(letter)+rest)
	}

	for _, guess := range guesses {
		if err := c.addWord(guess, 1, firstLetterWeight); err != nil {
			return err
		}
	}
	if c.unfinished && len(c.found) == 0 {
		c.guesses = guesses
	}
	return nil
}

// addWord adds the terms of a word.
func (c *corrector) addWord(word string, typos int, weight uint64) error {
	for _, a := range c.analyzers {
		for _, term := range a.Terms(word) {
			if err := c.add(term, typos, weight); err != nil {
				return err
			}
		}
	}
	return nil
}

// add adds term if any item contains it.
func (c *corrector) add(term string, typos int, weight uint64) error {
	h, err := c.indexed(term)
	if err == nil && h.Items > 0 && !hasTerm(c.found, term) {
		c.found = append(c.found, Term{Term: term, Typos: typos, Weight: weight, Items: h.Items, Rival: c.rival, head: h})
	}
	return err
}
