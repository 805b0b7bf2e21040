package interpret

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// maxDividedBytes is the maximum length of a word that may be split in two.
const maxDividedBytes = 32

// expander performs query expansion: it finds the terms that match each word of a query.
type expander struct {
	*dictionary
	text     string
	words    []typedWord
	noTypos  bool
	synonyms map[int][]string // by word position
	finished bool             // A space ends the last word.
	numbers  []groupedNumber

	begun [text.MaxJoined]begunTerms // by how many words precede the last one
}

// newExpander splits in into words and returns an expander for them.
func newExpander(index *corpus.Index, in Input, noTypos bool) (*expander, error) {
	e := &expander{dictionary: newDictionary(index), noTypos: noTypos}
	var cut bool
	e.words, e.text, cut = split(e.Lexer, in)
	if cut {
		e.truncate(api.TruncatedWords)
	}
	if len(e.words) == 0 {
		return e, nil
	}

	e.finished = e.endsLastWord(cmp.Or(in.Whole, in.Text))
	e.numbers = e.groupedNumbers()
	if last := &e.words[len(e.words)-1]; !e.finished {
		last.spacings = append(last.spacings, unfinished(last.spacings)...)
	}
	for _, w := range e.words {
		e.spaced = append(e.spaced, w.spacings...)
	}
	return e, e.findTitles(cmp.Or(in.Whole, in.Text))
}

// termsOf returns the terms to search for word i. A shard uses chosen, which was selected across all shards.
func (e *expander) termsOf(i int, chosen [][]Term) (terms []Term, err error) {
	if e.index.Shards == nil {
		all, err := e.candidates(i, completions)
		terms, truncated := choose(all)
		e.truncate(truncated...)
		return terms, err
	}

	terms = slices.Clone(chosen[i])
	for at := range terms {
		terms[at].head, err = e.head(terms[at].Term)
		if err != nil {
			return nil, err
		}
	}
	return terms, nil
}

// candidates returns this store's terms that match word i. longer limits the number of completions.
func (e *expander) candidates(i, longer int) ([]Term, error) {
	spellings := e.spellings
	if !e.knowsForms() {
		spellings = e.spellingsInVersion1
	}

	all, err := spellings(i, longer)
	if err != nil {
		return nil, err
	}
	for at := range all {
		all[at].Guess = all[at].Rival && e.isLast(i)
	}

	all, err = e.withNumber(i, longer, all)
	if err != nil {
		return nil, err
	}
	all, err = e.withSynonyms(i, all)
	if err != nil {
		return nil, err
	}
	all, err = e.withSpellings(i, all)
	if err != nil {
		return nil, err
	}
	all, err = e.withTitles(all)
	if err != nil {
		return nil, err
	}
	all, err = e.withIdentifiers(i, all)
	if err != nil {
		return nil, err
	}
	return e.withAnticipated(i, all)
}

// isLast reports whether word i is the last one, and may still be being typed.
func (e *expander) isLast(i int) bool { return i == len(e.words)-1 && !e.finished }

// withTerm appends term to all if any item contains it.
func (e *expander) withTerm(all []Term, term string, weight uint64) ([]Term, error) {
	h, err := e.head(term)
	if err != nil || h.Items == 0 {
		return all, err
	}
	return append(all, found(term, h, weight)), nil
}

// spellingsInVersion1 returns the term for word i, plus its completions if it is the last word. If there are
// none, it returns typo corrections.
func (e *expander) spellingsInVersion1(i, longer int) ([]Term, error) {
	w, plain := e.words[i], text.Fold(e.words[i].word)
	all, err := e.withTerm(nil, w.term, text.Full)
	if err == nil && e.isLast(i) {
		all, err = e.withBegun(all, plain, longer)
	}
	if err != nil || len(all) > 0 {
		return all, err
	}
	return e.similar(w.term, w.term, text.Typos(utf8.RuneCountInString(plain)), false)
}

// spellings returns the indexed spellings of word i, plus corrections if they are rare or absent.
func (e *expander) spellings(i, longer int) ([]Term, error) {
	w, plain := e.words[i], e.analyzer.Fold(e.words[i].word)
	all, err := e.asTyped(i, plain, longer)
	if err != nil || text.Unspaced(w.word) || w.small {
		return all, err
	}
	if len(all) > 0 {
		corrected, err := e.likelier(plain, all, e.isLast(i))
		return append(all, corrected...), err
	}
	if text.HasDigit(plain) { // 2025 is not a misspelt 2024.
		return nil, nil
	}

	all, err = e.divided(plain)
	if err != nil {
		return nil, err
	}
	corrected, err := e.similar(plain, w.term, text.Typos(utf8.RuneCountInString(plain)), e.isLast(i))
	if err != nil {
		return nil, err
	}
	return e.withCorrectedSynonyms(plain, append(all, corrected...))
}

