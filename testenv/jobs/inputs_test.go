package jobs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

const (
	signalsPerItem = 5
	dimension      = 32
	vocabulary     = 20_000
)

// input describes the data that the jobs run on.
type input struct {
	name      string
	word      func(n int) string
	separator string // between words
	tags      int    // per item
	sharded   bool
	// itemsPerCollection, if it is not zero, adds a further collection for that many items.
	itemsPerCollection int
}

var inputs = []input{
	{name: "latin", word: latinWord, separator: " ", tags: 3},
	{name: "chinese", word: chineseWord, tags: 3},
	{name: "long_lists", word: latinWord, separator: " ", tags: 200},
	{name: "many_collections", word: latinWord, separator: " ", tags: 3, itemsPerCollection: 25},
	{name: "sharded", word: latinWord, separator: " ", tags: 3, sharded: true},
}

func latinWord(n int) string {
	const consonants, vowels = "bcdfgklmnprstv", "aeiou"

	var word []byte
	for range 3 {
		word = append(word, consonants[n%len(consonants)])
		n /= len(consonants)
		word = append(word, vowels[n%len(vowels)])
		n /= len(vowels)
	}
	return string(word)
}

func chineseWord(n int) string {
	const first, characters = '\u4e00', 3000
	return string([]rune{first + rune(n%characters), first + rune(n*7919%(characters+1))})
}

// skewed returns a number below n, and prefers low ones.
func skewed(r *rand.Rand, n int) int { return r.IntN(1 + r.IntN(1+r.IntN(n))) }

func (in input) text(r *rand.Rand, length int) string {
	words := make([]string, length)
	for i := range words {
		words[i] = in.word(skewed(r, vocabulary))
	}
	return strings.Join(words, in.separator)
}

func itemID(n int) string { return fmt.Sprintf("i%08x", uint32(n)*2654435761) } // Knuth's multiplicative hash scatters the ids.

func vector(r *rand.Rand) []float32 {
	v := make([]float32, dimension)
	for i := range v {
		v[i] = float32(r.NormFloat64())
	}
	return v
}

type object = map[string]any

// files returns the NDJSON files for a collection with the given number of items, by name.
func (in input) files(items int) (map[string][]byte, error) {
	r := rand.New(rand.NewPCG(1, 2))
	now := time.Now()
	records := map[string][]object{}

	for n := range items {
		tags := make([]string, in.tags)
		for i := range tags {
			tags[i] = fmt.Sprint("tag", skewed(r, 5000))
		}
		records["items"] = append(records["items"], object{
			"id": itemID(n), "title": in.text(r, 5), "about": in.text(r, 40), "tags": tags,
			"brand": fmt.Sprint("brand", skewed(r, 200)), "product": fmt.Sprint("p", n/3), "price": r.IntN(1000),
		})
		records["embeddings"] = append(records["embeddings"], object{"item": itemID(n), "vector": vector(r)})
	}

	for range items * signalsPerItem {
		age := time.Duration(r.Int64N(int64(30 * 24 * time.Hour)))
		records["signals"] = append(records["signals"], object{
			"item": itemID(skewed(r, items)), "user": fmt.Sprint("u", r.IntN(items/2)), "signal": "view", "ts": now.Add(-age).Format(time.RFC3339),
		})
	}

	files := map[string][]byte{}
	for name, all := range records {
		var file bytes.Buffer
		encoder := json.NewEncoder(&file)
		for _, record := range all {
			if err := encoder.Encode(record); err != nil {
				return nil, err
			}
		}
		files[name+".ndjson"] = file.Bytes()
	}
	return files, nil
}
