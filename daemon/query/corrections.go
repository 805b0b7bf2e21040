package query

import (
	"fmt"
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

	// A word that at most doubtfulItems have may be mistyped in these too. A correction counts if likelierFactor times as many have it.
	doubtfulItems  = 3
	likelierFactor = 20
)

// spelling is the search for the corrections of one word.
type spelling struct {
	*search
	found []DictionaryTerm
	scan  int // how many more terms may be compared

	rival      bool     // see DictionaryTerm.Rival: of the terms that are added next
	unfinished bool     // the word may be the beginning of another
	beginnings []string // of terms, which differ from the word by one error
	guesses    []string // beginnings with another first letter, which terms may have
}

// similar returns the corrections of a folded word with its term, which no item has. It tries the kinds of errors by falling
// weight, and stops at the first one that explains the word, so the common single error is also the cheapest.
func (s *search) similar(plain, term string, typos int, last bool) ([]DictionaryTerm, error) {
	if s.r.NoTypos || typos == 0 {
		return nil, nil
	}
	x := s.newSpelling(plain, last)
	err := x.asWritten(plain, 1, oneTypoWeight)
	mayRival := x.rival
	x.rival = false
	if x.goesOn(err) {
		err = x.firstLetter([]rune(plain))
	}
	if x.goesOn(err) && term != plain { // the items may have the word only with another ending
		err = x.walk(term, false, 1, stemTypoWeight)
	}
	known := len(x.found)
	if err == nil {
		err = x.complete(x.beginnings, mayRival)
	}
	if err == nil && len(x.found) == known { // The beginnings cannot decide this: they may be those of terms that a scope hides.
		err = x.complete(x.guesses, false)
	}
	if x.goesOn(err) && typos > 1 {
		err = x.asWritten(plain, typos, twoTyposWeight)
		if err == nil && term != plain {
			err = x.walk(term, false, typos, twoTyposWeight)
		}
	}
	return x.found, err
}

func (s *search) newSpelling(plain string, last bool) *spelling {
	long := utf8.RuneCountInString(plain) >= begunWords
	return &spelling{search: s, scan: requestScan / len(s.words), rival: long, unfinished: last && long}
}

// likelier returns the corrections of a folded word that the terms in exact match, if so few items have those that it may be
// mistyped there too. chosen compares their frequencies, because a shard knows only its own.
func (s *search) likelier(plain string, exact []DictionaryTerm, last bool) ([]DictionaryTerm, error) {
	if s.r.NoTypos || text.HasDigit(plain) || utf8.RuneCountInString(plain) < begunWords || postingsOf(exact) > doubtfulItems {
		return nil, nil
	}
	x := s.newSpelling(plain, last)
	err := x.asWritten(plain, 1, oneTypoWeight)
	if err == nil {
		err = x.complete(x.beginnings, true)
	}
	return slices.DeleteFunc(x.found, func(t DictionaryTerm) bool { return hasTerm(exact, t.Term) }), err
}

func hasTerm(terms []DictionaryTerm, term string) bool {
	return slices.ContainsFunc(terms, func(t DictionaryTerm) bool { return t.Term == term })
}

// complete adds the most frequent words that have one of the corrected beginnings.
func (x *spelling) complete(beginnings []string, rival bool) error {
	for _, beginning := range beginnings {
		begun, err := x.withBegun(nil, beginning, completions)
		if err != nil {
			return err
		}
		forms, err := x.forms(beginning, true, completions)
		if err != nil {
			return err
		}

		begun = append(begun, forms...)
		slices.SortFunc(begun, DictionaryTerm.compare)
		added := 0
		for _, t := range begun {
			if form, _ := text.ParseForm([]byte(t.Term)); added < begunSimilars && !form.Joined && !hasTerm(x.found, t.Term) {
				t.Typos, t.Weight, t.Rival = 1, begunTypoWeight, rival
				x.found = append(x.found, t)
				added++
			}
		}
	}
	return nil
}

// note keeps a beginning of a term that differs from the word by one error. A longer one adds nothing to a shorter one.
func (x *spelling) note(beginning string) {
	if !slices.ContainsFunc(x.beginnings, func(other string) bool { return strings.HasPrefix(beginning, other) }) {
		x.beginnings = append(x.beginnings, beginning)
	}
}

