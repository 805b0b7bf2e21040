package main

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

// This file evaluates multi-word queries: phrase proximity, rare words, and single words typed as two.

// phrases are made of words that usually appear separately in the SciFact abstracts.
var phrases = []string{
	"blood pressure", "side effects", "cell death", "risk factor", "long term", "heart rate", "weight loss", "primary care", "control group",
	"growth rate", "public health", "early life", "high dose", "time course", "case report", "gene therapy", "white blood", "health system",
	"drug use", "protein level", "first line", "low risk", "human brain", "quality of life", "type 2 diabetes",
}

// wordsOf lower-cases text and returns its words with a single space before and after each.
func wordsOf(text string) string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return " " + strings.Join(words, " ") + " "
}

// severalWords evaluates phrase searches over documents, with and without an extra rare word. It also
// measures nounPrecision, which needs the same index.
func (t *table) severalWords(documents []document) error {
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer func() { _ = e.close() }() // Its data is thrown away.
	if err := e.add(documents); err != nil {
		return err
	}

	if err := t.nounPrecision(e, documents); err != nil {
		return err
	}

	filled, places, err := e.placesWithPhrase(documents, phrases)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("the first five results have the phrase, SciFact, %d of %d places", filled, places)
	t.quality(what, phraseFloor, float64(filled)/float64(places), "")

	checks, err := e.withRareWords(phrases)
	if err != nil {
		return err
	}
	share, err := e.passing(checks)
	if err == nil {
		t.quality("a rare word takes no match from the other words, SciFact", rareWordFloor, share, "")
	}
	return err
}

// placesWithPhrase returns how many of the top five results for each phrase contain it, and the maximum
// possible. The last word may have a suffix, such as a plural ending.
func (t *tidal) placesWithPhrase(documents []document, phrases []string) (filled, places int, _ error) {
	const firstPlaces = 5
	texts := make([]string, len(documents))
	for i, d := range documents {
		texts[i] = wordsOf(d.Title) + wordsOf(d.Text)
	}

	for _, phrase := range phrases {
		having := map[string]bool{}
		for i, text := range texts {
			if strings.Contains(text, " "+phrase) {
				having[documents[i].ID] = true
			}
		}
		found, err := t.search(phrase, false)
		if err != nil {
			return 0, 0, fmt.Errorf("search for %q: %w", phrase, err)
		}

		places += min(len(having), firstPlaces)
		for _, id := range found[:min(len(found), firstPlaces)] {
			if having[id] {
				filled++
			}
		}
	}
	return filled, places, nil
}

// withRareWords returns checks that adding a rare word to a phrase does not reduce its match count. It only
// uses rare words that never occur together with a word from the phrase.
func (t *tidal) withRareWords(phrases []string) (all []check, _ error) {
	for _, phrase := range phrases {
		_, alone, err := t.ask(query.SearchRequest{Text: phrase})
		if err != nil {
			return nil, err
		}

		for _, rare := range []string{"honey", "tattoo", "volcanic", "chocolate", "submarine", "orchid"} {
			meets, err := t.meetsAny(rare, strings.Fields(phrase))
			if err != nil {
				return nil, err
			}
			if !meets {
				all = append(all, check{text: rare + " " + phrase, holds: func(_ []string, matches int) bool { return matches >= alone }})
			}
		}
	}
	return all, nil
}

// meetsAny reports whether any item contains both word and one of others.
func (t *tidal) meetsAny(word string, others []string) (bool, error) {
	for _, other := range others {
		_, matches, err := t.ask(query.SearchRequest{Text: word + " " + other, AllWords: true})
		if err != nil || matches > 0 {
			return true, err
		}
	}
	return false, nil
}

// splitWords measures how often a film still matches when a long word in its title is typed as two words.
func (t *table) splitWords(films []document) error {
	const everyFilm = 10
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer func() { _ = e.close() }() // Its data is thrown away.
	if err := e.add(films); err != nil {
		return err
	}

	kept, typed := 0, 0
	for group := range slices.Chunk(films, everyFilm) {
		film := group[0]
		at := slices.IndexFunc(strings.Fields(wordsOf(film.Title)), longWord.MatchString)
		if at < 0 {
			continue
		}

		word := []rune(strings.Fields(wordsOf(film.Title))[at])
		half := len(word) / 2
		for end := half + 1; end <= len(word); end++ {
			text := string(word[:half]) + " " + string(word[half:end])
			_, matches, err := e.ask(query.SearchRequest{Text: text, Filter: filter.Filter{{Attribute: filter.ID, Values: []string{film.ID}}}})
			if err != nil {
				return fmt.Errorf("search for %q: %w", text, err)
			}
			kept += matches
			typed++
		}
	}
	t.quality("a film matches while a word of its title is typed as two", splitWordFloor, float64(kept)/float64(typed), "")
	return nil
}
