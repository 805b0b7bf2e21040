package interpret

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file boosts exact matches: the word as typed ranks above other words with the same stem, and an item
// whose title is the whole query ranks first. It requires analyzer version 3.

const (
	// maxSpelledWords is the maximum query length, in words, for which exact spellings are boosted. Longer
	// queries distinguish items well enough without the boost.
	maxSpelledWords = 4
	// maxInflectedWords is the corresponding limit for boosting singulars and plurals, which matter only when
	// the spelling boost is large.
	maxInflectedWords = 2
)

// plurals lists the common singular and plural suffix pairs of each language.
var plurals = map[string][][2]string{
	"danish":     {{"", "r"}, {"", "er"}, {"", "e"}},
	"dutch":      {{"", "s"}, {"", "en"}},
	"english":    {{"", "s"}, {"y", "ies"}, {"s", "ses"}, {"x", "xes"}, {"h", "hes"}},
	"finnish":    {{"", "t"}},
	"french":     {{"", "s"}, {"u", "ux"}, {"al", "aux"}},
	"german":     {{"", "e"}, {"", "n"}, {"", "en"}, {"", "er"}},
	"italian":    {{"o", "i"}, {"a", "e"}, {"e", "i"}},
	"norwegian":  {{"", "r"}, {"", "er"}},
	"portuguese": {{"", "s"}, {"", "es"}},
	"spanish":    {{"", "s"}, {"", "es"}},
	"swedish":    {{"a", "or"}, {"", "ar"}, {"", "er"}},
}

// spelledWeight returns the weight of an exact spelling. In a single-word query it is twice the weight of a
// stem match.
func (e *expander) spelledWeight() uint64 {
	words := e.countingWords()
	if e.schema.Analysis < text.Version3 || words > maxSpelledWords {
		return text.Full
	}
	return text.Full + text.Full/uint64(words)
}

// highestWeight is like spelledWeight, for a word that the stemmer shortens. In a single-word query nothing
// else demotes other words with the same stem, so an exact match in a long description must outweigh a stem
// match in a title.
func (e *expander) highestWeight() uint64 {
	weight := e.spelledWeight()
	if weight > text.Full && e.countingWords() == 1 {
		return 2 * weight
	}
	return weight
}

// withSpellings adds terms for word i exactly as typed, and for its singular or plural. A shopper who types
// "candle" wants candles, but one who types "university" does not want the universe.
func (e *expander) withSpellings(i int, all []Term) (_ []Term, err error) {
	w, weight := e.words[i], e.spelledWeight()
	if w.small || weight == text.Full {
		return all, nil
	}

	spelling := e.analyzer.Spelling(w.word)
	if spelling == "" { // The word has no other spellings, and must weigh as much as its neighbours.
		if at := slices.IndexFunc(all, func(t Term) bool { return t.Term == w.term }); at >= 0 {
			all[at].Weight = weight
		}
		return all, nil
	}
	if !slices.ContainsFunc(all, func(t Term) bool { return t.Weight == text.Full }) { // No item has even its stem.
		return all, nil
	}

	if isForm(spelling) {
		weight = e.highestWeight()
	}
	all, err = e.withSpelling(all, spelling, weight)
	if err != nil || e.countingWords() > maxInflectedWords {
		return all, err
	}
	for _, other := range otherNumbers(strings.ToLower(w.word), e.schema.Searched().Language) {
		if e.analyzer.Term(other) != w.term {
			continue
		}
		all, err = e.withSpelling(all, e.analyzer.Spelling(other), weight-(weight-text.Full)/5)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// withSpelling adds the term spelling if any item contains it, replacing a completion with the same term.
func (e *expander) withSpelling(all []Term, spelling string, weight uint64) ([]Term, error) {
	h, err := e.indexed(spelling)
	if err != nil || h.Items == 0 {
		return all, err
	}

	t := found(spelling, h, weight)
	t.Spelled = true
	return append(slices.DeleteFunc(all, func(t Term) bool { return t.Term == spelling }), t), nil
}

// otherNumbers returns the candidate plurals or singulars of a lower-case word.
func otherNumbers(word, language string) (all []string) {
	for _, endings := range plurals[language] {
		singular, plural := endings[0], endings[1]
		if root, isPlural := strings.CutSuffix(word, plural); isPlural {
			if len(root) > 1 {
				all = append(all, root+singular)
			}
		} else if root, isSingular := strings.CutSuffix(word, singular); isSingular {
			all = append(all, root+plural)
		}
	}
	return all
}

// To the rest of the search, a title that is the whole input is one more term of each word, as an identifier is.
const (
	// sameTitle is the Term.Term for items whose title matches the input including accents and punctuation,
	// and similarTitle is for other title matches. No analyzer term starts with these prefixes.
	sameTitle, similarTitle = "^=", "^~"
	// titleStep is the weight difference between the tiers of title matches.
	titleStep = 100
)

// titles holds the items whose title matches the whole input.
type titles struct {
	same, similar []text.Posting
	// literal lists the matching items whose titles show that the input's hyphens and quotes are literal
	// text, not query syntax.
	literal []uint32
}

// findTitles looks the whole input up as a title.
func (d *dictionary) findTitles(input string) error {
	if d.schema.Analysis < text.Version3 {
		return nil
	}
	title := text.TitleOf(d.schema.Seen(input, text.Reading{Title: true}).Text)
	if title.Key == "" {
		return nil
	}

	having, err := d.index.Postings.ListOf(text.AppendTitleTerm(nil, title.Key))
	having.Each(nil, func(number uint32, writing text.Weight) {
		posting := text.Posting{Number: number, Weight: identifierPosting}
		if writing == title.Writing {
			d.titles.same = append(d.titles.same, posting)
		} else {
			d.titles.similar = append(d.titles.similar, posting)
		}

		// "shirt -xl" excludes the item "Shirt XL", and finds "Shirt -XL".
		if text.Hyphenates(writing) == text.Hyphenates(title.Writing) {
			d.titles.literal = append(d.titles.literal, number)
		}
	})
	return err
}

// titled returns the head of sameTitle or similarTitle.
func (d *dictionary) titled(term string) text.Head {
	if h, ok := d.derived[term]; ok {
		return h
	}
	if term == sameTitle {
		return d.derive(term, d.titles.same)
	}
	return d.derive(term, d.titles.similar)
}

// withTitles adds the terms of the items whose title is the input. They precede all others, however popular those are.
func (e *expander) withTitles(all []Term) (_ []Term, err error) {
	if len(e.titles.same)+len(e.titles.similar) == 0 {
		return all, nil
	}

	highest := e.highestWeight() * uint64(text.Full+e.schema.Searched().Popularity) / text.Full
	similar := min(highest, uint64(maxWeights/len(e.words)-2*titleStep)) + titleStep
	all, err = e.withTerm(all, sameTitle, similar+titleStep)
	if err != nil {
		return nil, err
	}
	return e.withTerm(all, similarTitle, similar)
}
