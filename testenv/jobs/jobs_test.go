package jobs

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
)

// job is a request or a command line. In its texts, ID, USER, WORD and VECTOR stand for a value from the input, and SERIAL for the
// number of the repetition.
type job struct {
	name    string // a route or a command, and optionally a comma and a variant
	request string // the path and query, if they differ from the route's
	body    string
	args    string // of a command, after its name
	// isBulk marks a job that handles the whole collection, and so may grow with it.
	isBulk bool
}

func (j job) subject() string {
	subject, _, _ := strings.Cut(j.name, ",")
	return subject
}

// route returns the method and the path of a request. isRoute is false for a command.
func (j job) route() (method, path string, isRoute bool) {
	method, path, isRoute = strings.Cut(j.subject(), " /")
	return method, cmp.Or(j.request, "/"+path), isRoute
}

const inShop = " --collection shop"

// jobs run in this order, and later ones use what earlier ones have written.
var jobs = []job{
	{name: "import items", args: "items.ndjson --yes" + inShop, isBulk: true},
	{name: "import signals", args: "signals.ndjson --yes" + inShop, isBulk: true},
	{name: "import embeddings", args: "embeddings.ndjson --yes" + inShop, isBulk: true},
	{name: "import items, nightly sync", args: "items.ndjson --delete-missing --yes" + inShop, isBulk: true},

	{name: "GET /items/{id}", request: "/items/ID?collection=shop"},
	{name: "GET /items", request: "/items?collection=shop&filter=price:SERIAL"},
	{name: "GET /users/{id}", request: "/users/USER?collection=shop"},
	{name: "GET /collections"},
	{name: "GET /collections/{name}", request: "/collections/shop"},
	{name: "GET /feed", request: "/feed?collection=shop&filter=tags:tagSERIAL"},
	{name: "GET /feed, personalized", request: "/feed?collection=shop&user=USER"},
	{name: "GET /feed, similar", request: "/feed?collection=shop&like=ID"},
	{name: "GET /search", request: "/search?collection=shop&q=WORD"},
	{name: "GET /search, shop page", request: "/search?collection=shop&q=WORD&facets=brand,tags&distinct=product&facet_count=groups&highlight=*"},
	{name: "GET /search, all facets", request: "/search?collection=shop&facets=brand,tags"},
	{name: "POST /search", body: `{"collection":"shop","vector":VECTOR}`},
	{name: "POST /multi", body: `{"requests":[
		{"route":"search","params":{"collection":"shop","q":"WORD"}},
		{"route":"feed","params":{"collection":"shop","user":"USER"}}]}`},

	{name: "items list", args: "--limit 1000" + inShop},
	{name: "items show", args: "ID" + inShop},
	{name: "users show", args: "USER" + inShop},
	{name: "search", args: "WORD" + inShop},
	{name: "recommend", args: "--user USER" + inShop},
	{name: "collections list"},
	{name: "collections show", args: "shop"},

	{name: "export", args: "exportSERIAL.ndjson" + inShop, isBulk: true},
	{name: "export, all collections", args: "all.ndjson", isBulk: true},
	{name: "export, CSV", args: "items.csv" + inShop, isBulk: true},
	{name: "verify", isBulk: true},
	{name: "backup save", args: "store", isBulk: true},
	{name: "backup verify", args: "store", isBulk: true},
	{name: "backup copy", args: "store second-store", isBulk: true},
	{name: "backup restore", args: "store --as restored --yes" + inShop, isBulk: true},
	{name: "items delete", args: "--filter price:0..499 --collection restored --confirm restored", isBulk: true},
	{name: "collections delete", args: "restored --confirm restored", isBulk: true},
	{name: "evaluate", args: "signals.ndjson", isBulk: true},

	{name: "rules set", args: "ruleSERIAL --query WORD --pin ID:1 --yes" + inShop},
	{name: "rules list", args: inShop},
	{name: "rules show", args: "ruleSERIAL" + inShop},
	{name: "rules remove", args: "ruleSERIAL --yes" + inShop},
	{name: "collections create", args: "createdSERIAL"},
	{name: "collections set", args: "createdSERIAL --signal like=SERIAL --yes"},
	{name: "items set", args: "ID price=SERIAL --yes" + inShop},
	{name: "users delete", args: "USER --confirm USER" + inShop},

	{name: "PUT /feeds/{name}", request: "/feeds/feedSERIAL", body: `{}`},
	{name: "GET /feeds"},
	{name: "GET /feeds/{name}", request: "/feeds/feedSERIAL"},
	{name: "POST /items", body: `{"collection":"shop","id":"newSERIAL","title":"WORD"}`},
	{name: "PATCH /items/{id}", request: "/items/ID?collection=shop", body: `{"price":SERIAL}`},
	{name: "POST /signals", body: `{"collection":"shop","item":"ID","user":"USER","signal":"view"}`},
	{name: "POST /embeddings", body: `{"collection":"shop","item":"ID","vector":VECTOR}`},
	{name: "POST /hardnegs", body: `{"collection":"shop","item":"ID","user":"USER","op":"hide"}`},
	{name: "POST /ingest", body: `{"kind":"signal","collection":"shop","item":"ID","user":"USER","signal":"view"}`},
	{name: "POST /sources/{name}", request: "/sources/sourceSERIAL?collection=shop&from=0", body: `{"kind":"signal","item":"ID","signal":"view"}` + "\n"},
	{name: "GET /sources", request: "/sources?collection=shop"},
	{name: "GET /sources/{name}", request: "/sources/sourceSERIAL?collection=shop"},
	{name: "DELETE /sources/{name}", request: "/sources/sourceSERIAL?collection=shop"},
	{name: "GET /feeds/{name}/events", request: "/feeds/default/events?limit=10"},
	{name: "feeds list"},
	{name: "DELETE /feeds/{name}", request: "/feeds/feedSERIAL"},
	{name: "PUT /collections/{name}", request: "/collections/putSERIAL", body: `{}`},
	{name: "PATCH /collections/{name}", request: "/collections/putSERIAL", body: `{"half_life":"48h"}`},
	{name: "DELETE /collections/{name}", request: "/collections/putSERIAL"},
	{name: "DELETE /users/{id}", request: "/users/USER?collection=shop"},
	{name: "DELETE /items/{id}", request: "/items/newSERIAL?collection=shop"},
	{name: "POST /deletions", body: `{"collection":"shop","ids":["ID"]}`},
	{name: "import export", args: "export0.ndjson --merge --yes", isBulk: true},
}

