// Package shop generates a large shop's catalogue, signals and queries.
//
// Each item is a pure function of its number, so a benchmark can query a previously loaded data directory and
// predict the results without holding the catalogue in memory. Do not change the formulas: that would
// invalidate saved directories, which are slow to rebuild.
package shop

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

// Collection is the name of the shop's collection.
const Collection = "default"

const (
	vocabularyWords = 200_000
	brands          = 5_000
	categories      = 200

	firstAdded = 1_700_000_000_000 // Unix milliseconds
	addedEvery = 7_919             // milliseconds

	// scatter is a prime multiplier that makes popularity unrelated to insertion order.
	scatter = 1_000_003

	viewsPerUser = 3
	historyAge   = 7 * 24 * time.Hour
)

// Shop describes a shop whose items and users are numbered from 0 to Items-1.
type Shop struct {
	Items int
	// Leaving is the number of items, starting from item 0, that reads and signals avoid because they may
	// have been deleted.
	Leaving int
}

// Item is a product in the shop.
type Item struct {
	ID              string
	Title, About    string
	Brand, Category string
	Price           float64
	Stocked         bool
	Added           int64 // unique, and increases with the item number
}

// ItemAt returns item n.
func ItemAt(n int) Item {
	r := source(n)
	return Item{
		ID:       ID(n),
		Title:    text(r, 4),
		About:    text(r, 8),
		Brand:    fmt.Sprint("b", zipf(r, brands)),
		Category: fmt.Sprint("c", zipf(r, categories)),
		Price:    math.Exp(3.5 + r.NormFloat64()),
		Stocked:  r.IntN(10) > 0,
		Added:    added(n),
	}
}

// ID returns item n's id.
func ID(n int) string { return fmt.Sprintf("%016x", source(^n).Uint64()) }

// Fields returns the members of the item's JSON object, without the braces.
func (i Item) Fields() string {
	return fmt.Sprintf(`"id":%q,"title":%q,"about":%q,"brand":%q,"category":%q,"price":%.2f,"stocked":%t,"added":%d`,
		i.ID, i.Title, i.About, i.Brand, i.Category, i.Price, i.Stocked, i.Added)
}

// Any returns the number of a random item that is never deleted.
func (s Shop) Any(r *rand.Rand) int { return s.Leaving + r.IntN(s.Items-s.Leaving) }

// Popular returns the id of a random item that is never deleted, following a Zipf distribution.
func (s Shop) Popular(r *rand.Rand) string {
	for {
		n := int(int64(zipf(r, s.Items)) * scatter % int64(s.Items))
		if n >= s.Leaving {
			return ID(n)
		}
	}
}

// User returns a random user id.
func (s Shop) User(r *rand.Rand) string { return user(r.IntN(s.Items)) }

// Views returns the number of signals in the shop's initial history.
func (s Shop) Views() int { return viewsPerUser * s.Items }

// View returns the JSON fields of the nth initial signal, with a timestamp in the week before now.
func (s Shop) View(n int, now time.Time) string {
	r := source(s.Items + n)
	age := time.Duration(r.Float64() * float64(historyAge))
	return fmt.Sprintf(`"item":%q,"signal":"view","user":%q,"ts":%d`, s.Popular(r), user(n%s.Items), now.Add(-age).UnixMilli())
}

func user(n int) string { return fmt.Sprint("u", n) }

func added(n int) int64 { return firstAdded + int64(n)*addedEvery }

func source(n int) *rand.Rand {
	const goldenRatio = 0x9e3779b97f4a7c15
	return rand.New(rand.NewPCG(uint64(n), uint64(n)*goldenRatio))
}

// zipf returns a random k in [0, n), with probability roughly proportional to 1/(k+10).
func zipf(r *rand.Rand, n int) int {
	k := 10 * (math.Pow(float64(n)/10+1, r.Float64()) - 1)
	return min(n-1, int(k))
}

// vocabulary returns the words, the most frequent first. The frequent ones have three syllables, and the others three or four.
var vocabulary = sync.OnceValue(func() []string {
	const consonants, vowels = "bcdfghklmnprstvwz", "aeiou"
	const shortWords = 2000

	r := source(-1)
	words := make([]string, vocabularyWords)
	for k := range words {
		var word []byte
		for range 3 + min(k/shortWords, r.IntN(2)) {
			word = append(word, consonants[r.IntN(len(consonants))])
			word = append(word, vowels[r.IntN(len(vowels))])
		}
		words[k] = string(word)
	}
	return words
})

func text(r *rand.Rand, length int) string {
	words := make([]string, length)
	for i := range words {
		words[i] = vocabulary()[zipf(r, vocabularyWords)]
	}
	return strings.Join(words, " ")
}
