//go:build soak

package compat

import (
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// breaks has an example of each intended difference that the other drawn steps rarely or never meet. Each outcome contains only the
// result that differs, so that its permission hides nothing else.
var breaks = []struct {
	trait trait
	do    func(scratch) outcome
}{
	{boundsNamesByNumbers, func(c scratch) outcome {
		c.write(document{"maker": "1..2"})
		return c.search(apiKey, "filter=maker>=1")
	}},
	{boundsQuantities, func(c scratch) outcome {
		c.write(document{"discount": "5%"}, document{"discount": "25%"})
		return c.search(apiKey, "filter=discount>=20")
	}},
	{groupsByBlank, func(c scratch) outcome {
		c.write(document{"product": ""}, document{"product": ""})
		return c.search(apiKey, "distinct=product")
	}},
	{joinsNamesInArray, func(c scratch) outcome {
		c.write(document{"size": "S", "brand": "Acme"})
		c.awaitIndex(c.name)
		body := document{"collection": c.name, "facets": []string{"size,brand"}}
		return c.request(http.MethodPost, "/search", body).outcome("facets")
	}},
	{searchesListedNumber, func(c scratch) outcome {
		c.declare(document{"search": document{"fields": document{"ean": 1}}})
		c.write(document{"ean": 4006381333931})
		return c.search(apiKey, "q=4006381333931")
	}},
	{usesTokenWithUser, func(c scratch) outcome {
		c.write(document{}, document{})
		c.must(c.request(http.MethodPost, "/hardnegs", document{"collection": c.name, "user": "ann", "item": "a", "op": "hide"}))
		return c.search(c.token(api.Scope{Collections: []string{c.name}, User: "ann"}), "")
	}},
	{omitsPrivacySettings, func(c scratch) outcome {
		c.declare(document{"personal_feeds": false, "search": document{"fields": document{"title": 1}}})
		c.declare(document{})
		return c.settings(c.name).outcome("personal_feeds", "search.fields")
	}},
	{omitsCollectionInSource, func(c scratch) outcome {
		c.write(document{})
		c.must(c.request(http.MethodPost, "/sources/job?from=0&collection="+c.name, document{"kind": "delete", "item": "a"}))
		return c.items(c.name)
	}},
	{importsCodes, func(c scratch) outcome { return c.itemsOf("id,zip\na,10115\nb,80331\n") }},
	{importsUnits, func(c scratch) outcome { return c.itemsOf("id,weight\na,500 g\nb,750 g\n") }},
	{importsFloatIDs, func(c scratch) outcome { return c.itemsOf("id,title\n12901.0,Hat\n12902.0,Cap\n") }},
	{importsEscapedLineBreaks, func(c scratch) outcome { return c.itemsOf("id,description\na,\"Soft and long.\\nWool from Wales.\"\n") }},
	{importsFormulaGuards, func(c scratch) outcome { return c.itemsOf("id,offer\na,'-20% today\nb,none yet\n") }},
	{importsVariableProduct, func(c scratch) outcome {
		return c.itemsOf("ID,Type,SKU,Parent\n1,variable,tee,\n2,variation,tee-s,tee\n")
	}},
	{importsPlaceholderUser, func(c scratch) outcome {
		c.load("signals", "user,item,event\nNULL,a,view\nann,a,view\n")
		return c.request(http.MethodGet, "/users/NULL?consistency=linearizable&collection="+c.name, nil).outcome("interests")
	}},
	{importsNegativeSignalType, func(c scratch) outcome {
		c.load("signals", "user,item,event\nann,a,not_like\n")
		return c.request(http.MethodGet, "/users/ann?consistency=linearizable&collection="+c.name, nil).outcome("interests")
	}},
	{importsUnchangedItem, func(c scratch) outcome {
		c.load("items", "id,title\na,Hat\n")
		before := c.item("a").body["version"]
		c.load("items", "id,title\na,Hat\n")
		return outcome{Fields: document{"has a new version": c.item("a").body["version"] != before}}
	}},
	{syncsReturningItem, func(c scratch) outcome {
		const catalogue = "id,title\na,Hat\nb,Cap\n"
		c.load("items", catalogue)
		c.must(c.request(http.MethodPost, "/signals", document{"collection": c.name, "item": "b", "signal": "view"}))
		c.load("items", "id,title\na,Hat\n", "--delete-missing", "--confirm=1")
		c.load("items", catalogue)
		return outcome{Fields: document{"views": valueAt(c.item("b").body, "signals.view.count")}}
	}},
	{importsOverOwnSynonyms, func(c scratch) outcome {
		c.command("export NAME.ndjson --collection NAME")
		c.declare(document{"search": document{"synonyms": document{"tv": []string{"television"}}}})
		c.command("import export NAME.ndjson --yes")
		return outcome{Fields: document{"synonyms": toJSON(valueAt(c.settings(c.name).body, "search.synonyms"))}}
	}},
	{recreatesFeed, func(c scratch) outcome {
		c.command("feeds create NAME --kind item")
		c.command("feeds create NAME --collection NAME --yes")
		kinds := c.command("feeds show NAME -o json").body["kinds"]
		c.command("feeds remove NAME --confirm=NAME")
		return outcome{Fields: document{"kinds": toJSON(kinds)}}
	}},
}

// meetBreaks adds a step for each of breaks.
func (a *author) meetBreaks() {
	for _, b := range breaks {
		name := a.newName("break")
		a.add(step{text: string(b.trait) + ", in " + name, traits: []trait{b.trait}, do: func(s *side) outcome {
			c := scratch{s, name}
			c.declare(document{})
			result := b.do(c)
			c.must(s.request(http.MethodDelete, "/collections/"+name, nil))
			return result
		}})
	}
}

// scratch is a collection that exists for only one step. Its methods fail the test if a preparation is refused.
type scratch struct {
	*side
	name string
}

func (c scratch) must(r reply) reply {
	if r.refusal != "" {
		c.t.Fatalf("%s: %s: %s", c.name, r.refusal, r.detail)
	}
	return r
}

func (c scratch) declare(settings document) {
	c.must(c.request(http.MethodPut, "/collections/"+c.name, settings))
}

// write stores items with the ids a, b and so on.
func (c scratch) write(items ...document) {
	for i, item := range items {
		item["id"] = string(rune('a' + i))
	}
	c.must(c.request(http.MethodPost, "/items", inCollection(c.name, items)))
}

func (c scratch) item(id string) reply {
	return c.must(c.request(http.MethodGet, "/items/"+id+"?consistency=linearizable&collection="+c.name, nil))
}

func (c scratch) search(credential, query string) outcome {
	c.awaitIndex(c.name)
	page := c.must(c.requestAs(credential, http.MethodGet, "/search?collection="+c.name+"&"+query, nil))
	return outcome{Matches: slices.Sorted(slices.Values(idsOf(page.body)))}
}

// command runs a tidalctl command line, in which NAME stands for the collection's name.
func (c scratch) command(line string) reply {
	return c.must(c.run(strings.Fields(strings.ReplaceAll(line, "NAME", c.name))...))
}

// load imports a CSV file of items or signals.
func (c scratch) load(kind, content string, flags ...string) {
	c.writeFile(c.name+".csv", content)
	c.command("import " + kind + " NAME.csv --collection NAME --yes " + strings.Join(flags, " "))
}

// itemsOf imports a CSV file, and returns the stored items.
func (c scratch) itemsOf(content string) outcome {
	c.load("items", content)
	return c.items(c.name)
}
