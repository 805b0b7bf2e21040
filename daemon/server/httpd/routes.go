package httpd

import (
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops"
	"github.com/tidaldb/tidal/daemon/server/status"
)

// class says where a request runs.
type class uint8

const (
	here     class = iota // on the member that received it
	onLeader              // serve forwards the whole request to the leader
	inRegion              // serve forwards it to the member that the parameter region names; here without that parameter

	// Handlers of the classes below forward the request themselves, because they need its body for that. Only ROUTES.md
	// uses these classes.

	writeOnLeader   // the handler sends the decoded write to the leader, together with others
	declareOnLeader // likewise, but it also forwards a request with a condition itself
	commandOnLeader // on the leader; it may take long
	leaderOrNamed   // on the leader or, if there is none, on the member that the body names
	onNamed         // on the member that the body names
)

// String returns the word of ROUTES.md.
func (c class) String() string {
	switch c {
	case here:
		return "here"
	case inRegion:
		return "region"
	case onNamed:
		return "the member named"
	}
	return "leader"
}

// handler decodes a request, runs it and writes the response. It returns an error only while no part of the response was
// written; the error becomes a problem.
type handler func(w http.ResponseWriter, r *request) error

// route is one row of the HTTP surface.
type route struct {
	method, path string
	class        class
	params       []string  // query parameters it knows; any other is refused
	maxBody      int64     // bytes; 0: it has no body; aStream: the handler reads it as it comes
	role         auth.Role // that a key needs; "": the route needs no key
	answers      string    // for ROUTES.md
	handle       handler
}

// forCandidates reports whether a route is what a member asks that is about to join: it shows the peer
// credential without the marker, for the member that it asks may forward the request.
func (rt route) forCandidates() bool {
	return rt.path == "/cluster/join" || rt.path == "/cluster/status/local"
}

// forBackups reports whether the role backup permits a route, too. A backup reads snapshots, the log and tombstones, and needs the status
// and the roster to choose the members that they come from. It reports its result, and an agent takes leases.
func (rt route) forBackups() bool {
	if strings.HasPrefix(rt.path, pathBackups) {
		return true
	}
	return rt.method == "GET" && (rt.path == "/cluster/status" || rt.path == "/cluster/members" || rt.path == "/cluster/erasures" || strings.HasPrefix(rt.path, "/cluster/snapshot"))
}

// narrowRole returns the role that permits a route besides its own; empty: none does.
func (rt route) narrowRole() auth.Role {
	switch {
	case rt.forBackups():
		return auth.Backup
	case rt.forSearches():
		return auth.Search
	case rt.path == "/signals", rt.path == "/hardnegs":
		return auth.Signal
	}
	return ""
}

// permits reports whether a key may use a route that needs one.
func (rt route) permits(key auth.Principal) bool { return key.Has(rt.role) || key.Has(rt.narrowRole()) }

// roles names the roles that permit a route, as in "read or search".
func (rt route) roles() string {
	return strings.TrimSuffix(string(rt.role)+" or "+string(rt.narrowRole()), " or ")
}

// forMembers reports whether only members may call a route.
func (rt route) forMembers() bool {
	return strings.HasPrefix(rt.path, "/internal/")
}

// needsBaseline reports whether a request with the parameters p reads or writes collections, and so relies on ident.Baseline.
// Writes with ack=local are exempt. They must succeed without a leader, and the outbox delivers them after the activation.
func (rt route) needsBaseline(p params) bool {
	switch rt.class {
	case inRegion, declareOnLeader:
		return true
	case writeOnLeader:
		return p["ack"] != api.AckLocal
	}
	return rt.path == data.PathShards || rt.path == pathMulti || strings.HasPrefix(rt.path, "/collections/")
}

// pathIngest is where records come in as a stream.
const pathIngest = "/ingest"

// pathSubscribe is where gateways follow change feeds.
const pathSubscribe = "/feeds/{name}/subscribe"

// aStream is the maxBody of a route whose body has no bound.
const aStream = -1

