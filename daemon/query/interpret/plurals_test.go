package interpret

import (
	"cmp"
	"compress/gzip"
	"encoding/json"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// lemmaTables maps each measured language to the prefix of its file in spacy-lookups-data.
var lemmaTables = map[string]string{
	"danish": "da", "dutch": "nl", "english": "en", "french": "fr", "german": "de", "hungarian": "hu", "italian": "it",
	"portuguese": "pt", "romanian": "ro", "russian": "ru", "spanish": "es", "swedish": "sv", "turkish": "tr",
}

// TIDAL_LEMMAS names the data directory of spacy-lookups-data 1.0.5. With -v, the test also shows what the
// rule would do in the languages that do not use it.
func TestCounterparts_OnLemmaTables(t *testing.T) {
	const minFound, maxWrong = 99, 2 // in percent
	dir := os.Getenv("TIDAL_LEMMAS")
	if dir == "" {
		t.Skip("TIDAL_LEMMAS is not set")
	}

	suffixes := map[string][][2]string{
		"romanian": {{"", "i"}, {"", "e"}, {"", "uri"}, {"a", "e"}},
		"russian":  {{"", "ы"}, {"", "и"}, {"а", "ы"}, {"а", "и"}},
	}
	maps.Copy(suffixes, plurals)

	for language, code := range lemmaTables {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			lemmas := readLemmas(t, filepath.Join(dir, code+"_lemma_lookup.json.gz"))
			rule := cmp.Or(unstemmedPlurals[language], &pluralRule{suffixes: suffixes[language], minLetters: 2})
			v := newVocabulary(language, lemmas, rule)

			before, after := v.recall()
			right, wrong := v.gains()
			t.Logf("%s: found %.1f%%, was %.1f%%; of %d words, %.1f%% gain a related word and %.1f%% an unrelated one",
				language, after, before, len(lemmas), right, wrong)

			isGood := after >= minFound && wrong <= maxWrong
			if unstemmedPlurals[language] != nil && !isGood {
				t.Errorf("want at least %d%% found, and at most %d%% with an unrelated word", minFound, maxWrong)
			}
		})
	}
}

// readLemmas returns a sample of a table's words with their lemmas. It samples by the first letters, which
// keeps the words that could be confused together.
func readLemmas(t *testing.T, name string) map[string]string {
	const sampleSize, sampledLetters = 40_000, 3
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // It was only read.

	unzipped, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	var table map[string]any
	if err := json.NewDecoder(unzipped).Decode(&table); err != nil {
		t.Fatal(err)
	}

	lemmas := map[string]string{}
	buckets := uint32(len(table)/sampleSize + 1)
	for word, lemma := range table {
		letters := []rune(text.Fold(word))
		start := string(letters[:min(len(letters), sampledLetters)])
		if crc32.ChecksumIEEE([]byte(start))%buckets != 0 || strings.ContainsAny(word, " -'.") {
			continue
		}
		if several, isList := lemma.([]any); isList {
			lemma = several[0]
		}
		lemmas[word] = lemma.(string)
	}

	for _, lemma := range slices.Collect(maps.Values(lemmas)) {
		if lemmas[lemma] == "" {
			lemmas[lemma] = lemma
		}
	}
	return lemmas
}

// vocabulary models an index in which every word is an item.
type vocabulary struct {
	analyzer *text.Analyzer
	rule     *pluralRule
	lemmas   map[string]string
	byTerm   map[string][]string // by stem, variant and folded spelling
	stems    map[string][2]string
}

func newVocabulary(language string, lemmas map[string]string, rule *pluralRule) *vocabulary {
	a := text.NewAnalyzerOf(language, text.Latest)
	v := &vocabulary{analyzer: a, rule: rule, lemmas: lemmas, byTerm: map[string][]string{}, stems: map[string][2]string{}}
	for word := range lemmas {
		plain := a.Fold(word)
		stems := [2]string{a.Term(word), a.Term(plain)}
		v.stems[word] = stems
		for _, term := range slices.Compact([]string{stems[0], stems[1], plain}) {
			v.byTerm[term] = append(v.byTerm[term], word)
		}
	}
	return v
}

func (v *vocabulary) shareStem(word, other string) bool {
	ours, theirs := v.stems[word], v.stems[other]
	return slices.Contains(theirs[:], ours[0]) || slices.Contains(theirs[:], ours[1])
}

// gained returns the words that word finds only through its counterparts.
func (v *vocabulary) gained(word string) (all []string) {
	for _, other := range v.rule.counterparts(v.analyzer, word) {
		all = append(all, v.byTerm[other]...)
	}
	return slices.DeleteFunc(all, func(other string) bool { return v.shareStem(word, other) })
}

// recall returns the percentage of regular plurals that find their lemma and are found by it, without and
// with counterparts.
func (v *vocabulary) recall() (before, after float64) {
	var pairs float64
	for word, lemma := range v.lemmas {
		plural, singular := v.analyzer.Fold(word), v.analyzer.Fold(lemma)
		isRegular := slices.ContainsFunc(v.rule.suffixes, func(pair [2]string) bool {
			root, hasSuffix := strings.CutSuffix(singular, pair[0])
			return hasSuffix && root+pair[1] == plural
		})
		if !isRegular {
			continue
		}

		pairs++
		if v.shareStem(word, lemma) {
			before++
			after++
		} else if slices.Contains(v.gained(word), lemma) && slices.Contains(v.gained(lemma), word) {
			after++
		}
	}
	return 100 * before / pairs, 100 * after / pairs
}

// gains returns the percentages of all words that gain a word with the same lemma, and with another lemma.
func (v *vocabulary) gains() (right, wrong float64) {
	// The lemma of a participle's plural can itself have a lemma.
	root := func(word string) string { return strings.ToLower(v.lemmas[v.lemmas[word]]) }
	share := 100 / float64(len(v.lemmas))
	for word := range v.lemmas {
		gained := v.gained(word)
		if slices.ContainsFunc(gained, func(other string) bool { return root(other) == root(word) }) {
			right += share
		}
		if slices.ContainsFunc(gained, func(other string) bool { return root(other) != root(word) }) {
			wrong += share
		}
	}
	return right, wrong
}
