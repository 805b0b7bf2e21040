package main

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// longWord matches words that are long enough for results to appear while the user is still typing.
var longWord = regexp.MustCompile(`[a-z]{7,}`)

// keystrokes measures typo-tolerant autocomplete: how often a misspelled prefix finds the intended word on
// the first page.
func (t *table) keystrokes(what string, floor float64, documents []document) error {
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer func() { _ = e.close() }() // Its data is thrown away.
	if err := e.add(documents); err != nil {
		return err
	}

	// Some prefixes have too many completions for the intended word to reach the first page, even without a
	// typo.
	var checks []check
	for _, k := range unfinished(documents) {
		found, err := e.passing([]check{{k.intended, k.holds}})
		if err != nil {
			return err
		}
		if found == 1 {
			checks = append(checks, k.check)
		}
	}

	share, err := e.passing(checks)
	if err == nil {
		t.quality(what, floor, share, "")
	}
	return err
}

// keystroke is a check for a misspelled prefix.
type keystroke struct {
	check
	intended string // the correctly spelled prefix
}

// unfinished returns prefixes of title words that are at least five letters long and contain a typo.
func unfinished(documents []document) (all []keystroke) {
	const words, leastLetters = 1500, 5
	titles := map[string]string{}
	for _, d := range documents {
		titles[d.ID] = strings.ToLower(d.Title)
	}

	r := rand.New(rand.NewPCG(9, 10))
	for drawn := 0; drawn < words; {
		candidates := longWord.FindAllString(titles[pick(r, documents).ID], -1)
		if len(candidates) == 0 {
			continue
		}
		drawn++

		word := pick(r, candidates)
		at := 1 + r.IntN(len(word)-2)
		typed := withTypo(r, word, at)
		hasWord := func(id string) bool { return strings.Contains(titles[id], word) }
		holds := func(page []string, _ int) bool { return slices.ContainsFunc(page, hasWord) }
		for end := max(at+2, leastLetters); end < len(typed); end++ {
			all = append(all, keystroke{check{typed[:end], holds}, word[:min(end, len(word))]})
		}
	}
	return all
}