// freshnessParams choose which state a read must reflect.
var freshnessParams = []string{"consistency", "min_index", "max_lag"}

// readParams choose which state a read must reflect, and of which member.
var readParams = slices.Concat(freshnessParams, []string{"region"})

// rankedParams say what a feed is for.
var rankedParams = slices.Concat([]string{"user", "like", "like_ids", "filter", "collection", "limit", "diversity", "distinct", "require", "order", "seen", "explain"}, pageParams, steeringParams, readParams)

// writeParams choose what a write waits for.
var writeParams = []string{"ack"}

// itemParams are those of a write that may contain items.
var itemParams = append([]string{"attrs"}, writeParams...)

// conditional returns the parameters of a route that evaluates If-Match and If-None-Match, given its other ones.
func conditional(params ...string) []string {
	return append([]string{api.ParamConditional}, params...)
}

// routes is the whole HTTP surface. ROUTES.md is its document; a test compares them. A route refuses keys that are
// limited to collections unless it is also listed in guards.
func (s *Server) routes() []route {
	return []route{
		{"POST", "/items", writeOnLeader, conditional(itemParams...), api.MaxBodyBytes, auth.Write, "one item: 201 created, 200 replaced (200 for both in a sharded collection), 202 with ack=leader; an array: 200", s.writes.records(api.KindItem, replaced)},
		{"GET", "/items/{id}", inRegion, append(conditional("collection"), readParams...), 0, auth.Read, "200", s.reads.getItem},
		{"GET", "/items", inRegion, append([]string{"collection", "filter", "limit", "next", "fields"}, readParams...), 0, auth.Read, "200", s.reads.listItems},
		{"PATCH", "/items/{id}", writeOnLeader, append(conditional("collection", "attrs"), writeParams...), api.MaxBodyBytes, auth.Write, "200", s.writes.whole(s.writes.patchItem)},
		{"POST", "/deletions", writeOnLeader, writeParams, api.MaxBodyBytes, auth.Write, "200", s.writes.whole(s.writes.deleteItems)},
		{"DELETE", "/items/{id}", writeOnLeader, append(conditional("collection", "keep_activity"), writeParams...), 0, auth.Write, "204, even if it did not exist", s.writes.deleteItem},
		{"POST", "/signals", writeOnLeader, writeParams, api.MaxBodyBytes, auth.Write, "one signal: 204; an array: 200; 202 with ack=local", s.writes.orLocal(api.KindSignal, s.writes.records(api.KindSignal, noContent))},
		{"POST", "/embeddings", writeOnLeader, writeParams, api.MaxBodyBytes, auth.Write, "one embedding: 204; an array: 200", s.writes.records(api.KindEmbedding, noContent)},
		{"POST", "/hardnegs", writeOnLeader, writeParams, api.MaxBodyBytes, auth.Write, "one: 204; an array: 200; 202 with ack=local", s.writes.orLocal(api.KindHardNeg, s.writes.records(api.KindHardNeg, noContent))},
		{"POST", pathIngest, writeOnLeader, append([]string{"lines", "merge"}, itemParams...), aStream, auth.Write, "200, a stream of acknowledgements", s.anyDuplex(s.writes.ingest)},
		{"POST", "/sources/{name}", writeOnLeader, []string{"collection", "from", "from_mark", "mark", "lines", "attrs", "undated"}, api.MaxBodyBytes, auth.Write, "200; 409 if the source's position differs from the from parameter", s.sources.post},
		{"GET", "/sources", inRegion, append([]string{"collection", "after", "limit"}, readParams...), 0, auth.Read, "200", s.sources.list},
		{"GET", "/sources/{name}", inRegion, append([]string{"collection"}, readParams...), 0, auth.Read, "200", s.sources.get},
		{"DELETE", "/sources/{name}", writeOnLeader, []string{"collection", "index"}, 0, auth.Write, "204, even if it did not exist", s.sources.forget},
		{"PUT", "/collections/{name}", declareOnLeader, conditional(writeParams...), api.MaxBodyBytes, auth.Write, "201 created, 200 unchanged or updated, 202 with ack=leader", s.writes.putCollection},
		{"PATCH", "/collections/{name}", onLeader, conditional(), api.MaxBodyBytes, auth.Write, "200, the settings", s.writes.patchCollection},
		{"DELETE", "/collections/{name}", onLeader, conditional(), 0, auth.Operate, "200, the deleted collection's settings", s.writes.deleteCollection},
		{"GET", "/collections", inRegion, slices.Concat(readParams, []string{"salt"}), 0, auth.Read, "200", s.reads.getCollections},
		{"GET", "/collections/{name}", inRegion, conditional(readParams...), 0, auth.Read, "200", s.reads.getCollection},
		{"GET", "/feed", inRegion, rankedParams, 0, auth.Read, "200", s.reads.getFeed},
		{"GET", "/users/{id}", inRegion, append([]string{"collection", "limit", "next"}, readParams...), 0, auth.Read, "200, even if nothing is stored about the user", s.reads.getUser},
		{"DELETE", "/users/{id}", writeOnLeader, append([]string{"collection"}, writeParams...), 0, auth.Write, "204, even if nothing was stored about the user; collection=* selects every collection; 400 without a collection if the key can see several", s.writes.deleteUser},
		{"GET", "/search", inRegion, slices.Concat(searchParams, []string{"order"}, pageParams, steeringParams, readParams), 0, auth.Read, "200", s.reads.getSearch},
		{"POST", "/search", inRegion, readParams, api.MaxBodyBytes, auth.Read, "200", s.reads.postSearch},
		{"POST", pathMulti, here, freshnessParams, api.MaxBodyBytes, auth.Read, "200, with the status and body of each search and feed", s.postMulti},
		{"POST", pathSharded + "/items", writeOnLeader, conditional(itemParams...), api.MaxBodyBytes, auth.Write, "same as without /sharded", s.writes.intoSharded(s.writes.records(api.KindItem, replaced))},
		{"POST", pathSharded + "/signals", writeOnLeader, writeParams, api.MaxBodyBytes, auth.Write, "same as without /sharded", s.writes.intoSharded(s.writes.records(api.KindSignal, noContent))},
		{"POST", pathSharded + "/embeddings", writeOnLeader, writeParams, api.MaxBodyBytes, auth.Write, "same as without /sharded", s.writes.intoSharded(s.writes.records(api.KindEmbedding, noContent))},
		{"GET", pathSharded + "/feed", inRegion, rankedParams, 0, auth.Read, "200", inSharded(s.reads.getFeed)},
		{"GET", pathSharded + "/search", inRegion, slices.Concat(searchParams, []string{"order"}, pageParams, steeringParams, readParams), 0, auth.Read, "200", inSharded(s.reads.getSearch)},
		{"POST", pathSharded + "/search", inRegion, readParams, api.MaxBodyBytes, auth.Read, "200", inSharded(s.reads.postSearch)},
		{"POST", data.PathShards, here, nil, data.MaxShardQueryBytes, auth.Read, "200; members only", s.reads.readShards},
		{"GET", "/cluster/status", here, nil, 0, auth.Read, "200", s.reports.ofCluster(s.reports.clusterStatus)},
		{"GET", "/cluster/status/local", here, nil, 0, auth.Read, "200", s.reports.localStatus},
		{"GET", "/cluster/vitals", here, []string{"seconds"}, 0, auth.Read, "200", s.reports.ofCluster(s.reports.getVitals)},
		{"GET", "/cluster/requests", here, []string{"seconds"}, 0, auth.Read, "200", s.reports.getRequests},
		{"GET", "/cluster/logs", here, []string{"after"}, 0, auth.Operate, "200", s.getLogs},
		{"GET", "/cluster/config", here, []string{"check"}, 0, auth.Read, "200", s.getSetup},
		{"GET", status.PathSamples, here, []string{"seconds"}, 0, auth.Read, "200; members only", s.reports.getSamples},
		{"GET", status.PathFeedReport, here, nil, 0, auth.Read, "200; members only", s.getFeedReport},
		{"GET", status.PathFeedRound, here, nil, 0, auth.Read, "200; members only", s.getFeedRound},
		{"GET", "/cluster/members", here, nil, 0, auth.Read, "200", s.reports.ofCluster(s.members)},
		{"POST", "/cluster/join", onLeader, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.join},
		{"POST", "/cluster/seeds", here, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.seeds},
		{"POST", "/cluster/members/promote", commandOnLeader, nil, api.MaxVerbBytes, auth.Operate, "200; 202 with no_wait", s.commands.memberVerb(ops.VerbPromote)},
		{"POST", "/cluster/members/demote", commandOnLeader, nil, api.MaxVerbBytes, auth.Operate, "200; 202 with no_wait", s.commands.memberVerb(ops.VerbDemote)},
		{"POST", "/cluster/members/remove", commandOnLeader, nil, api.MaxVerbBytes, auth.Operate, "200; 202 with no_wait", s.commands.memberVerb(ops.VerbRemove)},
		{"POST", "/cluster/members/replace", commandOnLeader, nil, api.MaxVerbBytes, auth.Operate, "200; 202 with no_wait", s.commands.memberVerb(ops.VerbReplace)},
		{"POST", "/cluster/members/drain", onLeader, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postDrain},
		{"POST", "/cluster/members/undrain", onLeader, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postUndrain},
		{"POST", ops.PathProbe, onLeader, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postProbe},
		{"GET", "/cluster/why/{member}", here, nil, 0, auth.Read, "200", s.reports.ofCluster(s.reports.getWhy)},
		{"POST", "/cluster/promote", leaderOrNamed, nil, api.MaxVerbBytes, auth.Operate, "200; 202 with no_wait", s.commands.postPromote},
		{"POST", "/cluster/partition", here, nil, api.MaxVerbBytes, auth.Operate, "200", s.reports.ofCluster(s.commands.postPartition)},
		{"POST", "/cluster/heal", here, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postHeal},
		{"GET", "/cluster/faults", here, nil, 0, auth.Read, "200", s.reports.ofCluster(s.reports.getFaults)},
		{"GET", "/cluster/ops", here, nil, 0, auth.Read, "200", s.commands.getOperations},
		{"POST", "/cluster/reseed", onNamed, nil, api.MaxVerbBytes, auth.Operate, "200; 202 with no_wait", s.commands.postReseed},
		{"POST", "/cluster/verify", leaderOrNamed, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postVerify},
		{"POST", "/cluster/quarantine/clear", onNamed, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postClear},
		{"POST", "/cluster/shards/reset", onLeader, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postResetShard},
		{"POST", "/cluster/upgrade/finalize", onLeader, nil, api.MaxVerbBytes, auth.Operate, "200", s.finalizeUpgrade},
		{"POST", "/cluster/reconcile", here, nil, api.MaxVerbBytes, auth.Operate, "200", s.commands.postReconcile},
		{"POST", ops.PathExchange, here, []string{"dry_run"}, aStream, auth.Operate, "200; members only", s.commands.exchange},
		{"POST", ops.PathSeal, here, nil, api.MaxVerbBytes, auth.Operate, "200; members only", s.commands.seal},
		{"GET", "/cluster/ops/{id}", here, nil, 0, auth.Read, "200", s.commands.getOperation},
		{"GET", "/cluster/recover", here, nil, 0, auth.Read, "200", s.commands.getRecover},
		{"GET", "/cluster/recover/erasures", here, nil, 0, auth.Operate, "200", s.commands.getRecoverErasures},
		{"GET", "/cluster/recover/log", here, []string{"after_index"}, 0, auth.Operate, "200", s.getRecoverLog},
		{"POST", "/cluster/recover", here, nil, api.MaxRecoverPlanBytes, auth.Operate, "200", s.commands.postRecover},
		{"GET", "/cluster/snapshot", here, []string{"of", "max_bytes"}, 0, auth.Operate, "200, the files of a new snapshot", s.reads.getSnapshot},
		{"GET", "/cluster/snapshot/{id}/{file}", here, nil, 0, auth.Operate, "200, one snapshot file", s.reads.getSnapshotFile},
		{"GET", "/cluster/erasures", here, []string{"since_ms"}, 0, auth.Operate, "200, the tombstones of deleted users", s.reads.getErasures},
		{"POST", pathBackups, here, nil, api.MaxVerbBytes, auth.Operate, "200, the member's backup record", s.postBackups},
		{"PUT", pathBackups + "/policy", onLeader, nil, api.MaxVerbBytes, auth.Operate, "200, the store's backup policy", s.putBackupPolicy},
		{"POST", pathBackups + "/leases", onLeader, nil, api.MaxVerbBytes, auth.Operate, "200, the backup policies and the agent's leases", s.postBackupLeases},
		{"GET", "/cluster/events", here, []string{"after", "limit", "follow", "since", "until"}, 0, auth.Read, "200, one event per line", s.reports.events},
		{"GET", "/feeds", here, nil, 0, auth.Read, "200", s.changeFeeds.getFeeds},
		{"GET", "/feeds/{name}", here, nil, 0, auth.Read, "200", s.changeFeeds.getFeedState},
		{"PUT", "/feeds/{name}", onLeader, nil, api.MaxVerbBytes, auth.Operate, "201 created, 200 updated", s.changeFeeds.putFeed},
		{"DELETE", "/feeds/{name}", onLeader, nil, 0, auth.Operate, "200, the deleted feed", s.changeFeeds.deleteFeed},
		{"POST", "/feeds/{name}/checkpoint", onLeader, nil, api.MaxVerbBytes, auth.Read, "200", s.changeFeeds.postCheckpoint},
		{"POST", pathSubscribe, here, []string{"mode", "collection", "kind", "item", "prefix", "user", "part"}, aStream, auth.Read, "200, the changes for all subscriptions, one per line", s.anyDuplex(s.changeFeeds.subscribe)},
		{"GET", "/feeds/{name}/events", here, feedParams, 0, auth.Read, "200, one change per line", s.changeFeeds.feedEvents},
		{"POST", "/api/v1/events", onLeader, nil, api.MaxPublishBytes, auth.Publish, "200", s.fleet.publishEvents},
		{"GET", "/api/v1/events", here, conditional(), 0, auth.Read, "200, every cluster; 304", s.fleet.allEvents},
		{"GET", "/api/v2/events", here, []string{"epoch", "snapshot", "cursor", "limit"}, 0, auth.Read, "200, a page", s.fleet.eventsPage},
		{"GET", "/api/v2/events/changes", here, []string{"after", "limit", "follow"}, 0, auth.Read, "200, a page; with follow, one page per line", s.fleet.eventChanges},
		{"GET", "/fleet/status", here, []string{"by", "match", "limit"}, 0, auth.Read, "200", s.fleet.fleetStatus},
		{"GET", "/fleet/clusters/{name}/events", here, []string{"after", "limit"}, 0, auth.Read, "200", s.fleet.clusterHistory},
		{"POST", "/fleet/keys", here, nil, api.MaxVerbBytes, auth.Operate, "200", s.fleet.postFleetKey},
		{"DELETE", "/fleet/clusters/{name}", onLeader, nil, 0, auth.Operate, "200, the cluster's last event", s.fleet.forgetCluster},
		{"GET", "/openapi.json", here, nil, 0, "", "200", s.getOpenAPI},
		{"GET", "/healthz", here, nil, 0, "", "200", s.reports.healthz},
		{"GET", "/readyz", here, nil, 0, "", "200 ready, 503 not ready", s.reports.readyz},
		{"GET", "/readyz/writes", here, nil, 0, "", "200 if ready and in contact with a quorum, otherwise 503", s.reports.readyzWrites},
	}
}
