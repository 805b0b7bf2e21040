package interpret

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/text"
)

// This file prefers the items that have exactly what was typed: a word before other words with its stem, and the whole text as their
// title. It needs version 3 of the analysis.

const (
	// maxSpelledWords is the most words that a text may have for their spellings to count. More words tell the items apart without that.
	maxSpelledWords = 4
	// maxInflectedWords is the same for their singulars and plurals, which matter only while a spelling counts much.
	maxInflectedWords = 2
)

// plurals has for each language the usual endings of a singular and its plural.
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

// spelledWeight returns the weight of a word that an item writes as it was typed: twice that of its stem if it is the only word.
func (e *expander) spelledWeight() uint64 {
	words := e.countingWords()
	if e.schema.Analysis < text.Version3 || words > maxSpelledWords {
		return text.Full
	}
	return text.Full + text.Full/uint64(words)
}

// highestWeight is spelledWeight for a word from which the stemmer cuts an ending. If that is the only word, nothing else keeps the other
// words with its stem away, so a mention in a long description must outweigh those in a title.
func (e *expander) highestWeight() uint64 {
	weight := e.spelledWeight()
	if weight > text.Full && e.countingWords() == 1 {
		return 2 * weight
	}
	return weight
}

// withSpellings adds the terms of the items that write word i as it was typed, or in its other number. A shopper who types "candle" wants
// candles, and one who types "university" does not want the universe.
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

// withSpelling adds the term of a spelling if items have it. It replaces the same term as a completion.
func (e *expander) withSpelling(all []Term, spelling string, weight uint64) ([]Term, error) {
	h, err := e.indexed(spelling)
	if err != nil || h.Items == 0 {
		return all, err
	}

	t := found(spelling, h, weight)
	t.Spelled = true
	return append(slices.DeleteFunc(all, func(t Term) bool { return t.Term == spelling }), t), nil
}

// otherNumbers returns what may be the plural of a word in lower case, or its singular.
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
	// sameTitle is the Term.Term of the items whose title also has the accents and the punctuation of the input, and similarTitle that of
	// the others. No term of an Analyzer begins like them.
	sameTitle, similarTitle = "^=", "^~"
	// titleStep is by how much the weight of each exceeds the next lower one.
	titleStep = 100
)

// titles has the items whose title is the input.
type titles struct {
	same, similar []text.Posting
	// literal has the items among both that show the hyphens and quotes of the input to be text, and no syntax.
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