// withoutJob gives the reasons why some data routes and commands have no job.
var withoutJob = map[string][]string{
	"the sharded input runs the same handlers": {
		"POST /sharded/items", "POST /sharded/signals", "POST /sharded/embeddings", "GET /sharded/feed", "GET /sharded/search", "POST /sharded/search",
	},
	"it runs until it is stopped, and has its own benchmark": {
		"POST /feeds/{name}/subscribe", "POST /feeds/{name}/checkpoint", "feeds follow", "feeds forward", "backup follow", "backup agent", "bench",
	},
	"it needs a second cluster, and shares its code with export and import export": {"copy"},
	"it reads or writes a single feed":                                             {"feeds create", "feeds show", "feeds pause", "feeds resume", "feeds rewind", "feeds remove"},
	"it does not read the backed-up data":                                          {"backup list", "backup log", "backup prune", "backup enable", "backup disable"},
}

func TestJobs_CoverTheDataRoutesAndCommands(t *testing.T) {
	var listed []string
	for _, j := range jobs {
		listed = append(listed, j.subject())
	}
	for _, subjects := range withoutJob {
		listed = append(listed, subjects...)
	}

	existing := slices.Concat(dataRoutes(t), dataCommands())
	for _, subject := range existing {
		if !slices.Contains(listed, subject) {
			t.Errorf("%q has no job; add one, or a reason to withoutJob", subject)
		}
	}
	for _, subject := range listed {
		if !slices.Contains(existing, subject) {
			t.Errorf("%q is not a data route or command", subject)
		}
	}
}

// dataRoutes returns the routes that are not for operating a cluster or a fleet. ROUTES.md is generated from the route table.
func dataRoutes(t *testing.T) (routes []string) {
	t.Helper()
	table, err := os.ReadFile("../../daemon/server/httpd/ROUTES.md")
	if err != nil {
		t.Fatal(err)
	}

	row := regexp.MustCompile("(?m)^\\| `([A-Z]+ /[^`]*)` \\|")
	operational := regexp.MustCompile(` /(cluster|internal|fleet|api|openapi|healthz|readyz)\b`)
	for _, match := range row.FindAllStringSubmatch(string(table), -1) {
		if !operational.MatchString(match[1]) {
			routes = append(routes, match[1])
		}
	}
	return routes
}

// dataCommands returns the commands that work with data, move it, back it up or verify it.
func dataCommands() (names []string) {
	streams, _, _ := iostreams.Test()
	root := ctl.NewRoot(&ctl.Factory{IO: streams, Env: func(string) string { return "" }}, verbs.All)

	var collect func(cmd *cobra.Command)
	collect = func(cmd *cobra.Command) {
		if !cmd.HasSubCommands() && !cmd.Hidden {
			names = append(names, strings.TrimPrefix(cmd.CommandPath(), "tidalctl "))
		}
		for _, child := range cmd.Commands() {
			collect(child)
		}
	}

	for _, cmd := range root.Commands() {
		isInDataGroup := cmd.GroupID == ctl.GroupData || cmd.GroupID == ctl.GroupMove
		if isInDataGroup || cmd.Name() == "backup" || cmd.Name() == "verify" {
			collect(cmd)
		}
	}
	return names
}
