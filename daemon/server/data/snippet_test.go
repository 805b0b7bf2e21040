package data

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query"
)

// bestExcerpt returns the first word of the snippet for a query without stop words. It tries every run of words, and
// centers the shortest form of the earliest one that has the whole query as a phrase, or else the most query words.
func bestExcerpt(words, typed []string, size int) (first int) {
	best := 0
	for last := range words {
		if !slices.Contains(typed, words[last]) {
			continue
		}

		for from := last; from >= 0 && last-from < size; from-- {
			run := words[from : last+1]
			isAbsent := func(word string) bool { return !slices.Contains(run, word) }
			score := len(slices.DeleteFunc(slices.Compact(slices.Clone(typed)), isAbsent))
			startsPhrase := slices.Equal(words[from:min(from+len(typed), len(words))], typed)
			if len(typed) > 1 && startsPhrase && len(run) == min(len(typed), size) {
				score += len(typed)
			}
			if score > best {
				best = score
				first = max(min(from-(size-len(run))/2, len(words)-size), 0)
			}
		}
	}
	return first
}

func TestSnippet_IsCenteredOnTheBestMatch(t *testing.T) {
	t.Parallel()
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(11, 12))
	texts := map[string][]string{}
	var records []command.Record
	for i := range 60 {
		id := fmt.Sprint("a", i)
		for range 1 + random.IntN(drawn(random, 8, 900)) {
			word := drawn(random, "filler", "plain,", "café", "😀")
			if random.IntN(40) == 0 {
				word = drawn(random, "oak", "brass", "lamp", "zinc", "oak brass")
			}
			texts[id] = append(texts[id], strings.Fields(word)...)
		}
		records = append(records, itemOf(id, map[string]any{"body": strings.Join(texts[id], " ")}))
		records = append(records, command.Embedding{Item: id, Vector: floats(random.Float32(), random.Float32(), 1)})
	}
	m.write(records...)

	for range 40 {
		typed := strings.Fields(drawn(random, "", "oak", "oak brass", "oak oak brass", "lamp brass oak"))
		size := drawn(random, 1, 5, 40, 200)
		r := SearchRequest{Page: Page{Fields: []string{}}}
		r.Collection, r.Limit, r.Text = drawn(random, bothCollections...), 60, strings.Join(typed, " ")
		r.Snippets = []query.SnippetRequest{{Attribute: "body", Words: size}}
		if random.IntN(3) == 0 {
			r.Vector, r.Depth = floats(1, 0, 1), 10
		}

		for _, x := range m.search(r).Results {
			words := texts[x.ID]
			first := bestExcerpt(words, typed, size)
			window := words[first:min(first+size, len(words))]

			got := x.Snippets["body"]
			var marked []string
			for _, h := range got.Highlights {
				marked = append(marked, got.Text[h.ByteStart:h.ByteEnd])
			}
			wanted := slices.DeleteFunc(slices.Clone(window), func(word string) bool { return !slices.Contains(typed, word) })
			isCutRight := got.CutBefore == (first > 0) && got.CutAfter == (first+size < len(words))
			if got.Text != strings.Join(window, " ") || !isCutRight || !slices.Equal(marked, wanted) {
				t.Fatalf("%q in %s of %s: %+v, want %q", r.Text, x.ID, r.Collection, got, window)
			}
		}
	}
}

func TestSnippet_IsVisibleText(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		body        any
		typed, want string
		words       int
	}{
		{`<p class="lamp">Salt &amp; <b>pep</b>per</p><script>lamp()</script><p>a lamp</p>`, "", "Salt & pepper a lamp", 9},
		{`<p>One two</p>  <p>three <a href="x">lamp</a> four</p>`, "lamp", "three lamp four", 3},
		{"see https://example.com/a for a lamp", "", "see https://example.com/a", 2},
		{"see https://example.com/lamp now, a b lamp c", "lamp", "b lamp c", 3},
		{"if a<b then\nlamp", "lamp", "a<b then\nlamp", 3},
		{"これは長い文章です。東京都の天気は晴れ。", "東京", "す。東京都の", 5},
		{"これは長い文章です。東京都の天気は晴れ。", "天気 東京", "東京都の天気", 6},
		{"서울의 날씨는 매우 맑다", "매우", "날씨는 매우 맑다", 3},
		{[]any{7, "", "oak desk", "an oak lamp here"}, "oak lamp", "oak lamp", 2},
		{"a walk to the sea and back then finally Lisbon where it rained", "a trip to lisbon", "finally Lisbon where", 3},
		{"old Lisbon trams one two three went to Lisbon today", "a trip to lisbon", "to Lisbon today", 3},
		{"lamp one two three a four to", "a trip to lamp", "lamp one", 2},
		{[]any{"a way to a town", "Lisbon"}, "a trip to lisbon", "Lisbon", 4},
		{"york is new one two three in New York now", "new york", "in New York now", 4},
		{"york hotel is new one two three in New York now", `"new york" hotel`, "in New York now", 4},
		{"not to say be or one to be or not two", "to be or not", "to be or not", 4},
		{strings.Repeat("é", 300), "", strings.Repeat("é", 50), 1},
	} {
		m := newMarket(t, ident.Eager)
		m.write(itemOf("a", map[string]any{"body": tc.body}))

		r := SearchRequest{}
		r.Collection, r.Limit, r.Text = "parts", 1, tc.typed
		r.Snippets = []query.SnippetRequest{{Attribute: "body", Words: tc.words}}
		if found := m.search(r); len(found.Results) != 1 || found.Results[0].Snippets["body"].Text != tc.want {
			t.Errorf("%q in %q: %+v, want %q", tc.typed, tc.body, found.Results, tc.want)
		}
	}
}
