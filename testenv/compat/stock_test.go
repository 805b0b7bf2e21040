//go:build soak

package compat

import (
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"
)

// document is a JSON object.
type document = map[string]any

var synonyms = map[string][]string{"love": {"romance", "heart"}, "big apple": {"new york"}, "man": {"spider man", "guy"}, "cell": {"stem cell"}}

// stock has the items from which the writes and the reads of a comparison are drawn.
type stock struct {
	items []document
	began time.Time // The signals are older.
}

func readStock(t *testing.T) *stock {
	file, err := os.Open(cmp.Or(*textsFile, "../../daemon/dev/sample/movies.ndjson.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // It was only read.
	lines, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}

	s := &stock{began: time.Now()}
	for d := json.NewDecoder(lines); d.More(); {
		var item document
		if err := d.Decode(&item); err != nil {
			t.Fatal(err)
		}
		if title, _ := item["title"].(string); strings.TrimSpace(title) != "" {
			s.items = append(s.items, item)
		}
	}
	return s
}

func (s *stock) anyID(r *rand.Rand) string { return fmt.Sprint("i-", r.IntN(len(s.items))) }

func anyUser(r *rand.Rand) string { return fmt.Sprint("u-", r.IntN(300)) }

// itemRecord returns the write of item n with the attributes of an item of the stock, and with some that any stock then has.
func (s *stock) itemRecord(r *rand.Rand, n int, attrs document) document {
	record := maps.Clone(attrs)
	maps.Copy(record, document{
		"kind": "item", "id": fmt.Sprint("i-", n), "shelf": r.IntN(8), "price": float64(r.IntN(2000)) / 20,
		"tags": []int{r.IntN(5), r.IntN(300)},
	})
	return record
}

func (s *stock) signals(r *rand.Rand, n int) (records []document) {
	for range n {
		popular := fmt.Sprint("i-", r.IntN(1+r.IntN(len(s.items))))
		at := s.began.Add(-time.Duration(r.Int64N(int64(10 * 24 * time.Hour))))
		records = append(records, document{
			"kind": "signal", "signal": "view", "item": popular, "user": anyUser(r), "weight": 1 + r.IntN(9), "ts": at.UnixMilli(),
		})
	}
	return records
}

func (s *stock) firstWrites(r *rand.Rand) (records []document) {
	for n, attrs := range s.items {
		records = append(records, s.itemRecord(r, n, attrs))
	}
	for range 500 {
		records = append(records, document{"kind": "embedding", "item": s.anyID(r), "vector": drawVector(r)})
	}
	for range 300 {
		records = append(records, document{"kind": "hardneg", "op": "hide", "user": "ann", "item": s.anyID(r)})
	}
	return append(records, s.signals(r, len(s.items))...)
}

// laterWrites replace, delete and add items, so that postings are removed from stored blocks and appended to them.
func (s *stock) laterWrites(r *rand.Rand) (records []document) {
	for n := range 300 {
		records = append(records,
			s.itemRecord(r, r.IntN(len(s.items)), pick(r, s.items...)),
			s.itemRecord(r, len(s.items)+n, pick(r, s.items...)),
			document{"kind": "delete", "item": s.anyID(r)})
	}
	return append(records, s.signals(r, 300)...)
}

func drawVector(r *rand.Rand) []int {
	return []int{1 + r.IntN(999), r.IntN(999) - 500, r.IntN(999) - 500, r.IntN(999) - 500}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// drawRead returns a search or, less often, a feed.
func (s *stock) drawRead(r *rand.Rand) (route string, query url.Values) {
	query = url.Values{"fields": {"title"}, "limit": {pick(r, "1", "5", "20", "20", "60", "250")}}
	maybe := func(percent int, name string, values ...string) {
		if r.IntN(100) < percent {
			query.Set(name, pick(r, values...))
		}
	}

	maybe(35, "filter", "shelf:1", "shelf:1|2|3", "-shelf:2", "price:10..30", "price>99", "tags:3,price<50", "tags:200", "-tags:1,shelf:2..6")
	maybe(15, "user", "ann", "ann", anyUser(r))
	maybe(10, "exclude", s.anyID(r)+",i-0,i-1,i-2")
	maybe(30, "explain", "true")
	maybe(15, "sort", "price:asc", "price:desc", "shelf:asc,_score:desc", "title:asc", "tags:desc,price:asc")
	if !query.Has("sort") {
		maybe(10, "diversity", "shelf:1", "shelf:3", "tags:2")
	}
	if !query.Has("diversity") {
		maybe(10, "offset", "3", "190")
	}
	if r.IntN(100) < 20 {
		switch draw := r.IntN(10); {
		case query.Has("sort"):
		case draw < 3:
			query.Set("like", pick(r, s.anyID(r), s.anyID(r)+","+s.anyID(r)))
		case draw < 7:
			query.Set("user", anyUser(r))
		case draw < 9:
			query.Set("order", pick(r, "new", "trending"))
		}
		return "/feed", query
	}

	query.Set("q", s.drawText(r))
	maybe(25, "facets", "shelf", "tags,shelf", "genre,distributor", "price")
	maybe(10, "bounds", "price", "tags,rating")
	maybe(10, "selectable", "true")
	maybe(25, "highlight", "title")
	maybe(10, "match", "all")
	maybe(5, "typos", "false")
	if !query.Has("sort") {
		maybe(8, "vector", strings.Trim(strings.ReplaceAll(fmt.Sprint(drawVector(r)), " ", ","), "[]"))
	}
	if query.Has("vector") && query.Get("limit") == "250" {
		query.Set("depth", "250") // Otherwise 0.8.0 lowers it after the first page.
	}
	return "/search", query
}

// drawText returns words of one or two titles, as people type them.
func (s *stock) drawText(r *rand.Rand) string {
	someWords := func() []string {
		words := strings.Fields(pick(r, s.items...)["title"].(string))
		words = words[r.IntN(len(words)):]
		return words[:min(len(words), pick(r, 1, 1, 2, 2, 3, 12))]
	}

	words := someWords()
	if r.IntN(4) == 0 {
		words = append(words, someWords()...)
	}
	if at := r.IntN(len(words)); r.IntN(4) == 0 {
		words[at] = mistype(r, words[at])
	}

	text := strings.Join(words, " ")
	switch letters := []rune(text); r.IntN(20) {
	case 0, 1, 2, 3:
		return string(letters[:r.IntN(len(letters)+1)])
	case 4:
		return `"` + text + `"`
	case 5:
		return text + ` -` + pick(r, "the", "of", `"of the"`)
	case 6:
		return strings.Replace(text, " ", "", 1)
	case 7:
		return pick(r, "", s.anyID(r), "big apple "+text, "-the")
	}
	return text
}

// mistype replaces, drops or adds a letter.
func mistype(r *rand.Rand, word string) string {
	letters := []rune(word)
	at, other := r.IntN(len(letters)), string('a'+r.Int32N(26))
	return string(letters[:at]) + pick(r, other, "", other+string(letters[at])) + string(letters[at+1:])
}
