package interpret

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// requestScan bounds the terms of the dictionary that a search compares with its unknown words; each word has an equal share.
	// It counts terms and not time, so every member stops at the same term.
	requestScan = 400_000
	// firstLetterWords is the length from which the first letter of a word is corrected. Shorter words have too many rhymes.
	firstLetterWords = 5
	// begunWords is the length from which the last word may be an unfinished one with an error.
	begunWords = 5
	// alphabetSpan is how far the letters of one alphabet are from each other in Unicode.
	alphabetSpan = 40
)

// corrector is the search for the corrections of one word.
type corrector struct {
	*dictionary
	found []Term
	left  int // how many more terms may be compared

	rival      bool     // see Term.Rival: of the terms that are added next
	unfinished bool     // the word may be the beginning of another
	beginnings []string // of terms, which differ from the word by one error
	guesses    []string // beginnings with another first letter, which terms may have
}

func (e *expander) newCorrector(plain string, last bool) *corrector {
	long := utf8.RuneCountInString(plain) >= begunWords
	return &corrector{dictionary: e.dictionary, left: requestScan / len(e.words), rival: long, unfinished: last && long}
}

// similar returns the corrections of a folded word with its term, which no item has. It tries the kinds of errors by falling
// weight, and stops at the first one that explains the word, so the common single error is also the cheapest.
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
	if err == nil && len(c.found) == known { // The beginnings cannot decide this: they may be those of terms that a scope hides.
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

// likelier returns the corrections of a folded word that the terms in exact match, if so few items have those that it may be
// mistyped there too. choose compares their frequencies, because a shard knows only its own.
func (e *expander) likelier(plain string, exact []Term, last bool) ([]Term, error) {
	isDoubtful := itemsOf(exact) <= doubtfulItems || last && !e.unweighted && mayBeMistyped(exact)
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

// complete adds the most frequent words that have one of the corrected beginnings.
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

// note keeps a beginning of a term that differs from the word by one error. A longer one adds nothing to a shorter one.
func (c *corrector) note(beginning string) {
	if !slices.ContainsFunc(c.beginnings, func(other string) bool { return strings.HasPrefix(beginning, other) }) {
		c.beginnings = append(c.beginnings, beginning)
	}
}

// goesOn reports whether less likely errors are still worth trying.
func (c *corrector) goesOn(err error) bool {
	return err == nil && !slices.ContainsFunc(c.found, func(t Term) bool { return t.Weight != dividedWeight })
}

// asWritten compares word with the words of items as they are written. The index has each of them as a term or as a form.
func (c *corrector) asWritten(word string, typos int, weight uint64) error {
	if err := c.walk(word, false, typos, weight); err != nil {
		return err
	}
	return c.walk(word, true, typos, weight)
}

// walk adds the terms, or the forms, that have the first letter of word and differ from it by at most so many typos. It intersects the
// dictionary with a Levenshtein automaton, and so skips the terms whose beginning is too far from the word.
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

// add adds a term if items have it.
func (c *corrector) add(term string, typos int, weight uint64) error {
	h, err := c.indexed(term)
	if err == nil && h.Items > 0 && !hasTerm(c.found, term) {
		c.found = append(c.found, Term{Term: term, Typos: typos, Weight: weight, Items: h.Items, Rival: c.rival, head: h})
	}
	return err
}
