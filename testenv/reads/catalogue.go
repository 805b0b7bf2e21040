package main

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	"github.com/tidaldb/tidal/testenv/site/shop"
)

const (
	vocabularyWords = 30_000
	signalsPerUser  = 50
	genres, brands  = 20, 1000
	categories      = 40
)

// item is the record loaded into every server. The other engines also get its signal count as a score.
type item struct {
	ID       string  `json:"id"`
	Title    string  `json:"title"`
	About    string  `json:"about"`
	Genre    string  `json:"genre"`
	Brand    string  `json:"brand"`
	Category string  `json:"category"`
	Rating   float64 `json:"rating"`
	Price    float64 `json:"price"`
	Geo      place   `json:"_geo"`
}

// place is a location in a format that both Tidal and Meilisearch recognize.
type place struct {
	Lat float64 `json:"lat"`
	Lng float64 `json:"lng"`
}

// drawPlace returns a random location within about 30 km of one of 100 towns, in a country the size of
// Germany. Town sizes follow Zipf's law.
func drawPlace(r *rand.Rand) place {
	const towns = 100
	town := rand.New(rand.NewPCG(uint64(zipf(r, towns)), 7))
	around := func(least, span float64) float64 {
		return math.Round((least+span*town.Float64()+0.1*r.NormFloat64())*1e5) / 1e5
	}
	return place{Lat: around(47.5, 7), Lng: around(6, 9)}
}

// view is a signal, identified by user and item number.
type view struct{ user, item int }

// catalogue is a benchmark's data set. It is generated deterministically from its size.
type catalogue struct {
	items  []item
	scores []int // by item
	views  []view
	users  int

	// kept is a saved data directory that contains shop's items. If it is set, the fields above are empty.
	kept string
	shop shop.Shop
}

// signal returns a random view signal, with the same item popularity distribution as the loaded data.
func (c *catalogue) signal(r *rand.Rand) object {
	if c.kept != "" {
		return object{"item": c.shop.Popular(r), "signal": "view", "user": c.shop.User(r)}
	}
	item := c.items[c.views[r.IntN(len(c.views))].item]
	return object{"item": item.ID, "signal": "view", "user": fmt.Sprint("u", r.IntN(c.users))}
}

// zipf returns a random k in [0, n), with probability roughly proportional to 1/(k+10).
func zipf(r *rand.Rand, n int) int {
	return max(0, min(n-1, int(10*math.Pow(float64(n+10)/10, r.Float64()))-10))
}

// vocabulary returns distinct words of at least five letters.
func vocabulary(r *rand.Rand) (words []string) {
	onsets := strings.Fields("b br c ch cl d dr f fl g gr h j k l m n p pl pr r s sh st t th tr v w z")
	codas := []string{"", "", "", "n", "r", "l", "m", "t"}
	for known := map[string]bool{}; len(words) < vocabularyWords; {
		word := ""
		for range 2 + r.IntN(2) {
			word += onsets[r.IntN(len(onsets))] + string("aeiou"[r.IntN(5)]) + codas[r.IntN(len(codas))]
		}
		if len(word) >= 5 && !known[word] {
			known[word], words = true, append(words, word)
		}
	}
	return words
}

// generate builds a catalogue with the given numbers of items and signals. Ids are random, while words,
// genres, brands and item popularity follow Zipf's law.
func generate(items, signals int) *catalogue {
	r := rand.New(rand.NewPCG(1, 2))
	words := vocabulary(r)
	text := func(n int) string {
		picked := make([]string, n)
		for i := range picked {
			picked[i] = words[zipf(r, len(words))]
		}
		return strings.Join(picked, " ")
	}
	places := rand.New(rand.NewPCG(3, 4))
	c := &catalogue{scores: make([]int, items), users: max(1, signals/signalsPerUser)}
	for n := range items {
		c.items = append(c.items, item{
			ID: fmt.Sprintf("%016x%016x", r.Uint64(), r.Uint64()), Title: text(4), About: text(30),
			Genre: fmt.Sprint("g", zipf(r, genres)), Brand: fmt.Sprint("b", zipf(r, brands)), Category: fmt.Sprint("c", n%categories),
			Rating: float64(r.IntN(100)) / 10, Price: float64(100+r.IntN(50_000)) / 100, Geo: drawPlace(places),
		})
	}
	// Shuffle, so that popularity is unrelated to insertion order.
	order := r.Perm(items)
	for range signals {
		v := view{user: r.IntN(c.users), item: order[zipf(r, items)]}
		c.views = append(c.views, v)
		c.scores[v.item]++
	}
	return c
}

// object is a JSON object.
type object = map[string]any

// encode returns v as JSON. It panics on error, which cannot happen with this program's types.
func encode(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}
