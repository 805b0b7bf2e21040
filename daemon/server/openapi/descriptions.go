package openapi

import (
	"net/http"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/stream/change"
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
		"POST /items":                       {"Create or replace items", item{}, true, written(http.StatusCreated, api.Written{}), false},
		"GET /items/{id}":                   {"Get an item and its signal totals", nil, false, map[int]any{200: api.ItemAnswer{}, 304: nil}, false},
		"GET /items":                        {"List items in id order", nil, false, map[int]any{200: api.ItemList{}}, false},
		"PATCH /items/{id}":                 {"Update an item's attributes with a JSON Merge Patch", map[string]any{}, false, map[int]any{200: api.Written{}}, false},
		"POST /deletions":                   {"Delete or count items by id or by filter", api.DeletionRequest{}, false, map[int]any{200: api.Deletion{}}, false},
		"GET /users/{id}":                   {"Get a user's interactions and hidden items", nil, false, map[int]any{200: api.UserHistory{}}, false},
		"DELETE /users/{id}":                {"Delete a user's interactions and hidden items", nil, false, map[int]any{204: nil}, false},
		"DELETE /items/{id}":                {"Delete an item, its signal totals and its embedding", nil, false, map[int]any{204: nil, 202: nil}, false},
		"POST /signals":                     {"Record signals (user interactions)", api.Signal{}, true, orTaken(http.StatusNoContent, nil), false},
		"POST /embeddings":                  {"Write embeddings", api.Embedding{}, true, written(http.StatusNoContent, nil), false},
		"POST /hardnegs":                    {"Hide or unhide items for a user", api.HardNeg{}, true, orTaken(http.StatusNoContent, nil), false},
		"POST /ingest":                      {"Stream records as NDJSON and receive acknowledgements", line{}, false, map[int]any{200: oneOf{api.Ack{}, api.StreamEnd{}}}, true},
		"POST /sources/{name}":              {"Write the next lines of a source, exactly once", line{}, false, map[int]any{200: api.Ack{}}, false},
		"GET /sources":                      {"List a collection's sources", nil, false, map[int]any{200: api.Sources{}}, false},
		"GET /sources/{name}":               {"Get a source's import position", nil, false, map[int]any{200: api.Source{}}, false},
		"DELETE /sources/{name}":            {"Delete a source's position so that it can be imported again", nil, false, map[int]any{204: nil}, false},
		"PUT /collections/{name}":           {"Create a collection or replace its settings", api.Schema{}, false, map[int]any{200: api.Declared{}, 201: api.Declared{}, 202: api.Declared{}}, false},
		"GET /collections":                  {"List the collections with their sizes", nil, false, map[int]any{200: api.Collections{}}, false},
		"PATCH /collections/{name}":         {"Update a collection's settings with a JSON Merge Patch", map[string]any{}, false, map[int]any{200: api.CollectionAnswer{}}, false},
		"DELETE /collections/{name}":        {"Delete a collection and all its data", nil, false, map[int]any{200: api.CollectionAnswer{}}, false},
		"GET /collections/{name}":           {"Get a collection's settings", nil, false, map[int]any{200: api.CollectionAnswer{}, 304: nil}, false},
		"GET /feed":                         {"Get a ranked or personalized feed", nil, false, map[int]any{200: api.FeedAnswer{}}, false},
		"GET /search":                       {"Run a full-text, vector or hybrid search", nil, false, map[int]any{200: api.SearchAnswer{}}, false},
		"POST /search":                      {"Run a search with its parameters in the request body", api.SearchRequest{}, false, map[int]any{200: api.SearchAnswer{}}, false},
		"POST /multi":                       {"Run several searches and ranked feeds in one call", api.MultiRequest{}, false, map[int]any{200: api.MultiAnswer{}}, false},
		"GET /cluster/status":               {"Get the status of the cluster and of each member, as seen by this member", nil, false, map[int]any{200: api.Status{}}, false},
		"GET /cluster/status/local":         {"Get this member's own status", nil, false, map[int]any{200: api.LocalStatus{}}, false},
		"GET /cluster/members":              {"List the members", nil, false, map[int]any{200: api.Members{}}, false},
		"POST /cluster/join":                {"Admit a member", api.JoinRequest{}, false, map[int]any{200: api.Joined{}}, false},
		"POST /cluster/seeds":               {"Give this member the seed URLs of a cluster to join", api.SeedRequest{}, false, map[int]any{200: api.Seeded{}}, false},
		"POST /cluster/members/promote":     {"Promote a learner or non-voter to voter", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"POST /cluster/members/remove":      {"Permanently remove a member", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"POST /cluster/members/demote":      {"Demote a member to non-voter (read replica)", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"POST /cluster/members/replace":     {"Allow a member to rejoin with an empty disk", api.MemberRequest{}, false, map[int]any{200: api.MemberChanged{}, 202: api.Operation{}}, false},
		"GET /cluster/why/{member}":         {"Explain which checks are blocking a member", nil, false, map[int]any{200: api.Why{}}, false},
		"GET /cluster/vitals":               {"Get load, latency and resource usage for the last five minutes", nil, false, map[int]any{200: api.VitalsSeries{}}, false},
		"GET /cluster/requests":             {"Get this member's request statistics by route, collection, API key and error code", nil, false, map[int]any{200: api.Requests{}}, false},
		"GET /cluster/logs":                 {"Get this member's most recent log lines", nil, false, map[int]any{200: api.Logs{}}, false},
		"GET /cluster/config":               {"Get this member's settings and credentials, without secrets", nil, false, map[int]any{200: api.SetupReport{}}, false},
		"POST /cluster/members/drain":       {"Record that a member is about to be stopped", api.DrainRequest{}, false, map[int]any{200: api.Drained{}}, false},
		"POST /cluster/members/undrain":     {"End a member's drain", api.UndrainRequest{}, false, map[int]any{200: api.Drained{}}, false},
		"POST /cluster/probe":               {"Have the voters store an entry that has no effect, and list those that do not", api.ProbeRequest{}, false, map[int]any{200: api.Probed{}}, false},
		"POST /cluster/promote":             {"Transfer leadership to a member", api.PromoteRequest{}, false, map[int]any{200: api.Promoted{}, 202: api.Operation{}}, false},
		"POST /cluster/partition":           {"Inject a temporary network partition", api.PartitionRequest{}, false, map[int]any{200: api.Partitioned{}}, false},
		"POST /cluster/heal":                {"Remove injected faults before they expire", api.HealRequest{}, false, map[int]any{200: api.Healed{}}, false},
		"GET /cluster/faults":               {"List the active injected faults", nil, false, map[int]any{200: api.Faults{}}, false},
		"POST /cluster/reseed":              {"Replace a member's data with a copy from another member", api.ReseedRequest{}, false, map[int]any{200: api.Reseeded{}, 202: api.Operation{}}, false},
		"POST /cluster/verify":              {"Verify that all members have the same state", api.VerifyRequest{}, false, map[int]any{200: api.Verified{}}, false},
		"POST /cluster/quarantine/clear":    {"Delete the old data retained after a quarantine", api.ClearRequest{}, false, map[int]any{200: api.Cleared{}}, false},
		"POST /cluster/shards/reset":        {"Reset a shard that has lost all its replicas, discarding its items", api.ShardResetRequest{}, false, map[int]any{200: api.ShardReset{}}, false},
		"POST /cluster/upgrade/finalize":    {"Finalize an upgrade and activate its new capabilities", api.FinalizeRequest{}, false, map[int]any{200: api.Upgrade{}}, false},
		"POST /cluster/reconcile":           {"Exchange pending outbox writes with another member", api.ReconcileRequest{}, false, map[int]any{200: api.Reconciled{}}, false},
		"GET /cluster/ops":                  {"List the operations that this member started", nil, false, map[int]any{200: api.Operations{}}, false},
		"GET /cluster/ops/{id}":             {"Get an operation's progress or result", nil, false, map[int]any{200: api.Operation{}}, false},
		"GET /cluster/recover":              {"Get this member's log position, to plan a recovery from quorum loss", nil, false, map[int]any{200: api.RecoverView{}}, false},
		"GET /cluster/recover/erasures":     {"List the tombstones of deleted users on this member's disk, to plan a recovery", nil, false, map[int]any{200: api.RecoverErasures{}}, false},
		"GET /cluster/recover/log":          {"Get the end of the log on this member's disk, to plan a recovery", nil, false, map[int]any{200: api.RecoverLog{}}, false},
		"POST /cluster/recover":             {"Recover the cluster from this member's disk, removing the lost members", api.RecoverPlan{}, false, map[int]any{200: api.RecoverAnswer{}}, false},
		"GET /feeds":                        {"List the change feeds", nil, false, map[int]any{200: api.Feeds{}}, false},
		"GET /feeds/{name}":                 {"Get a change feed and its checkpoint", nil, false, map[int]any{200: api.Feed{}}, false},
		"PUT /feeds/{name}":                 {"Create or update a change feed", api.FeedRequest{}, false, map[int]any{200: api.Feed{}, 201: api.Feed{}}, false},
		"DELETE /feeds/{name}":              {"Remove a change feed", nil, false, map[int]any{200: api.Feed{}}, false},
		"POST /feeds/{name}/checkpoint":     {"Save a consumer's checkpoint", api.Checkpoint{}, false, map[int]any{200: api.Feed{}}, false},
		"POST /feeds/{name}/subscribe":      {"Follow many subscriptions on one connection", api.Subscription{}, false, map[int]any{200: api.Change{}}, true},
		"GET /feeds/{name}/events":          {"Read data changes in order (change data capture)", nil, false, map[int]any{200: api.Change{}}, true},
		"GET /cluster/snapshot":             {"Create a snapshot of this member's state for a backup, and list its files", nil, false, map[int]any{200: api.Snapshot{}}, false},
		"GET /cluster/erasures":             {"List the tombstones of deleted users for a backup store", nil, false, map[int]any{200: api.Erasures{}}, false},
		"GET /cluster/snapshot/{id}/{file}": {"Download a snapshot file", nil, false, map[int]any{200: aFile{}}, false},
		"POST /cluster/backups":             {"Report backup progress to this member", api.BackupReport{}, false, map[int]any{200: api.BackupRecord{}}, false},
		"PUT /cluster/backups/policy":       {"Set the backup policy of one store", api.BackupPolicyChange{}, false, map[int]any{200: api.BackupPolicy{}}, false},
		"POST /cluster/backups/leases":      {"Ask for the leases on the stores that a backup agent can serve", api.BackupOffer{}, false, map[int]any{200: api.BackupLeases{}}, false},
		"GET /cluster/events":               {"List or follow this member's events", nil, false, map[int]any{200: api.Event{}}, true},
		"POST /api/v1/events":               {"Publish one or more fleet events, one per line", api.PublishedEvent{}, false, map[int]any{200: api.Published{}}, false},
		"GET /api/v1/events":                {"Get every cluster's latest event", nil, false, map[int]any{200: api.ClusterEvents{}, 304: nil}, false},
		"GET /api/v2/events":                {"Page through a consistent snapshot of all clusters", nil, false, map[int]any{200: api.EventsPage{}}, false},
		"GET /api/v2/events/changes":        {"List the clusters that have changed", nil, false, map[int]any{200: api.EventsPage{}}, false},
		"GET /fleet/status":                 {"Count the clusters by health, and list the least healthy", nil, false, map[int]any{200: api.FleetStatus{}}, false},
		"GET /fleet/clusters/{name}/events": {"List a cluster's events, newest first", nil, false, map[int]any{200: api.ClusterHistory{}}, false},
		"POST /fleet/keys":                  {"Create an API key that can only publish events for matching clusters", api.FleetKeyRequest{}, false, map[int]any{200: api.FleetKey{}}, false},
		"DELETE /fleet/clusters/{name}":     {"Remove a cluster from the event hub", nil, false, map[int]any{200: api.ClusterEvent{}}, false},
		"GET /healthz":                      {"Check whether the process is alive (liveness probe)", nil, false, map[int]any{200: api.Alive{}}, false},
		"GET /readyz/writes":                {"Check whether this member is ready for writes", nil, false, map[int]any{200: api.Ready{}, 503: api.Ready{}}, false},
		"GET /readyz":                       {"Check whether this member is ready for traffic (readiness probe)", nil, false, map[int]any{200: api.Ready{}, 503: api.Ready{}}, false},
		"GET /openapi.json":                 {"Get this OpenAPI document", nil, false, map[int]any{200: map[string]any{}}, false},
	}
}

// parameters describes every query parameter of the surface, by name.
func parameters() map[string]object {
	return map[string]object{
		"ack":           choice("how durable the write must be before it is acknowledged", api.AckQuorum, api.AckLeader, api.AckLocal),
		"collection":    anyText("the collection name; default: \"default\", or \"sharded\" for routes under /sharded"),
		"user":          anyText("the user to personalize the feed for, whose hidden items are excluded; it needs the read role, or a token for that user, which also makes it the default; in a change feed, selects only this user's changes"),
		"like":          anyText("recommend items related to these (more like this): item ids, separated by commas"),
		"like_ids":      anyText("a JSON array of item ids; use it instead of like if an id contains a comma"),
		"order":         choice("the ranking: personal (personalized for the user), score (by signals only), new (newest first), trending (rising activity), near (closest first) or again (the user's own items, by how often and how recently they were chosen); default: personal if the user has shown interest in an item or disliked one", api.OrderPersonal, api.OrderScore, api.OrderNew, api.OrderTrending, api.OrderNear, api.OrderAgain),
		"boost":         repeatable("FILTER^FACTOR, such as in_stock:true^2: multiplies the score of each item that matches the filter by a factor from 0.01 to 100; repeat the parameter for up to 8 boosts"),
		"near":          anyText("the centre of a geo search, as LAT,LON in degrees; each result includes its distance from this point in metres"),
		"within":        anyText("a radius filter around near, such as 500m, 25km or 10mi"),
		"place":         anyText("the attributes that hold an item's location, as PATH or LATPATH,LONPATH; default: common names such as latitude and longitude, or location"),
		"rules":         choice("whether merchandising rules apply; default: on", api.RulesOn, api.RulesOff),
		"seen":          choice("whether to leave out the items that the user has interacted with; default: exclude", api.SeenExclude, api.SeenInclude),
		"typos":         flag("whether to correct typos"),
		"highlight":     anyText("attributes to return match offsets for, separated by commas; * means all searched attributes"),
		"explain":       flag("whether to include a breakdown of each score"),
		"limit":         number("the maximum number of results", 0, api.MaxEventsLimit),
		"seconds":       number("the number of recent seconds to cover; default: all that the members retain", 1, api.VitalsSeconds),
		"q":             anyText("the full-text query; the last word may be a prefix"),
		"vector":        anyText("the query vector for a similarity search: numbers, separated by commas"),
		"of":            anyText("which part of a backup to return: log-INDEX for the log after that index, log for the end of the log, or, in a cluster with shards, state or shard-NUMBER"),
		"after_index":   number("return the log entries after this index", 0, 1<<53),
		"since_ms":      number("list only the deletions from this Unix time in milliseconds on", 0, 1<<47-1),
		"max_bytes":     number("stop after the log entry that brings the total to this many bytes", 1, 1<<30),
		"filter":        anyText("conditions on attributes, separated by commas: genre:Drama|Comedy,rating:7..,-distributor:Paramount"),
		"facets":        anyText("attributes whose values are counted across all matches, separated by commas; as in all parameters, a name may be in double quotes"),
		"facet_limit":   number("the maximum number of values per facet; default: 100", 1, api.MaxFacetLimit),
		"facet_query":   anyText("ATTRIBUTE:WORDS, such as brand:ac, returns only those values of the facet in which each typed word begins some word, ignoring case and accents"),
		"facet_count":   choice("what the facets count: items (the default) or, with distinct, groups", api.CountItems, api.CountGroups),
		"snippet":       anyText("ATTRIBUTE:N, such as overview:20, adds the N words of the attribute that best match the query to each result; separate several with commas"),
		"distinct":      anyText("an attribute, such as product: only the best item with each value is returned, across all pages"),
		"bounds":        anyText("numeric attributes whose minimum and maximum across all matches are returned, separated by commas"),
		"selectable":    flag("whether facets and bounds ignore the filter's selections on their own attribute (disjunctive facets)"),
		"depth":         number("the number of candidates in a vector search; default: 200, or limit if that is larger", 1, api.MaxDepth),
		"require":       choice("wait until all previously written items are indexed, and fail on a timeout or if a shard is unavailable", api.RequireComplete),
		"sort":          anyText("sort by attributes instead of by score, such as price:asc,year:desc; with order=near, it breaks ties in distance"),
		"offset":        number("the number of results to skip", 0, api.MaxOffset),
		"next":          anyText("the cursor returned with the previous page of the same query"),
		"fields":        anyText("the attributes to return, separated by commas; default: all"),
		"exclude":       anyText("ids of items to exclude, separated by commas"),
		"diversity":     anyText("ATTRIBUTE:N allows at most N results per page with the same value of the attribute"),
		"consistency":   choice("the read consistency: local reads the member's own state, and linearizable includes every acknowledged write", api.ConsistencyLocal, api.ConsistencyLinearizable),
		"region":        anyText("the member that should serve the request; default: the member that receives it"),
		"min_index":     object{"description": "wait until the member has applied this log index (read-your-writes)", "schema": object{"type": "integer", "minimum": 0}},
		"max_lag":       anyText("the maximum staleness, such as 5s: the response includes every write acknowledged longer ago than this, or the request fails with 503 too_stale"),
		"after":         anyText("return only entries after this id or log line number"),
		"conditional":   flag("marks a request that uses If-Match or If-None-Match, so that a member too old to evaluate these headers rejects it"),
		"dry_run":       flag("report what would happen without changing anything"),
		"applied":       flag("also include idempotency receipts, source positions and user deletions, which a copy of the cluster needs to catch up"),
		"unhides":       flag("in a snapshot, also include the items that users have unhidden, which a merge into an earlier copy needs"),
		"salt":          flag("also return salt_fingerprint"),
		"check":         flag("also reread the member's files and test new connections to the other members"),
		"follow":        flag("keep the response open and stream new entries as they arrive"),
		"since":         anyText("an RFC 3339 timestamp: return the newest events from this time on, including those from before a restart"),
		"until":         anyText("an RFC 3339 timestamp: return the newest events up to this time, including those from before a restart"),
		"mode":          choice("send changes in batches, or each as soon as it is applied", api.ModeThroughput, api.ModeLowLatency),
		"kind":          anyText("only changes of these kinds, separated by commas: " + strings.Join(change.Kinds(), ", ")),
		"item":          anyText("only changes to the item with this id"),
		"epoch":         anyText("the epoch returned with the previous page; send it together with snapshot"),
		"snapshot":      anyText("the snapshot returned with the previous page, so that all pages reflect the same state"),
		"cursor":        anyText("the next_cursor returned with the previous page"),
		"by":            anyText("also group the cluster counts by this label"),
		"match":         anyText("in a search, all requires every query word, best returns only the counted matches, and any (the default) also returns partial matches; in a fleet query, selects the clusters that match all terms, separated by commas, where a term is label=value or a name pattern such as carts-*"),
		"include":       anyText("interactions adds users' interaction histories, which a copy of the cluster needs for personalized feeds; all adds those and the exact scores in totals"),
		"prefix":        anyText("only changes to items whose ids start with this prefix"),
		"attrs":         choice("with nested, an item's attributes go in its attrs object, where id, collection, kind and key are ordinary attribute names", "flat", "nested"),
		"keep_activity": flag("delete only the item, so that its totals, its embedding and its places in histories count again if it returns"),
		"merge":         flag("treat each line as an item whose attributes are a JSON Merge Patch"),
		"lines":         choice("with feed, the body is the output of a change feed, which lets you copy a cluster", "feed"),
		"from":          number("the number of source lines that precede this request's lines; default: 0", 0, 1<<53),
		"undated":       flag("signals without a ts may be of any age, so those of deleted users are anonymized"),
		"from_mark":     anyText("the mark that the source is expected to have before this request"),
		"mark":          anyText("the source's new mark after this request: any string of up to 2048 bytes"),
		"index":         number("delete the source only if it was last advanced at this log index", 1, 1<<53),
		"part":          anyText("only changes in one partition of the item ids, such as 2/4"),
		"data":          choice("with none, report what changed but omit the data", "none"),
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
		{"name": tagData, "description": "Write items and user activity, and query them with searches and ranked feeds"},
		{"name": tagFeeds, "description": "Stream every change to the data (change data capture)"},
		{"name": tagFleet, "description": "Publish events from many clusters to the event hub, and monitor their health"},
		{"name": tagCluster, "description": "Inspect and manage the cluster, as tidalctl does"},
		{"name": tagHealth, "description": "Health checks and metadata for load balancers and tools"},
	}
}

func tagOf(rt Route) string {
	switch first, _, _ := strings.Cut(strings.TrimPrefix(rt.Like, "/"), "/"); first {
	case "items", "deletions", "users", "signals", "embeddings", "hardnegs", "ingest", "sources", "collections", "feed", "search", "multi":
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
		"POST /multi":             `{"requests":[{"route":"search","params":{"q":"godfahter"}},{"route":"feed","params":{"order":"trending","limit":5}}]}`,
		"POST /cluster/promote":   `{"region":"us-west"}`,
		"POST /cluster/reseed":    `{"region":"us-west"}`,
		"POST /cluster/partition": `{"members":["us-west"],"duration_ms":30000}`,
	}
}
