//go:build soak

package compat

import (
	"encoding/csv"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/tidaldb/tidal/testenv/files"
)

// command is a call of tidalctl.
type command struct {
	args   []string
	fields []string // of its JSON output, which must keep their values
}

func commandOf(line string, fields ...string) command {
	return command{args: strings.Fields(line), fields: fields}
}

func (c command) step() step {
	return step{text: "tidalctl " + strings.Join(c.args, " "), do: func(s *side) outcome {
		return s.run(c.args...).outcome(c.fields...)
	}}
}

// addCommand adds a command that must succeed.
func (a *author) addCommand(c command) { a.add(c.step()) }

// addRepeatedCommand also repeats the command, as a script does that was interrupted.
func (a *author) addRepeatedCommand(c command) {
	a.addCommand(c)

	again := c.step()
	again.text += ", again"
	again.mayBeRefused = true
	a.add(again)
}

// guides has the commands of the guides that work on one running member. NAME stands for a collection, and NEW for a new name.
var guides = [][]command{
	{commandOf("wait --for=healthy"), commandOf("status -o json", "leader"), commandOf("members list -o json", "members.name", "members.role")},
	{commandOf("upgrade status -o json", "state"), commandOf("explain not_leader"), commandOf("requests"), commandOf("events")},
	{
		commandOf("collections create NEW --half-life 24h --signal view=1 --signal share=20"),
		commandOf("collections set NEW --half-life 30d --signal share=5"),
		commandOf("collections show NEW -o json", "half_life", "signals", "search", "history_retention", "sharded"),
		commandOf("collections delete NEW --confirm=NEW"),
	},
	{
		commandOf("items set NEW title=Heat cost=8.1 --replace --yes --collection NAME"),
		commandOf("items set NEW rating=8.1 --unset cost --yes --collection NAME"),
		commandOf("items show NEW --collection NAME -o json", "id", "attrs"),
		commandOf("items list --filter rating:8.. --fields title,rating --limit 3 --collection NAME -o json", "items.id", "items.attrs"),
		commandOf("items delete --filter title:Heat --collection NAME --confirm=NAME"),
	},
	{
		commandOf("search --filter cost:10..900 --facets brand --sort cost:desc --collection NAME -o json", "results.id", "matches", "facets"),
		commandOf("search kettle --highlight title --collection NAME"),
		commandOf("recommend --user u1 --limit 1 --collection NAME"),
	},
	{
		commandOf("users show u2 --limit 2 --collection NAME -o json", "user", "personal_feeds"),
		commandOf("users delete u4 --all-collections --confirm=u4"),
	},
	{
		commandOf("feeds create NEW --kind item,delete"),
		commandOf("feeds show NEW -o json", "name", "kinds", "mode", "paused"),
		commandOf("feeds rewind NEW --after snapshot --yes"),
		commandOf("feeds list"),
		commandOf("feeds remove NEW --confirm=NEW"),
	},
	{
		commandOf("backup save NEW"),
		commandOf("backup list NEW"),
		commandOf("backup verify NEW -o json", "ok"),
		commandOf("backup copy NEW NEW-copy"),
		commandOf("backup prune NEW --keep 1 --dry-run"),
		commandOf("backup prune NEW --keep 1 --yes"),
		commandOf("backup restore NEW -o json", "ok"),
	},
	{
		commandOf("export NEW.csv --collection NAME -o json", "records", "format"),
		commandOf("import items NEW.csv --collection NEW --unguard --list colours --dry-run -o json", "items.rows", "items.new"),
	},
	{commandOf("keys new NEW --roles read,write"), commandOf("init NEW db1.example db2.example db3.example")},
}

func (a *author) runCommand() {
	name := a.anyCollection().name
	names := strings.NewReplacer("NAME", name, "NEW", a.newName("n"))

	a.add(step{text: "wait for the index of " + name, do: func(s *side) outcome {
		s.awaitIndex(name)
		return outcome{}
	}})
	for _, c := range guides[a.nextRow(len(guides))] {
		a.addRepeatedCommand(commandOf(names.Replace(strings.Join(c.args, " ")), c.fields...))
	}
}

