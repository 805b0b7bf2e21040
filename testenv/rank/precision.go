package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file measures what query expansion must not find. Its word lists and examples are model-labelled.

// nounPrecisionFloor is below 1 mainly because of adjacent title words and missing-space corrections. See
// "Unrelated results" in docs/reference/matching.md.
const nounPrecisionFloor = 0.855

// everydayNouns are mostly absent from scientific abstracts, so searching for them triggers every fallback.
var everydayNouns = strings.Fields(`
	anchor ant apple apron bag ball basket bed beef beer bell belt bike boat book boot bottle bowl box bread
	brush cake candle car carpet cat chair cheese clock coat cup desk dog doll door dress egg fan fish flower
	fork game garden glass glove hammer hat honey horse ink island jacket jam key kettle knife ladder lamp lemon map
	meat milk mirror mug nail needle notebook onion orange oven pan paper pen piano pillow plate pot radio ring rope
	rug salt shirt shoe soap sock sofa soup spoon table tea tent toast tomato tool towel toy train wallet window`)

// nounPrecision measures the share of everydayNouns for which every result on the first page contains a
// similar word. e must have indexed documents.
func (t *table) nounPrecision(e *tidal, documents []document) error {
	texts := map[string]string{}
	for _, d := range documents {
		texts[d.ID] = d.Title + " " + d.Text
	}

	var checks []check
	for _, noun := range everydayNouns {
		similar := similarWords(noun)
		isUnrelated := func(id string) bool { return !similar.MatchString(wordsOf(texts[id])) }
		holds := func(page []string, _ int) bool { return !slices.ContainsFunc(page, isUnrelated) }
		checks = append(checks, check{text: noun, holds: holds})
	}

	share, err := e.passing(checks)
	if err == nil {
		t.quality("precision: an everyday noun finds only similar words, SciFact", nounPrecisionFloor, share, "")
	}
	return err
}

// similarWords matches the words that start with noun, allowing one typo if it has at least four letters.
func similarWords(noun string) *regexp.Regexp {
	const minTypoLetters = 4
	patterns := []string{noun}
	for i := 0; len(noun) >= minTypoLetters && i < len(noun); i++ {
		patterns = append(patterns, noun[:i]+`\S?`+noun[i+1:], noun[:i]+`\S`+noun[i:])
		if i > 0 {
			patterns = append(patterns, noun[:i-1]+noun[i:i+1]+noun[i-1:i]+noun[i+1:])
		}
	}
	return regexp.MustCompile(" (" + strings.Join(patterns, "|") + ")")
}

// expansion is an example for one query expansion rule.
type expansion struct {
	rule     string
	language string
	query    string
	finds    string   // a text that shows that the rule applies, if there is one
	decoys   []string // texts that a looser rule would find
}

