//go:build soak

package compat

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/testenv/files"
	"github.com/tidaldb/tidal/testenv/shapes"
)

var (
	// plainWords are the words that a reader sees. None of them is in the markup or the links of the texts.
	plainWords = strings.Fields(`apron kettle lantern hammock blanket teapot satchel ladle trowel easel
		linen copper walnut enamel woollen folding striped running garden kitchen café jalapeño`)
	owners = []string{"Baker", "Potter", "Women", "Sailor"}

	// markupWords are only in markup and links, so the analysis decides whether an item has them.
	markupWords = strings.Fields("kilnworks glazes fernhill shipping teaser nowrap eacute reviewed swatch https")

	// bodies are descriptions as shops, wikis and bookmarks have them. Each ~ stands for a plain word.
	bodies = []string{
		`A ~ for the ~ and the ~. Made of ~, with a ~ lining.`,
		`<p class="teaser">The <b>~</b> of ~</p><ul><li>~ &amp; ~</li><li>Caf&eacute; ~</li></ul>`,
		`<div style="white-space:nowrap">~<br>~</div><!-- reviewed in May --><img src="/img/swatch.png" alt="">`,
		`&lt;p class=&quot;teaser&quot;&gt;~ and ~&lt;/p&gt;`,
		"## Care of the ~\n\n- Wash the **~** by hand\n- See [the ~ guide](https://kilnworks.example/glazes)\n\n![~](img/swatch.jpg)",
		"Use `List<String>` for a ~, if a<b.\n\n> The ~ is 2x4x8 or 12 V, model KT-204-DRE.",
		`Saved from https://kilnworks.example/glazes?page=2 for the ~ of ~`,
		`Ask help@fernhill.example or see www.fernhill.example/shipping about the ~'s ~.`,
		`<!-- an open comment before the ~ and the ~`,
		`~ 東京の台所 ~ Größe`,
	}

	// oddNames have the characters that a filter must quote or escape.
	oddNames = []string{
		"O'Dell", "Pine, Ltd", "Tri-Fold", `C:\new\table`, `12" (30 cm)`, "a|b", "1..2", "50%",
		"Trick or Treat", "x{y}", "*", " padded ", "two\nlines",
	}

	tableRows = files.Rows()
)

func searchedFields() document { return document{"title": 3, "body": 1, "brand": 1} }

func (a *author) plainWord() string { return pick(a.Rand, plainWords...) }

func (a *author) drawTitle() string {
	capital := func(word string) string { return strings.ToUpper(word[:1]) + word[1:] }
	first, second := capital(a.plainWord()), capital(a.plainWord())
	return pick(a.Rand,
		first+" "+second,
		first+"-"+second,
		first+" for the "+second,
		fmt.Sprint(first, " ", 1900+a.IntN(120)),
		pick(a.Rand, owners...)+"'s "+first,
		pick(a.Rand, owners...)+"’s "+first+" "+second)
}

func (a *author) drawBody() string {
	var body strings.Builder
	for i, part := range strings.Split(pick(a.Rand, bodies...), "~") {
		if i > 0 {
			body.WriteString(a.plainWord())
		}
		body.WriteString(part)
	}
	return body.String()
}

// attribute is a path that items have, and that filters and sorts name.
type attribute struct {
	path string
	draw func(a *author, row files.Row) any // nil: the item lacks it
}

// maker has the values that need escapes.
var maker = attribute{path: "maker", draw: func(a *author, _ files.Row) any { return pick(a.Rand, oddNames...) }}

var attributes = []attribute{
	{path: "brand", draw: func(_ *author, row files.Row) any { return row.Brand }},
	maker,
	{path: "colours", draw: func(_ *author, row files.Row) any { return row.Colours }},
	{path: "cost", draw: drawCost},
	{path: "rating", draw: drawRating},
	{path: "released", draw: drawDate},
	{path: "added", draw: timeAs(time.RFC3339Nano)},
	{path: "updated", draw: timeAs(time.DateTime)},
	{path: "logged", draw: timeAs("2006-01-02 15:04:05.999-07", "2006-01-02T15:04:05-0700", time.RFC3339)},
	{path: "in_stock", draw: func(a *author, _ files.Row) any { return a.chance(70) }},
}

// drawCost returns a number in one of its spellings.
func drawCost(a *author, row files.Row) any {
	if row.Price == "" {
		return nil
	}
	return pick[any](a.Rand, row.Price, json.Number(row.Price), a.IntN(50), json.Number("1e3"), json.Number("9007199254740993"), -0.5)
}

// drawRating returns a number, or what stands for a missing one.
func drawRating(a *author, _ files.Row) any {
	return pick[any](a.Rand, a.IntN(10), a.IntN(10), "7.5", "", "Not yet rated", false, []any{a.IntN(10), "n/a"})
}

// drawDate returns a day or a month.
func drawDate(a *author, _ files.Row) any {
	day := time.Date(2024, 1, 1+a.IntN(900), 0, 0, 0, 0, time.UTC)
	return day.Format(pick(a.Rand, time.DateOnly, time.DateOnly, "2006-01"))
}

// timeAs draws times in one of the layouts. Those with a zone are in several zones.
func timeAs(layouts ...string) func(*author, files.Row) any {
	return func(a *author, row files.Row) any {
		if row.Added.IsZero() {
			return nil
		}

		layout := pick(a.Rand, layouts...)
		if layout == time.DateTime {
			return row.Added.Format(layout)
		}
		return row.Added.In(time.FixedZone("", 3600*pick(a.Rand, 0, 0, -8, 9))).Format(layout)
	}
}

// drawItem returns an item with the values of a row of package files, with texts, and with the attributes of a shape.
func (a *author) drawItem(number int) document {
	shape := pick(a.Rand, shapes.All...)
	item := shape.Item(number, max(shape.Largest/150, 10), a.IntN(3))

	item["id"] = fmt.Sprintf("i%03d", number)
	item["title"] = a.drawTitle()
	item["body"] = a.drawBody()
	if a.chance(30) {
		item["url"] = "https://fernhill.example/shipping/" + fmt.Sprint(number)
	}

	row := pick(a.Rand, tableRows...)
	for _, attr := range attributes {
		if value := attr.draw(a, row); value != nil {
			item[attr.path] = value
		}
	}
	return decodeObject([]byte(toJSON(item)))
}

// drawItems returns items with consecutive numbers. After a title with a possessive, the next item has the same title without it.
func (a *author) drawItems(first, count int) (items []document) {
	former := ""
	for number := first; number < first+count; number++ {
		item := a.drawItem(number)
		if strings.Contains(former, "'s") {
			item["title"] = strings.Replace(former, "'s", "", 1)
		}
		former = item["title"].(string)
		items = append(items, item)
	}
	return items
}

// anyAttribute returns one of attributes, or less often the path of a shape, whose values can be of any kind.
func (a *author) anyAttribute() attribute {
	if a.chance(80) {
		return pick(a.Rand, attributes...)
	}
	return attribute{path: pick(a.Rand, shapes.All...).Path}
}

// anyValue returns the text of a value that an item of the collection has had at a path.
func (a *author) anyValue(c *collection, path string) string {
	start := a.IntN(len(c.items))
	for i := range c.items {
		value := valueAt(c.items[(start+i)%len(c.items)], path)
		for list, isList := value.([]any); isList && len(list) > 0; list, isList = value.([]any) {
			value = pick(a.Rand, list...)
		}

		switch value.(type) {
		case string, json.Number, bool:
			return fmt.Sprint(value)
		}
	}
	return "none"
}