// importedRows is how many rows of the table of package files a file has.
const importedRows = 30

// itemFiles are files that a nightly job imports, each into its own collection.
var itemFiles = []struct {
	name, flags, content string
	traits               []trait
}{
	{name: "table.csv", flags: "--list colours", content: tableAsCSV(time.RFC3339, listWithBars)},
	{name: "json-lists.csv", flags: "--list colours", content: tableAsCSV(time.DateTime, listAsJSON)},
	{name: "arrays.csv", flags: "--list colours", content: "id,colours\np1,\"{red,\"\"dark blue\"\"}\"\np2,{}\np4,null\np3,red|blue\n"},
	{name: "brackets.csv", flags: "--list colours", content: "id,colours\np1,\"[red, blue]\"\np2,[sale]|red\np3,red|blue\n"},
	{
		name: "local-times.csv", flags: "--time-zone Asia/Tokyo",
		content: tableAsCSV(time.DateTime, func([]string) string { return "" }),
	},
	{name: "mongo.ndjson", flags: "--id-column _id.$oid", content: files.MongoExport(importedRows, false)},
	{
		name:    "shopify.csv",
		content: "Title,URL handle,SKU,Option1 name,Option1 value,Price\nScarf,scarf,SC-S,Size,S,30\n,scarf,SC-L,,L,32\nCap,cap,CA-1,Size,M,9\n",
	},
	{
		name:    "placeholders.csv",
		content: "id,cost,added,zip\np1,12.50,2025-03-09,01234\np2,N/A,0000-00-00,10115\np3,NULL,NULL,(not set)\n",
		traits:  []trait{hasMissingCode},
	},
}

func listWithBars(values []string) string { return strings.Join(values, "|") }

func listAsJSON(values []string) string { return toJSON(append([]string{}, values...)) }

func tableAsCSV(timeLayout string, list func([]string) string) string {
	records := [][]string{{"id", "brand", "price", "added", "colours"}}
	for _, row := range tableRows[:importedRows] {
		added := ""
		if !row.Added.IsZero() {
			added = row.Added.Format(timeLayout)
		}
		records = append(records, []string{row.ID, row.Brand, row.Price, added, list(row.Colours)})
	}

	var file strings.Builder
	_ = csv.NewWriter(&file).WriteAll(records) // A builder does not fail.
	return file.String()
}

// importFile imports items into a new collection twice, and reads them after each import.
func (a *author) importFile() {
	file := itemFiles[a.nextRow(len(itemFiles))]
	name := a.newName("imported")
	load := strings.Fields(fmt.Sprintf("import items %s --collection %s --yes -o json %s", file.name, name, file.flags))

	a.addFile(file.name, file.content)
	for range 2 {
		a.inviteUpgrade()

		// The items are compared only if the release takes all rows.
		a.add(step{text: "tidalctl " + strings.Join(load, " "), mayBeRefused: true, traits: file.traits, do: func(s *side) outcome {
			loaded := s.run(load...).outcome("result.imported", "result.refused")
			if loaded.Refusal != "" {
				return loaded
			}

			stored := s.items(name)
			maps.Copy(stored.Fields, loaded.Fields)
			return stored
		}})
	}
	a.addRequest(http.MethodDelete, "/collections/"+name, nil)
}

// importEvents imports a file of events, and again after a row was appended to it.
func (a *author) importEvents() {
	name := a.anyCollection().name
	file := a.newName("events") + ".csv"
	events := "user,item,event\nann,i001,view\nbob,i002,view\n"

	for _, content := range []string{events, events + "eve,i001,view\n"} {
		a.addFile(file, content)
		a.inviteUpgrade()
		a.addCommand(commandOf("import signals "+file+" --yes -o json --collection "+name, "result.imported", "result.skipped"))
	}
}

func (a *author) addFile(name, content string) {
	a.add(step{text: fmt.Sprintf("write %s: %.200q", name, content), do: func(s *side) outcome {
		s.writeFile(name, content)
		return outcome{}
	}})
}
