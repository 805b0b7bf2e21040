package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// post is a forum post.
type post struct {
	ID      string `json:"-"`
	Body    string `json:"body"`
	Created string `json:"created_at"`
	Title   string `json:"title"`
}

// rule is a set of posts, with queries that must each match an exact subset of them.
type rule struct {
	what     string
	language string
	synonyms map[string][]string
	posts    []post
	checks   []check
}

// add adds a post and returns its id. The timestamps vary, so that they contain many numbers that a search
// could match by mistake.
func (r *rule) add(title, body string) string {
	n := len(r.posts)
	id := fmt.Sprint("post", n)
	created := fmt.Sprintf("20%d-%02d-%02dT%02d:%02d:00Z", 11+n%13, 1+n%12, 1+n%28, n%24, n*7%60)
	r.posts = append(r.posts, post{ID: id, Body: body, Created: created, Title: title})
	return id
}

// expect adds a query for text that must match exactly the posts in ids.
func (r *rule) expect(text string, ids ...string) {
	r.checks = append(r.checks, check{text: text, holds: func(page []string, matches int) bool {
		isFirst := func(id string) bool { return slices.Contains(page[:min(len(page), len(ids))], id) }
		return matches == len(ids) && !slices.ContainsFunc(ids, func(id string) bool { return !isFirst(id) })
	}})
}

// forum evaluates the text analysis and query expansion rules.
func (t *table) forum() error {
	rules := []rule{
		proseAfterMarkup(), storedTimes(), finishedWords(), dividedNames(), groupedNumbers(),
		russianWords(), turkishWords(), turkishPlurals(), hungarianPlurals(),
	}
	for _, r := range rules {
		share, err := r.passing()
		if err != nil {
			return fmt.Errorf("%s: %w", r.what, err)
		}
		t.quality("forum: "+r.what, 1, share, "")
	}
	return t.expansionPrecision()
}

func (r *rule) passing() (float64, error) {
	e, err := openTidal()
	if err != nil {
		return 0, err
	}
	defer func() { _ = e.close() }() // Its data is thrown away.

	schema := entity.DefaultCollection().Schema
	schema.Synonyms, err = entity.MakeSynonyms(r.synonyms)
	if err != nil {
		return 0, err
	}
	if r.language != "" {
		schema.Search = &entity.Search{Language: r.language}
	}

	records := []command.Record{command.Collection{Name: command.DefaultCollection, Schema: schema}}
	for _, p := range r.posts {
		attrs, err := json.Marshal(p) // post's fields are declared in sorted order.
		if err != nil {
			return 0, err
		}
		records = append(records, command.Item{ID: p.ID, Attrs: attrs})
	}
	if err := e.writeAll(records); err != nil {
		return 0, err
	}
	return e.passing(r.checks)
}

func proseAfterMarkup() rule {
	r := rule{what: "a word after or within what looks like markup is found"}
	words := strings.Fields("firewall palette keyboard printer monitor battery cabinet lantern")
	for i, body := range []string{
		"Paste the `<script>` tag before `</body>`. Check your %s.",
		"Add a <style> block to the %s.<sup>1</sup>",
		"<p>A comment begins with</p> <!-- and the %s follows",
		"Wrap it in `<%s>`.\n\n```html\n<p>Hello</p>\n```",
		"Try this:\n\n    <div class=\"%s\"></div>",
		"Send <your-%s> to <b>us</b>.",
		"It returns List<%s>, see <a href=\"/docs\">here</a>.",
		"```\ncurl https://example.com/%s\n```",
	} {
		r.expect(words[i], r.add("A question", fmt.Sprintf(body, words[i])))
	}
	return r
}

func storedTimes() rule {
	r := rule{what: "no number of a stored time matches"}
	for n := 11; n <= 23; n++ {
		r.expect(fmt.Sprintf("c++%d ", n), r.add(fmt.Sprintf("Lambdas in C++%d", n), ""))
		r.expect(fmt.Sprintf("calendar 20%d", n), r.add(fmt.Sprintf("Calendar 20%d", n), ""))
	}
	return r
}

func finishedWords() rule {
	r := rule{what: "a space ends the last word"}
	for _, pair := range [][2]string{{"Java", "JavaScript"}, {"R", "Retail"}, {"Go", "Google"}, {".NET", "Network"}} {
		short, long := r.add(pair[0]+" position", ""), r.add(pair[1]+" position", "")
		r.expect(pair[0]+" ", short)
		r.expect(pair[0], short, long)
	}
	return r
}

func dividedNames() rule {
	r := rule{what: "a name in camel case is found whole and in parts"}
	for _, parts := range []string{"Null Pointer Exception", "XML Http Request", "Index Out Of Bounds", "parse Int32 Value", "i Phone Case"} {
		name := strings.ReplaceAll(parts, " ", "")
		id := r.add("A question", "What is "+name+"?")
		r.expect(strings.ToLower(parts), id)
		r.expect(name, id)
	}
	return r
}

func groupedNumbers() rule {
	r := rule{what: "a long number is found with any separators"}
	for _, spellings := range [][]string{
		{"9780306406157", "978-0-306-40615-7", "978 0 306 40615 7", "978-0306406157"},
		{"080442957X", "0-8044-2957-X"},
		{"4155552671", "(415) 555-2671", "415.555.2671", "415 555 2671"},
		{"+493012345678", "+49 30 12345678", "+49 30 1234-5678"},
	} {
		var ids []string
		for _, number := range spellings {
			ids = append(ids, r.add("An offer", "Ask for "+number+", please."))
		}
		for _, number := range spellings {
			r.expect(number, ids...)
		}
	}
	return r
}

// inflected returns a rule that checks stemming: searching for any form of a word must find all its forms.
// Each element of words is a comma-separated list of forms.
func inflected(what, language string, words ...string) rule {
	r := rule{what: what, language: language}
	for _, forms := range words {
		var ids []string
		for form := range strings.SplitSeq(forms, ", ") {
			ids = append(ids, r.add(form, ""))
		}
		for form := range strings.SplitSeq(forms, ", ") {
			r.expect(form+" ", ids...)
		}
	}
	return r
}

func russianWords() rule {
	return inflected("a Russian word finds its other forms", "russian",
		"аналитика данных, Аналитик данных, аналитиков по данным", "ёлка, елки, ЁЛКОЙ", "новый, новая, нового")
}

func turkishWords() rule {
	return inflected("a Turkish word finds its other forms", "turkish", "kitap, kitapları, KİTAPLAR", "kapı, KAPILARI", "gözlük, gözlükler")
}

// The lists of plurals are model-labelled.

func turkishPlurals() rule {
	return inflected("a Turkish plural and its singular find each other", "turkish",
		"telefon, telefonlar", "elbise, ELBİSELER", "masa, masalar", "çanta, çantalar", "kalem, kalemler", "ayakkabı, AYAKKABILAR",
		"pantolon, pantolonlar", "kedi, kediler", "ütü, ütüler", "ev, evler", "oyunu, oyunları", "makinesi, makineleri", "kiler, kilerler")
}

func hungarianPlurals() rule {
	return inflected("a Hungarian plural and its singular find each other", "hungarian",
		"telefon, telefonok", "alma, almák", "kabát, kabátok", "asztal, asztalok", "cipő, cipők", "szék, székek", "ablak, ablakok",
		"csésze, csészék", "kéz, kezek", "kocsi, kocsik", "autó, autók", "kesztyű, kesztyűk", "fa, fák")
}
