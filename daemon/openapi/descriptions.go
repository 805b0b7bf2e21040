package openapi

import (
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change"
)

// described is what the OpenAPI document says of a route beyond the table of routes.
type described struct {
	summary string
	body    any         // a value of its type; nil: none
	array   bool        // an array of bodies is taken too
	answers map[int]any // by status, a value of its type; nil: no body
	lines   bool        // the answer is one JSON object a line
}

// item is an item as it is written: an id, a collection, and attributes of any name.
type item struct {
	ID         string `json:"id" minLength:"1" maxLength:"256"`
	Collection string `json:"collection,omitempty" minLength:"1" maxLength:"256"`
}

// line is a line of a stream of records: a record, and its kind.
type line struct {
	Kind string `json:"kind" enum:"signal,item,embedding,hardneg,delete,delete_user"`
	Key  string `json:"key,omitempty" minLength:"1" maxLength:"256"`
}

// aFile is a body of any bytes.
type aFile struct{}

// oneOf is a body that has one of several shapes, values of their types.
type oneOf []any

// descriptions has one row for every route but those that members use among themselves; Document compares
// them both ways.
func descriptions() map[string]described {
	written := func(single int, value any) map[int]any {
		return map[int]any{single: value, http.StatusOK: api.Written{}, http.StatusAccepted: api.Written{}}
	}
	orTaken := func(single int, value any) map[int]any {
		all := written(single, value)
		all[http.StatusAccepted] = oneOf{api.Written{}, api.Taken{}}
		return all
	}
	return map[string]described{
		"POST /items":                       {"Write items, each whole", item{}, true, written(http.StatusCreated, api.Written{}), false},
		"GET /items/{id}":                   {"Read an item with its totals", nil, false, map[int]any{200: api.ItemAnswer{}, 304: nil}, false},
		"GET /items":                        {"List items in the order of their ids", nil, false, map[int]any{200: api.ItemList{}}, false},
		"PATCH /items/{id}":                 {"Change some attributes of an item, by a JSON Merge Patch", map[string]any{}, false, map[int]any{200: api.Written{}}, false},
		"POST /deletions":                   {"Delete items by their ids or by a filter, or count them", api.DeletionRequest{}, false, map[int]any{200: api.Deletion{}}, false},
		"GET /users/{id}":                   {"Read the interactions and the hidden items of a user", nil, false, map[int]any{200: api.UserHistory{}}, false},
		"DELETE /users/{id}":                {"Delete what a collection stores about a user: interactions and hidden items", nil, false, map[int]any{204: nil}, false},
		"DELETE /items/{id}":                {"Delete an item with its totals and its embedding", nil, false, map[int]any{204: nil, 202: nil}, false},
		"POST /signals":                     {"Count signals", api.Signal{}, true, orTaken(http.StatusNoContent, nil), false},
		"POST /embeddings":                  {"Write embeddings", api.Embedding{}, true, written(http.StatusNoContent, nil), false},
		"POST /hardnegs":                    {"Hide items from a user, or show them again", api.HardNeg{}, true, orTaken(http.StatusNoContent, nil), false},
		"POST /ingest":                      {"Write records, one a line, and receive an acknowledgement for each", line{}, false, map[int]any{200: oneOf{api.Ack{}, api.StreamEnd{}}}, true},
		"POST /sources/{name}":              {"Write the next lines of a source, exactly once", line{}, false, map[int]any{200: api.Ack{}}, false},
		"GET /sources":                      {"List the sources of a collection", nil, false, map[int]any{200: api.Sources{}}, false},
		"GET /sources/{name}":               {"Read how far a source is loaded", nil, false, map[int]any{200: api.Source{}}, false},
		"DELETE /sources/{name}":            {"Delete the position of a source, so that its lines can be loaded again", nil, false, map[int]any{204: nil}, false},
		"PUT /collections/{name}":           {"Declare a collection", api.Schema{}, false, map[int]any{200: api.Declared{}, 201: api.Declared{}, 202: api.Declared{}}, false},
		"GET /collections":                  {"List the collections with their sizes", nil, false, map[int]any{200: api.Collections{}}, false},
		"PATCH /collections/{name}":         {"Change settings of a collection with a JSON Merge Patch", map[string]any{}, false, map[int]any{200: api.CollectionAnswer{}}, false},
		"DELETE /collections/{name}":        {"Delete a collection with all its data", nil, false, map[int]any{200: api.CollectionAnswer{}}, false},
		"GET /collections/{name}":           {"Read the schema of a collection", nil, false, map[int]any{200: api.CollectionAnswer{}, 304: nil}, false},
		"GET /feed":                         {"Read the best ranked items", nil, false, map[int]any{200: api.FeedAnswer{}}, false},
		"GET /search":                       {"Find items by their text and attributes", nil, false, map[int]any{200: api.SearchAnswer{}}, false},
		"POST /search":                      {"Find items, with the parameters in the body", api.SearchRequest{}, false, map[int]any{200: api.SearchAnswer{}}, false},
		"GET /cluster/status":               {"See the cluster as this member does, a row for every member", nil, false, map[int]any{200: api.Status{}}, false},
		"GET /cluster/status/local":         {"See this member as it sees itself", nil, false, map[int]any{200: api.LocalStatus{}}, false},
		"GET /cluster/members":              {"Read the membership", nil, false, map[int]any{200: api.Members{}}, false},
		"POST /cluster/join":                {"Admit a member", api.JoinRequest{}, false, map[int]any{200: api.Joined{}}, false},
		"POST /cluster/seeds":               {"Name the cluster that this member should join", api.SeedRequest{}, false, map[int]any{200: api.Seeded{}}, false},
		"POST /cluster/members/promote":     {"Make a learner or a non-voter a voter", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"POST /cluster/members/remove":      {"Remove a member for good", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"POST /cluster/members/demote":      {"Make a member a non-voter", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"POST /cluster/members/replace":     {"Let a member come back with an empty disk", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"GET /cluster/why/{member}":         {"See which gates hold a member back", nil, false, map[int]any{200: api.Why{}}, false},
		"GET /cluster/vitals":               {"See the load, the latency and the resource usage of the last five minutes", nil, false, map[int]any{200: api.VitalsSeries{}}, false},
		"GET /cluster/requests":             {"See this member's requests by route, collection, key and error code", nil, false, map[int]any{200: api.Requests{}}, false},
		"GET /cluster/logs":                 {"Read the last lines of this member's log", nil, false, map[int]any{200: api.Logs{}}, false},
		"GET /cluster/config":               {"See this member's settings and credentials, without secrets", nil, false, map[int]any{200: api.SetupReport{}}, false},
		"GET /cluster/history":              {"See changes of leadership and membership", nil, false, map[int]any{200: api.History{}}, false},
		"POST /cluster/promote":             {"Make a member the leader", api.PromoteRequest{}, false, map[int]any{200: api.Promoted{}, 202: api.Operation{}}, false},
		"POST /cluster/partition":           {"Cut members off from each other, for a time", api.PartitionRequest{}, false, map[int]any{200: api.Partitioned{}}, false},
		"POST /cluster/heal":                {"End faults before their time", api.HealRequest{}, false, map[int]any{200: api.Healed{}}, false},
		"GET /cluster/faults":               {"See the faults in force", nil, false, map[int]any{200: api.Faults{}}, false},
		"POST /cluster/reseed":              {"Replace a member's data by that of another one", api.ReseedRequest{}, false, map[int]any{200: api.Reseeded{}, 202: api.Operation{}}, false},
		"POST /cluster/verify":              {"Have the members compare their states", api.VerifyRequest{}, false, map[int]any{200: api.Verified{}}, false},
		"POST /cluster/quarantine/clear":    {"Remove the replaced data that quarantines kept", api.ClearRequest{}, false, map[int]any{200: api.Cleared{}}, false},
		"POST /cluster/shards/reset":        {"Let a shard that has lost all its copies begin again, without its items", api.ShardResetRequest{}, false, map[int]any{200: api.ShardReset{}}, false},
		"POST /cluster/upgrade/finalize":    {"Activate the capabilities that an upgrade holds back", api.FinalizeRequest{}, false, map[int]any{200: api.Upgrade{}}, false},
		"POST /cluster/reconcile":           {"Exchange what waits in outboxes with another member", api.ReconcileRequest{}, false, map[int]any{200: api.Reconciled{}}, false},
		"GET /cluster/ops":                  {"See the changes that this member began", nil, false, map[int]any{200: api.Operations{}}, false},
		"GET /cluster/ops/{id}":             {"See what became of a change", nil, false, map[int]any{200: api.Operation{}}, false},
		"GET /cluster/recover":              {"See how far this member's disk goes, where the majority is lost", nil, false, map[int]any{200: api.RecoverView{}}, false},
		"POST /cluster/recover":             {"Go on from this member's disk, without the members that are lost", api.RecoverPlan{}, false, map[int]any{200: api.RecoverAnswer{}}, false},
		"GET /feeds":                        {"List the change feeds", nil, false, map[int]any{200: api.Feeds{}}, false},
		"GET /feeds/{name}":                 {"See a change feed with its checkpoint", nil, false, map[int]any{200: api.Feed{}}, false},
		"PUT /feeds/{name}":                 {"Create a change feed, or change it", api.FeedRequest{}, false, map[int]any{200: api.Feed{}, 201: api.Feed{}}, false},
		"DELETE /feeds/{name}":              {"Remove a change feed", nil, false, map[int]any{200: api.Feed{}}, false},
		"POST /feeds/{name}/checkpoint":     {"Store the progress of a consumer", api.Checkpoint{}, false, map[int]any{200: api.Feed{}}, false},
		"POST /feeds/{name}/subscribe":      {"Follow many subscriptions on one connection", api.Subscription{}, false, map[int]any{200: api.Change{}}, true},
		"GET /feeds/{name}/events":          {"Read the changes of the data, in order", nil, false, map[int]any{200: api.Change{}}, true},
		"GET /cluster/snapshot":             {"Make a snapshot of this member's state for a backup, and list its files", nil, false, map[int]any{200: api.Snapshot{}}, false},
		"GET /cluster/snapshot/{id}/{file}": {"Read one file of a snapshot", nil, false, map[int]any{200: aFile{}}, false},
		"POST /cluster/backups":             {"Report to this member what a backup store has accepted", api.BackupReport{}, false, map[int]any{200: api.BackupRecord{}}, false},
		"GET /cluster/events":               {"See what this member saw happen", nil, false, map[int]any{200: api.Event{}}, true},
		"POST /api/v1/events":               {"Publish events of the clusters of a fleet, one or one a line", api.PublishedEvent{}, false, map[int]any{200: api.Published{}}, false},
		"GET /api/v1/events":                {"Read the latest event of every cluster", nil, false, map[int]any{200: api.ClusterEvents{}, 304: nil}, false},
		"GET /api/v2/events":                {"Read a page of one state of all clusters", nil, false, map[int]any{200: api.EventsPage{}}, false},
		"GET /api/v2/events/changes":        {"Read the clusters that have changed", nil, false, map[int]any{200: api.EventsPage{}}, false},
		"GET /fleet/status":                 {"Count the clusters by health, and see the worst", nil, false, map[int]any{200: api.FleetStatus{}}, false},
		"GET /fleet/clusters/{name}/events": {"See what happened to a cluster, the newest first", nil, false, map[int]any{200: api.ClusterHistory{}}, false},
		"POST /fleet/keys":                  {"Make a key that can only publish events of some clusters", api.FleetKeyRequest{}, false, map[int]any{200: api.FleetKey{}}, false},
		"DELETE /fleet/clusters/{name}":     {"Remove a cluster from the event hub", nil, false, map[int]any{200: api.ClusterEvent{}}, false},
		"GET /healthz":                      {"Ask whether the process answers", nil, false, map[int]any{200: api.Alive{}}, false},
		"GET /readyz/writes":                {"Ask whether this member should get writes", nil, false, map[int]any{200: api.Ready{}, 503: api.Ready{}}, false},
		"GET /readyz":                       {"Ask whether this member should get traffic", nil, false, map[int]any{200: api.Ready{}, 503: api.Ready{}}, false},
		"GET /openapi.json":                 {"Read this document", nil, false, map[int]any{200: map[string]any{}}, false},
	}
}

// parameters describes every query parameter of the surface, by name.
func parameters() map[string]object {
	return map[string]object{
		"ack":         choice("what an acknowledgement waits for", api.AckQuorum, api.AckLeader, api.AckLocal),
		"collection":  anyText("the collection; default: \"default\" or, below /sharded, \"sharded\""),
		"user":        anyText("for whom the items are ranked, without those that the user hides; of a change feed: only changes by this user"),
		"like":        anyText("rank items by how well they go with these: item ids, separated by commas"),
		"like_ids":    anyText("instead of like, for ids that contain commas: a JSON array of item ids"),
		"order":       choice("rank for the user, by signals alone, the newest items first, those whose signals rise, or the closest ones to near; default: personal, if the user has shown interest in an item or disliked one", api.OrderPersonal, api.OrderScore, api.OrderNew, api.OrderTrending, api.OrderNear),
		"boost":       repeatable("FILTER^FACTOR, such as in_stock:true^2: multiplies the scores of the items that satisfy the filter by a factor from 0.01 to 100; repeat the parameter for up to 8 boosts"),
		"near":        anyText("LAT,LON in degrees: each result gets its distance from this point, in metres"),
		"within":      anyText("only items at most so far from near: 500m, 25km or 10mi"),
		"place":       anyText("PATH or LATPATH,LONPATH: where items have their places; default: the usual attributes, such as latitude and longitude, or location"),
		"seen":        choice("whether to leave out the items that the user has interacted with; default: exclude", api.SeenExclude, api.SeenInclude),
		"typos":       flag("whether typos are corrected"),
		"highlight":   anyText("attributes in which the places of matching words are returned, separated by commas"),
		"explain":     flag("say how each score came about"),
		"limit":       number("how many, at most", 0, api.MaxEventsLimit),
		"seconds":     number("how many of the last seconds; default: all that members keep", 1, api.VitalsSeconds),
		"q":           anyText("the words to find; the last one may be incomplete"),
		"vector":      anyText("find items with similar embeddings: numbers, separated by commas"),
		"of":          anyText("the part of a backup: log-INDEX for the log after that index, log for its end, and in a cluster with shards state or shard-NUMBER"),
		"max_bytes":   number("end the log with the entry that brings it to this size", 1, 1<<30),
		"filter":      anyText("conditions on attributes, separated by commas: genre:Drama|Comedy,rating:7..,-distributor:Paramount"),
		"facets":      anyText("attributes whose values are counted among all matches, separated by commas"),
		"facet_limit": number("how many values each facet has, at most; default: 100", 1, api.MaxFacetLimit),
		"bounds":      anyText("attributes whose lowest and highest numbers among all matches are returned, separated by commas"),
		"selectable":  flag("whether facets and bounds ignore the filter's choices for their own attribute"),
		"depth":       number("the length of the list by vector; default: 200, or limit if that is more", 1, api.MaxDepth),
		"require":     choice("wait until the items that were written before are indexed, and fail if the time runs out or a shard is missing", api.RequireComplete),
		"sort":        anyText("order by attributes instead of scores: price:asc,year:desc"),
		"offset":      number("how many results precede the page", 0, api.MaxOffset),
		"next":        anyText("the cursor from the response with the previous page of the same query"),
		"fields":      anyText("the attributes to return, separated by commas; default: all"),
		"exclude":     anyText("items to leave out: ids, separated by commas"),
		"diversity":   anyText("ATTRIBUTE:N: at most N results of a page share a value"),
		"consistency": choice("what state the answer must reflect", api.ConsistencyLocal, api.ConsistencyLinearizable),
		"region":      anyText("the member that answers; default: the one that is asked"),
		"min_index":   object{"description": "wait until this index is applied here", "schema": object{"type": "integer", "minimum": 0}},
		"max_lag":     anyText("a duration, such as 5s: the response includes every write that was acknowledged longer ago, or is 503 too_stale"),
		"after":       anyText("only what came after this id, or after the log line with this number"),
		"conditional": flag("the request has If-Match or If-None-Match; a member that is too old to evaluate them refuses this parameter"),
		"dry_run":     flag("say what would be done, and change nothing"),
		"applied":     flag("also the receipts of idempotency keys, the positions of sources and the deletions of users, with which a copy can catch up"),
		"check":       flag("also read the member's files, and connect to the other members again"),
		"follow":      flag("go on with what comes"),
		"mode":        choice("send changes in batches, or each as soon as it is applied", api.ModeThroughput, api.ModeLowLatency),
		"kind":        anyText("only changes of these kinds, separated by commas: " + strings.Join(change.Kinds(), ", ")),
		"item":        anyText("only changes of the item with this id"),
		"epoch":       anyText("the epoch of the page before; with snapshot"),
		"snapshot":    anyText("the snapshot of the page before: all pages are from one state"),
		"cursor":      anyText("the next_cursor of the page before"),
		"by":          anyText("count the clusters also by the value of this label"),
		"match":       anyText("of a search: all finds only items with every word, and any, the default, also those with some; of a fleet: only clusters that match all terms, separated by commas: label=value, or a pattern of names like carts-*"),
		"include":     anyText("interactions: also what users have interacted with, which a copy of the cluster needs for personal feeds; all: that, and the exact scores in totals"),
		"prefix":      anyText("only changes of items whose ids begin with this"),
		"attrs":       choice("nested: an item has its attributes in the object attrs, where id, collection, kind and key are names like any other", "flat", "nested"),
		"merge":       flag("the lines are items, whose attributes are JSON Merge Patches"),
		"lines":       choice("feed: the lines are those of a change feed, to copy a cluster", "feed"),
		"from":        number("the number of lines of the source before these; default: 0", 0, 1<<53),
		"from_mark":   anyText("the mark that the source has before these lines"),
		"mark":        anyText("the mark of the source after these lines: any text of at most 2048 bytes"),
		"index":       number("delete the source only if this log entry advanced it last", 1, 1<<53),
		"part":        anyText("only changes of one part of the ids of items, like 2/4"),
		"data":        choice("leave out the data, and say only what changed", "none"),
	}
}

// object is a JSON object of the document.
type object = map[string]any

// The groups of routes.
const (
	tagData    = "data"
	tagFeeds   = "change feeds"
	tagFleet   = "fleet"
	tagCluster = "cluster"
	tagHealth  = "health"
)

func tags() []object {
	return []object{
		{"name": tagData, "description": "Write what is ranked and what people do with it, and read the ranking"},
		{"name": tagFeeds, "description": "Follow every change of the data"},
		{"name": tagFleet, "description": "The event hub: publish events of many clusters, and see their health"},
		{"name": tagCluster, "description": "See and change the cluster, as tidalctl does"},
		{"name": tagHealth, "description": "For load balancers and tools"},
	}
}

func tagOf(rt Route) string {
	switch first, _, _ := strings.Cut(strings.TrimPrefix(rt.Like, "/"), "/"); first {
	case "items", "deletions", "users", "signals", "embeddings", "hardnegs", "ingest", "sources", "collections", "feed", "search":
		return tagData
	case "feeds":
		return tagFeeds
	case "api", "fleet":
		return tagFleet
	case "cluster":
		return tagCluster
	}
	return tagHealth
}

// examples are bodies of requests, by route.
func examples() map[string]string {
	return map[string]string{
		"POST /items":             `{"id":"m0001","title":"Heat","genre":"Crime"}`,
		"POST /signals":           `{"item":"m0001","signal":"view","user":"u7"}`,
		"POST /embeddings":        `{"item":"m0001","vector":[0.12,-0.5,0.86]}`,
		"POST /hardnegs":          `{"user":"u7","item":"m0001","op":"hide"}`,
		"POST /api/v1/events":     `{"cluster":"pg-17","kind":"failover","health":"degraded","text":"standby missing","labels":{"region":"eu"},"expect":"3m"}`,
		"POST /search":            `{"q":"godfahter","filter":"genre:Crime","limit":10}`,
		"POST /cluster/promote":   `{"region":"us-west"}`,
		"POST /cluster/reseed":    `{"region":"us-west"}`,
		"POST /cluster/partition": `{"members":["us-west"],"duration_ms":30000}`,
	}
}
