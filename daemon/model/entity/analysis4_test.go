package entity

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// Members must agree on the terms of an item, so a released version never changes this file.
func TestAddTexts_Version4IsFrozen(t *testing.T) {
	t.Parallel()
	const languages = `{"note":"Аналитика новых ёлок KITAPLARI İşleri könyvekből informații nAthair mbád الْمَدْرَسَة بالكتاب புத்தகங்கள் running"}`
	items := []string{
		"{\"body\":\"<p>Paste `<script>` at https://example.com, see src/a.html</p> <style> **W**ool\",\"title\":\"Why <div> &amp; XMLHttpRequests\"}",
		`{"at":"2023-11-05T09:15:00Z","by":{"on":"Jan 5, 2024"},"isbn":"0 8044 2957 X","phone":"+1 (415) 555-2671","Название":"2001-09-11"}`,
	}

	var got strings.Builder
	record := func(schema Schema, attrs string) {
		c := Collection{Schema: schema}
		c.Analysis = text.Version4
		var d text.Document
		c.AddTexts(&d, c.Analyzer(), []byte(attrs))
		terms, err := text.DecodeTerms(nil, d.Encode())
		if err != nil {
			t.Fatal(err)
		}
		for _, term := range terms {
			fmt.Fprintf(&got, "%d%s/%x ", term.Text[0], term.Text[1:], term.Weight)
		}
		got.WriteString("|\n")
	}
	named := &Search{Language: "french", Fields: []SearchField{{"at", 1}, {"body", 1}, {"by", 1}}}
	for _, schema := range []Schema{{}, {Links: true}, {Plain: true}, {Search: named}} {
		for _, attrs := range items {
			record(schema, attrs)
		}
	}
	for _, language := range strings.Fields("arabic hungarian irish romanian russian tamil turkish") {
		record(Schema{Search: &Search{Language: language}}, languages)
	}

	const file = "testdata/terms4.txt"
	if want, err := os.ReadFile(file); err != nil || got.String() != string(want) {
		t.Errorf("the terms are\n%s\nwant\n%s\nerror: %v", got.String(), want, err)
	}
}

func TestTexts_HaveATimeOnlyInATitleOrANamedField(t *testing.T) {
	t.Parallel()
	const attrs = `{"by":{"at":"2020-01-01"},"days":["2021-01-01"],"name":"2001-09-11","year":"1984"}`
	for want, fields := range map[string][]SearchField{
		"2001-09-11 1984":       nil,
		"2021-01-01":            {{"by", 1}, {"days", 1}},
		"2020-01-01 2001-09-11": {{"by.at", 1}, {"name", 1}},
	} {
		c := Collection{Schema: Schema{Analysis: text.Version4, Search: &Search{Fields: fields}}}
		var all []string
		for s := range c.Texts([]byte(attrs)) {
			all = append(all, s)
		}
		if got := strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), " "); got != want {
			t.Errorf("with the fields %v, the texts are %q, want %q", fields, got, want)
		}
	}
}

func TestTexts_HaveACodeThatLooksLikeATime(t *testing.T) {
	t.Parallel()
	const attrs = `{"appVersion":"2024.10.12","departure":"2024.01.15","part_number":"2048-10"}`
	c := Collection{Schema: Schema{Analysis: text.Version4}}

	var got []string
	for s := range c.Texts([]byte(attrs)) {
		got = append(got, s)
	}
	if want := []string{"2024.10.12", "", "2048-10"}; !slices.Equal(got, want) {
		t.Errorf("the texts are %q, want %q", got, want)
	}
}

// BenchmarkAddTexts compares the last two versions of the analysis on ordinary items.
func BenchmarkAddTexts(b *testing.B) {
	const sentence = "The walnut handle of this kettle stays cool, and it holds 1.5 litres of water for 4 people. "
	for _, item := range []struct{ name, attrs string }{
		{"film", `{"director":"Francis Ford Coppola","genre":"Drama","rating":9.2,"title":"The Godfather: Part II"}`},
		{"product", `{"created_at":"2023-11-05T09:15:00Z","description":"<p>` + strings.Repeat(sentence, 3) +
			`</p><ul><li><b>Steel</b></li></ul>","sku":"KT-204-DRE","title":"Copper Kettle","url":"https://example.com/kettle"}`},
		{"article", `{"body":"` + strings.Repeat(sentence+sentence+`\n\n`, 20) + `","title":"How to choose a kettle"}`},
	} {
		for _, version := range []text.Version{text.Version3, text.Version4} {
			b.Run(fmt.Sprint(item.name, "/", version.Number()), func(b *testing.B) {
				c := Collection{Schema: Schema{Analysis: version}}
				a, attrs := c.Analyzer(), []byte(item.attrs)
				var d text.Document
				for b.Loop() {
					c.AddTexts(&d, a, attrs)
					d.Encode()
				}
			})
		}
	}
}