// goesOn reports whether less likely errors are still worth trying.
func (x *spelling) goesOn(err error) bool {
	return err == nil && !slices.ContainsFunc(x.found, func(t DictionaryTerm) bool { return t.Weight != dividedWeight })
}

// asWritten compares word with the words of items as they are written. The index has each of them as a term or as a form.
func (x *spelling) asWritten(word string, typos int, weight uint64) error {
	if err := x.walk(word, false, typos, weight); err != nil {
		return err
	}
	return x.walk(word, true, typos, weight)
}

// walk adds the terms, or the forms, that have the first letter of word and differ from it by at most so many typos. It
// skips those whose beginning is too far from the word.
func (x *spelling) walk(word string, forms bool, typos int, weight uint64) error {
	_, n := utf8.DecodeRuneInString(word)
	prefix := word[:n]
	if forms {
		prefix = text.FormPrefix(prefix)
	}
	key := text.AppendWordTerm(nil, prefix)
	speller := text.NewSpeller(word, typos)
	var letters []rune
	return x.postings.Walk(key, func(indexed []byte, _ func() (text.Head, error)) (skip int, more bool, err error) {
		if x.scan == 0 {
			x.truncate(api.TruncatedCorrections)
			return 0, false, nil
		}
		x.scan--
		term, _ := text.Word(indexed)
		form, isForm := text.ParseForm(term)
		if !isForm {
			form.Text = term
		}
		var shared int
		letters, shared = text.Letters(letters, form.Text)
		_, ok, dead := speller.Next(letters, shared)
		if begun := speller.Begun(); begun > 0 && x.unfinished && weight == oneTypoWeight {
			x.note(string(letters[:begun]))
		}
		hidden := false
		if ok {
			hidden, err = x.hides(indexed)
		}
		switch {
		case dead > 0:
			skip = len(key) - n
			for _, r := range letters[:dead] {
				skip += utf8.RuneLen(r)
			}
		case !ok || hidden || err != nil:
		case !isForm:
			err = x.add(string(term), typos, weight)
		case !form.Joined: // the correction finds what the right word finds
			err = x.add(x.analyzer.Term(string(form.Text)), typos, weight)
		case typos == 1:
			err = x.add(string(term), typos, dividedWeight)
		}
		return skip, true, err
	})
}

// firstLetter adds the words that differ from word by one error at its beginning. They are spread over the whole dictionary, so
// it looks up each of them.
func (x *spelling) firstLetter(word []rune) error {
	if len(word) < firstLetterWords {
		return nil
	}
	whole, rest := string(word), string(word[1:])
	guesses := []string{rest, string(word[1]) + string(word[0]) + string(word[2:])}
	first, last := 'a', 'z'
	if word[1] >= utf8.RuneSelf { // the letters of an alphabet are neighbours in Unicode
		first, last = word[1]-40, word[1]+40
	}
	for letter := first; letter <= last; letter++ {
		guesses = append(guesses, string(letter)+whole, string(letter)+rest)
	}
	for _, guess := range guesses {
		for _, term := range x.analyzer.Terms(guess) {
			if err := x.add(term, 1, firstLetterWeight); err != nil {
				return err
			}
		}
	}
	if x.unfinished && len(x.found) == 0 {
		x.guesses = guesses
	}
	return nil
}

// add adds a term if items have it.
func (x *spelling) add(term string, typos int, weight uint64) error {
	h, err := x.postings.Head(text.AppendWordTerm(nil, term))
	if err != nil {
		return fmt.Errorf("read term %q: %w", term, err)
	}
	if h.Items > 0 && !hasTerm(x.found, term) {
		x.found = append(x.found, DictionaryTerm{Term: term, Typos: typos, Weight: weight, Items: h.Items, Rival: x.rival, head: h})
	}
	return nil
}

// permitted returns the terms for a word without corrections, if the request has switched them off or has the word in quotes.
func (s *search) permitted(word string, terms []DictionaryTerm) []DictionaryTerm {
	if !s.r.NoTypos && !s.quoted[word] {
		return terms
	}
	return slices.DeleteFunc(terms, func(t DictionaryTerm) bool { return t.Typos > 0 })
}
