package main

import (
	"fmt"
	"html"
	"math/rand/v2"
	"slices"
	"strings"
)

// This file generates a realistically messy shop export. The title field is not called "title", some titles
// are prefixes of others, descriptions contain markup and vary widely in length, and every product has URLs.

// product is a catalogue item.
type product struct {
	ID          string `json:"-"`
	Categories  string `json:"categories"`
	Description string `json:"description"`
	Image       string `json:"image"`
	Name        string `json:"product_name"`
	Size        string `json:"size"`
	URL         string `json:"url"`

	department, kind string
}

const catalogueProducts = 3000

var (
	departments = []string{"Men", "Women"}
	kinds       = strings.Fields("Jacket Pant Hoodie Tank Short Bag Watch Bottle Sandal Sweater Glove Scarf")
	sizes       = strings.Fields("XS S M L XL")
	lines       = strings.Fields("Alder Arcadia Borealis Caspian Cinder Delta Ember Fjord Granite Harbour Indigo Juniper Kestrel Lumen Meridian " +
		"Nimbus Onyx Pioneer Quartz Ridge Solstice Tundra Umber Vesper Willow Yarrow Zephyr Aurora Basalt Cobalt")
	// Some of these share a stem, or differ only in their accents.
	qualities = strings.Fields("Trail Yoga Training Trainer Running Runner Insulated Organic Organizer Universal University Classic Rain " +
		"Travel Traveller Rosé Rose Thermal Compression Everyday Wool Fleece CoolKnit&trade;")
	// These sentences mention no kind or department, so that we can predict the matches for those words.
	sentences = []string{
		"Made for long days outside.", "The fabric dries in minutes.", "It&rsquo;s light, and it packs small.",
		"Wash it cold &amp; let it dry flat.", "A pocket with a zip keeps your keys safe.", "Seams are taped against wind.",
		"Reflective details help at dusk.", "Our designers tested it through one winter.", "Fits close without pinching.",
		"Recycled fibres make up most of it.", "Repairs are free during two years.", "Colours may differ slightly.",
	}
)

// hiddenWords appear in most products' markup or URLs, but never in their visible text.
var hiddenWords = strings.Fields("com bull https jpg media strong href nbsp span style rsquo amp")

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

// catalogue generates a deterministic list of products with unique titles.
func catalogue() (all []product) {
	r := rand.New(rand.NewPCG(5, 6))
	taken := map[string]bool{}
	for len(all) < catalogueProducts {
		p := product{ID: itemID(len(all)), department: pick(r, departments), kind: pick(r, kinds), Size: pick(r, sizes)}
		p.Name = pick(r, lines) + " " + pick(r, qualities) + " " + p.kind
		if len(all) > 0 && r.IntN(3) == 0 {
			original := pick(r, all)
			p.Name, p.kind = variant(r, original.Name), original.kind
		}
		if taken[p.Name] {
			continue
		}

		taken[p.Name] = true
		p.Categories = "Default Category/" + p.department + "/" + p.kind + "s"
		p.Description = description(r, p.Name)
		p.Image = fmt.Sprintf("/media/catalog/%c/%d.jpg", 'a'+r.IntN(26), len(all))
		p.URL = fmt.Sprintf("https://shop.example.com/p/%d.html", len(all))
		all = append(all, p)
	}
	return all
}

// variant returns a longer title that contains title.
func variant(r *rand.Rand, title string) string {
	switch n := r.IntN(20); {
	case n < 6:
		return title + " -" + pick(r, sizes)
	case n < 8:
		return title + ` "` + pick(r, lines) + ` Edition"`
	case n < 9: // Marketplace sellers stuff their titles with keywords.
		for range 70 {
			title += " " + pick(r, qualities)
		}
		return title
	case n < 14:
		return "The " + title + " in " + pick(r, lines)
	}
	return title + " " + pick(r, []string{"II", "Pro", "Lite", "2.0"})
}

func description(r *rand.Rand, title string) string {
	var b strings.Builder
	b.WriteString(`<p style="margin:0">`)
	for range r.IntN(3) {
		fmt.Fprintf(&b, "Meet the <strong>%s</strong>.&nbsp;", title)
	}
	b.WriteString("</p>\n<p>")
	for range 1 << r.IntN(7) {
		fmt.Fprintf(&b, "&bull; <span>%s</span><br />", pick(r, sentences))
	}
	b.WriteString(`<a href="https://shop.example.com/care">Care</a></p>`)
	return b.String()
}

// shop evaluates search quality on the generated catalogue.
func (t *table) shop() error {
	e, err := openTidal()
	if err != nil {
		return err
	}
	defer func() { _ = e.close() }() // Its data is thrown away.

	products := catalogue()
	if err := e.stock(products); err != nil {
		return err
	}
	for _, row := range []struct {
		what   string
		floor  float64
		checks []check
	}{
		{"catalogue: a product is first for its own title", titleFloor, ownTitles(products)},
		{"catalogue: small words and possessives change no count", 1, smallWords(products)},
		{"catalogue: the products with a word as typed are first", 1, typedWords(products)},
		{"catalogue: no word of markup or links matches", 1, hidden()},
	} {
		share, err := e.passing(row.checks)
		if err != nil {
			return fmt.Errorf("%s: %w", row.what, err)
		}
		t.quality(row.what, row.floor, share, "")
	}
	return nil
}

// check is a query with expectations for its first page and match count.
type check struct {
	text  string
	holds func(page []string, matches int) bool
}

// ownTitles searches for each title as it is stored, and as a browser shows it.
func ownTitles(products []product) (all []check) {
	for _, p := range products {
		for _, text := range slices.Compact([]string{p.Name, html.UnescapeString(p.Name)}) {
			all = append(all, check{text: text, holds: func(page []string, _ int) bool { return len(page) > 0 && page[0] == p.ID }})
		}
	}
	return all
}

func smallWords(products []product) (all []check) {
	counts := map[[2]string]int{}
	for _, p := range products {
		counts[[2]string{p.kind, p.department}]++
	}

	for _, kind := range kinds {
		for _, department := range departments {
			for _, pattern := range []string{"%s for %s", "%[2]s's %[1]s", "a %s for the %s", "%s with a %s’s xylophone"} {
				text := strings.ToLower(fmt.Sprintf(pattern, kind, department))
				all = append(all, check{text: text, holds: func(_ []string, matches int) bool { return matches == counts[[2]string{kind, department}] }})
			}
		}
	}
	return all
}

func typedWords(products []product) (all []check) {
	for _, word := range strings.Fields("University Universal Organic Organizer Training Trainer Travel Traveller Rosé Rose") {
		having := map[string]bool{}
		for _, p := range products {
			having[p.ID] = slices.Contains(strings.Fields(p.Name), word)
		}
		all = append(all, check{text: strings.ToLower(word), holds: func(page []string, _ int) bool {
			return len(page) > 0 && !slices.ContainsFunc(page, func(id string) bool { return !having[id] })
		}})
	}
	return all
}

// hidden searches for each word in quotes, so that it is neither completed nor corrected.
func hidden() (all []check) {
	for _, word := range hiddenWords {
		all = append(all, check{text: `"` + word + `"`, holds: func(_ []string, matches int) bool { return matches == 0 }})
	}
	return all
}
