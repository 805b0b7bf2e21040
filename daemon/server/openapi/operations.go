package openapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// sourcesPage is the page size for GET /sources.
const sourcesPage = 1000

// anyText describes a parameter or header that accepts any string.
func anyText(description string) object {
	return object{"description": description, "schema": object{"type": "string"}}
}

// repeatable describes a string parameter that may be repeated.
func repeatable(description string) object {
	return object{"description": description, "schema": object{"type": "array", "items": object{"type": "string"}}}
}

// choice describes a parameter that must be one of words.
func choice(description string, words ...string) object {
	return object{"description": description, "schema": object{"type": "string", "enum": words}}
}

// flag describes a parameter that is true or false.
func flag(description string) object { return choice(description, "true", "false") }

// number describes a parameter that takes an integer from least to most.
func number(description string, least, most uint64) object {
	return object{"description": description, "schema": object{"type": "integer", "minimum": least, "maximum": most}}
}

// inHeader turns parameter p into a request header with the given name.
func inHeader(name string, p object) object {
	p["name"], p["in"] = name, "header"
	return p
}

// parameterOf describes rt's query parameter name. It uses the shared description in known, unless the values
// or the meaning differ for this route. TestOpenAPI_ParametersAreAccepted in package httpd checks each limit
// and value against a member.
func parameterOf(rt Route, name string, known map[string]object) (object, bool) {
	limit := func(what string, least, most, def uint64) object {
		return number(fmt.Sprintf("the maximum number of %s; default %d", what, def), least, most)
	}
	const ack = "when the write is acknowledged: once a majority has stored it and it is applied (quorum, the default unless replication.ack overrides it), or once it is on the leader's disk (leader)"
	if name == "ack" && (rt.Path == "/signals" || rt.Path == "/hardnegs") {
		return choice(ack+"; local waits only for this member's disk, and works even during a network partition", api.AckQuorum, api.AckLeader, api.AckLocal), true
	}
	if name == "ack" {
		return choice(ack, api.AckQuorum, api.AckLeader), true
	}
	switch rt.Method + " " + rt.Like + "?" + name {
	case "GET /feed?limit":
		return limit("results", 1, api.MaxFeedLimit, api.DefaultFeedLimit), true
	case "GET /search?limit":
		return limit("results", 0, api.MaxFeedLimit, api.DefaultFeedLimit), true
	case "GET /items?limit", "GET /users/{id}?limit":
		return limit("items", 1, api.MaxListLimit, api.DefaultListLimit), true
	case "GET /sources?limit":
		return limit("sources", 1, sourcesPage, sourcesPage), true
	case "GET /feeds/{name}/events?limit":
		return limit("changes", 1, api.MaxEventsLimit, api.DefaultEventsLimit), true
	case "GET /fleet/clusters/{name}/events?limit":
		return limit("events", 1, api.MaxEventsLimit, api.DefaultEventsLimit), true
	case "GET /api/v2/events?limit", "GET /api/v2/events/changes?limit":
		return limit("clusters", 1, api.MaxSnapshotLimit, api.DefaultSnapshotLimit), true
	case "GET /fleet/status?limit":
		return limit("rows", 0, api.MaxFleetRowsLimit, api.DefaultFleetRowsLimit), true
	case "GET /search?order":
		return choice("the ranking: new (newest first), trending (rising activity), personal (personalized for the user) or near (closest first); default: by relevance",
			api.OrderNew, api.OrderTrending, api.OrderPersonal, api.OrderNear), true
	case "GET /search?user":
		return anyText("the user whose hidden items are excluded, and for whom order=personal personalizes the results"), true
	case "GET /feeds/{name}/events?include":
		return choice(known[name]["description"].(string), api.IncludeInteractions, api.IncludeAll), true
	case "GET /feeds/{name}/events?collection", "POST /feeds/{name}/subscribe?collection":
		return anyText("only changes to this collection; default: all"), true
	case "DELETE /users/{id}?collection":
		return anyText("the collection, or * for every collection; required if the key can see several collections"), true
	case "GET /api/v2/events/changes?after":
		return anyText("where to start: the next_cursor from the last page of GET /api/v2/events, or from this route"), true
	case "GET /fleet/clusters/{name}/events?after":
		return anyText("the next value from the previous page, to get older events"), true
	}
	p, ok := known[name]
	return p, ok
}

// headersOf returns the component names of rt's route-specific request headers.
func headersOf(rt Route) []string {
	switch rt.Method + " " + rt.Like {
	case "POST /items", "POST /signals", "POST /embeddings", "POST /hardnegs", "PATCH /items/{id}", "DELETE /items/{id}", "POST /deletions",
		"DELETE /users/{id}":
		return []string{"IdempotencyKey"}
	case "POST /ingest", "POST /feeds/{name}/subscribe":
		return []string{"Duplex"}
	case "GET /cluster/events", "GET /feeds/{name}/events":
		return []string{"LastEventID"}
	}
	return nil
}

// details generates an operation's description from the route tables.
func details(rt Route, d described) string {
	all := []string{d.summary + "."}
	if d.array {
		all = append(all, fmt.Sprintf("The body is one record, or an array of up to %d. An array can partially succeed, in which case the response lists the rejected records in `refused`.", api.MaxRecords))
	}
	if rt.Method == http.MethodPost && rt.Like == "/items" {
		all = append(all, "A single item gets 201 if it is new and 200 if it replaces another, except in a sharded collection, where both get 200. "+
			"To tell them apart there, send `If-None-Match: *`, which fails with 412 if the item exists.")
	}
	if rt.MaxBody > 0 {
		all = append(all, fmt.Sprintf("The body is limited to %d bytes.", rt.MaxBody))
	}
	if d.lines {
		all = append(all, "The response contains one JSON object per line.")
	}
	if slices.Contains(headersOf(rt), "LastEventID") {
		all = append(all, "Send `Accept: text/event-stream` to get server-sent events instead.")
	}
	if rt.Role != "" {
		all = append(all, fmt.Sprintf("If the cluster uses API keys, the `%s` role grants access.", rt.Role))
	}
	return strings.Join(all, " ")
}