// asTyped returns the terms that match word i without typo correction. plain is the folded word.
func (e *expander) asTyped(i int, plain string, longer int) (all []Term, err error) {
	for term, weight := range e.equivalents(i) {
		h, err := e.indexed(term)
		if err != nil {
			return nil, err
		}
		if h.Items > 0 {
			all = append(all, found(term, h, weight))
		}
	}
	if e.words[i].possessive { // "men's" is not a prefix of "mentor".
		plain += "s"
	}
	if e.isLast(i) {
		all, err = e.withBegun(all, plain, longer)
	}
	if err != nil || text.Unspaced(e.words[i].word) {
		return all, err
	}

	forms, err := e.forms(plain, e.isLast(i), longer)
	if err != nil {
		return nil, err
	}
	all = append(all, forms...)
	for _, spaced := range e.words[i].spacings {
		all, err = e.withTerm(all, spaced.term, spaced.weight())
		if err != nil {
			return nil, err
		}
	}
	return e.withCounterparts(e.words[i], all)
}

// equivalents returns the terms that stand for word i, with their weights.
func (e *expander) equivalents(i int) map[string]uint64 {
	word, weights := e.words[i].word, map[string]uint64{}
	for first := max(i-text.MaxJoined+1, 0); first <= i; first++ {
		for end := max(i+1, first+2); end <= min(first+text.MaxJoined, len(e.words)); end++ {
			joined, ok := e.joined(e.words[first:end])
			if !ok {
				continue
			}
			for _, a := range e.analyzers {
				// The stem of "chair" and "red" joined is "chair", which says nothing of red.
				if term := a.Term(joined); term != a.Term(e.words[first].word) {
					weights[term] = joinedWeight
				}
				if e.words[end-1].possessive && text.HasDigit(joined) { // No stemmer cuts the "s" off "B52s".
					weights[a.Term(joined+"s")] = joinedWeight
				}
			}
		}
	}
	if e.words[i].possessive {
		for _, term := range e.stems(word + "s") {
			weights[term] = joinedWeight
		}
	}

	if e.index.Columns.Index().Left > 0 { // Some items may still be indexed with analyzer version 1.
		for whole, term := range text.NewAnalyzer(e.schema.Searched().Language).Terms(e.text) {
			if whole == word || text.Unspaced(word) && strings.Contains(whole, word) || whole == strings.TrimRight(word, "#+") {
				weights[term] = text.Full
			}
		}
	}
	for _, term := range e.stems(word) {
		weights[term] = text.Full
	}
	return weights
}

// joined concatenates adjacent query words and reports whether an item might write them as one. Any two words
// qualify. More do only if they are hyphenated or look like a part number or an abbreviation.
func (e *expander) joined(words []typedWord) (joined string, ok bool) {
	parts := make([]string, len(words))
	hasDigit, onlyInitials, endsInDigit := false, true, false
	for i, w := range words {
		plain := e.analyzer.Fold(w.word)
		parts[i] = w.word
		if text.Unspaced(w.word) {
			return "", false
		}
		if endsInDigit && text.HasDigit(plain[:1]) { // "20 25" and "2.5" are two numbers.
			hyphenated := strings.Contains(e.text, parts[i-1]+"-"+w.word)
			thousands := len(plain) == 3 && strings.Contains(e.text, parts[i-1]+","+w.word)
			if !hyphenated && !thousands {
				return "", false
			}
		}

		hasDigit = hasDigit || text.HasDigit(plain)
		onlyInitials = onlyInitials && len(plain) == 1
		endsInDigit = text.HasDigit(plain[len(plain)-1:])
	}
	return strings.Join(parts, ""), len(parts) == 2 || hasDigit || onlyInitials || strings.Contains(e.text, strings.Join(parts, "-"))
}

// divided returns a correction for each way to split plain, a folded word without digits, into two words that
// occur in the same item. Adjacent words are indexed in joined form only in names, so this is how "starwars"
// matches a description.
func (e *expander) divided(plain string) (all []Term, err error) {
	if len(plain) > maxDividedBytes {
		return nil, nil
	}

	for at := range plain {
		for _, a := range e.analyzers {
			term, known, err := e.halves(a, plain[:at], plain[at:])
			if err != nil {
				return nil, err
			}
			if !known || hasTerm(all, term) {
				continue
			}

			h, err := e.head(term)
			if err != nil {
				return nil, err
			}
			if h.Items > 0 {
				all = append(all, Term{Term: term, Typos: 1, Weight: dividedWeight, Items: h.Items, head: h})
			}
		}
	}
	return all, nil
}

// halves returns the compound term for left and right, if both are in the index.
func (e *expander) halves(a *text.Analyzer, left, right string) (term string, known bool, _ error) {
	const leastLetters = 2
	if min(utf8.RuneCountInString(left), utf8.RuneCountInString(right)) < leastLetters {
		return "", false, nil
	}

	terms := []string{left, right}
	for i, half := range terms {
		terms[i] = a.Term(half)
		h, err := e.indexed(terms[i])
		if err != nil || h.Items == 0 {
			return "", false, err
		}
	}
	return strings.Join(terms, termSeparator), true, nil
}