// expansions needs an entry for every rule in package interpret.
var expansions = []expansion{
	{rule: "stem", query: "running ", finds: "She runs", decoys: []string{"A runway", "A rung"}},
	{rule: "prefix", query: "term", finds: "Terminator", decoys: []string{"Determined", "A team"}},
	{rule: "finished word", query: "java ", finds: "Java", decoys: []string{"JavaScript"}},
	{rule: "possessive", query: "men's", finds: "For men", decoys: []string{"A mentor", "Women's", "Size S"}},
	{rule: "joined in the item", query: "wi fi ", finds: "Has wifi", decoys: []string{"A wife", "Wide field"}},
	{rule: "joined in the query", query: "spiderman", finds: "Spider-Man", decoys: []string{"A man and a spider"}},
	{rule: "joined numbers", query: "25 ", finds: "25 kg", decoys: []string{"2.5 kg", "2 5"}},
	{rule: "joined prefix", query: "blue toot", finds: "Bluetooth", decoys: []string{"Blueberry", "Blueprint"}},
	{rule: "camel case", query: "script", finds: "A script", decoys: []string{"JavaScript"}},
	{rule: "missing space", query: "starwars ", finds: "Like star wars", decoys: []string{"A star", "Two wars"}},
	{
		rule: "unfinished halves", query: "starwa", finds: "Like Star Wars",
		decoys: []string{"A star on the wall", "Water star", "One star. Wars follow", "It stars Walter"},
	},
	{rule: "short halves", query: "teapo", finds: "A tea pot", decoys: []string{"A pot of coffee"}},
	{rule: "short halves", query: "toy", decoys: []string{"Add it to your list"}},
	{rule: "short halves", query: "ink", decoys: []string{"Sizes in kilobytes"}},
	{rule: "short halves", query: "canal", decoys: []string{"You can also fold it"}},
	{rule: "stop word as a half", query: "forest", decoys: []string{"Ask for estimates"}},
	{rule: "stop word as a half", query: "hearth", decoys: []string{"Hear the bell"}},
	{rule: "quantity", query: "12v ", finds: "A 12 V plug", decoys: []string{"12 shirts with a V neck", "1.12 V"}},
	{rule: "unfinished quantity", query: "2x4x1", finds: "2 x 4 x 12", decoys: []string{"4 x 2 x 12", "2 x 4 x 8, 10 pieces"}},
	{rule: "grouped number", query: "4155552671", finds: "(415) 555-2671", decoys: []string{"555-415-2671", "415 or 555 or 2671"}},
	{rule: "one typo", query: "jackte ", finds: "A jacket", decoys: []string{"A packet", "A jackal"}},
	{rule: "first letter", query: "kacket ", finds: "A jacket", decoys: []string{"A pocket"}},
	{rule: "typo and inflection", query: "nihgts ", finds: "At night", decoys: []string{"A light"}},
	{rule: "typo in a prefix", query: "themros", finds: "A thermostat", decoys: []string{"A theme", "Thermal"}},
	{rule: "two typos", query: "refrigeartro", finds: "A refrigerator", decoys: []string{"A refractor"}},
	{rule: "no typo in a short word", query: "cat", decoys: []string{"A car", "A cut"}},
	{rule: "no typo in a number", query: "2025", decoys: []string{"In 2024"}},
	{rule: "no typo in a known word", query: "horse ", finds: "A horse", decoys: []string{"A house"}},
	{rule: "synonym", query: "couch", finds: "A sofa", decoys: []string{"A divan", "Sofala", "A soda"}},
	{rule: "id", query: "POST0", finds: "The first", decoys: []string{"The second"}},
	{rule: "plural", language: "turkish", query: "masalar ", finds: "masa", decoys: []string{"masal", "masaj", "mas"}},
	{rule: "plural", language: "turkish", query: "altınlar ", finds: "altın", decoys: []string{"alt"}},
	{rule: "plural", language: "hungarian", query: "kabátok ", finds: "kabát", decoys: []string{"Kaba", "kabin"}},
	{rule: "plural", language: "dutch", query: "keukens ", finds: "keuken", decoys: []string{"keuze"}},
	{rule: "plural", language: "dutch", query: "mes ", decoys: []string{"me"}},
	{rule: "plural", language: "spanish", query: "talleres ", finds: "taller", decoys: []string{"talla", "tallo"}},
	{rule: "plural", query: "news ", finds: "The news", decoys: []string{"Brand new"}},
}

// expansionPrecision checks that no example lists a decoy, even as a partial match. Each has its own
// collection, because most rules apply only to words that no item contains.
func (t *table) expansionPrecision() error {
	var failed []string
	for _, x := range expansions {
		r := rule{language: x.language, synonyms: map[string][]string{"couch": {"sofa"}, "sofa": {"divan"}}}
		var want []string
		if x.finds != "" {
			want = append(want, r.add("Question", x.finds))
		}
		for _, decoy := range x.decoys {
			r.add("Question", decoy)
		}
		r.checks = []check{{text: x.query, holds: func(page []string, _ int) bool { return slices.Equal(page, want) }}}

		share, err := r.passing()
		if err != nil {
			return fmt.Errorf("%s: %w", x.rule, err)
		}
		if share < 1 {
			failed = append(failed, fmt.Sprintf("%s fails for %q", x.rule, x.query))
		}
	}

	share := 1 - float64(len(failed))/float64(len(expansions))
	t.quality("precision: no expansion rule finds its decoys", 1, share, strings.Join(failed, "; "))
	return nil
}
