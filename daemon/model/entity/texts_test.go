package entity

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
)

func TestNamesTitle(t *testing.T) {
	t.Parallel()
	for _, name := range strings.Split("title,Title,name,product_name,Product Name,productName,Book-Title,job_title,name_de,Título,Artikelbezeichnung", ",") {
		if !namesTitle([]byte(name)) {
			t.Errorf("%q is not taken for a title", name)
		}
	}
	for _, name := range strings.Split("brand_name,Option1 Name,username,SEO Title,subtitle,title_id,description,", ",") {
		if namesTitle([]byte(name)) {
			t.Errorf("%q is taken for a title", name)
		}
	}
}

// Members must agree on the terms of an item, so a released version never changes this file.
func TestAddTexts_Version3IsFrozen(t *testing.T) {
	t.Parallel()
	items := []string{
		`{"description":"<p>&bull; Running <b>W</b>ool at https://example.com</p>","image":"/a/b.jpg","product_name":"Women's Résumé Tee -XL"}`,
		`{"by":{"name":"Mira"},"note":"Côte de bœuf","text":"one","url":"https://example.com/x"}`,
	}
	settings := []Schema{{}, {Links: true}, {Search: &Search{Language: "french", Fields: []SearchField{{"description", 1}, {"note", 2}, {"url", 1}}}}}

	var got strings.Builder
	for _, schema := range settings {
		c := Collection{Schema: schema}
		c.Analysis = text.Version3
		for _, attrs := range items {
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
	}

	if want, err := os.ReadFile("testdata/terms3.txt"); err != nil || got.String() != string(want) {
		t.Errorf("the terms are\n%s\nwant\n%s\nerror: %v", got.String(), want, err)
	}
}
