package httpd

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/record"
)

// A guard returns an error if a request names a collection that its limited API key may not use. It never
// looks that collection up, so the error does not reveal whether it exists.
type guard func(*Server, *request) error

// guards lists the routes that a key limited to collections may use, and how each finds its collections.
// Every other route refuses such a key.
var guards = map[string]guard{
	"GET /items":             byParam(api.DefaultCollection),
	"GET /items/{id}":        byParam(api.DefaultCollection),
	"DELETE /items/{id}":     byParam(api.DefaultCollection),
	"GET /users/{id}":        byParam(api.DefaultCollection),
	"GET /sources":           byParam(api.DefaultCollection),
	"GET /sources/{name}":    byParam(api.DefaultCollection),
	"POST /sources/{name}":   byParam(api.DefaultCollection), // and by record
	"DELETE /sources/{name}": byParam(api.DefaultCollection),
	"GET /feed":              byParam(api.DefaultCollection),
	"GET /search":            byParam(api.DefaultCollection),
	"GET /sharded/feed":      byParam(api.ShardedCollection),
	"GET /sharded/search":    byParam(api.ShardedCollection),
	"DELETE /users/{id}":     byParamOrAll,

	"GET /collections/{name}":   byPath,
	"PUT /collections/{name}":   byPath,
	"PATCH /collections/{name}": byPath,

	"POST /search":         bySearchBody(api.DefaultCollection),
	"POST /sharded/search": bySearchBody(api.ShardedCollection),
	"POST /multi":          byRead,
	"PATCH /items/{id}":    byPatchBody,
	"POST /deletions":      byDeletionBody,

	"POST /items":              byRecord,
	"POST /signals":            byRecord,
	"POST /embeddings":         byRecord,
	"POST /hardnegs":           byRecord,
	"POST /ingest":             byRecord,
	"POST /sharded/items":      byRecord,
	"POST /sharded/signals":    byRecord,
	"POST /sharded/embeddings": byRecord,

	"GET /feeds/{name}":             byFeed,
	"GET /feeds/{name}/events":      byFeed,
	"POST /feeds/{name}/subscribe":  byFeed,
	"POST /feeds/{name}/checkpoint": byFeed,

	"GET /collections":          byResponse,
	"GET /feeds":                byResponse,
	"GET /cluster/members":      byResponse,
	"GET /cluster/status/local": byResponse,
}

// guardFor returns the guard that r must pass once its body has been read, or nil if its key is not limited.
// It returns an error if the route is closed to the key.
func guardFor(r *request, rt route) (guard, error) {
	if !r.key.Limited() {
		return nil, nil
	}

	check, declared := guards[rt.method+" "+rt.path]
	switch {
	case !declared:
		return nil, outOfScope(r.key, "use "+rt.method+" "+rt.path)
	case targetOf(r.Request) != "": // The other member would go by its own key file, which may be stale.
		return nil, outOfScope(r.key, "use "+api.PathRelay+"NAME")
	}
	return check, nil
}

// outOfScope returns the error for an action that a limited key may not take.
func outOfScope(key auth.Principal, action string) error {
	const maxNames = 8 // An import puts the error of every refused line into the log.

	var names []string
	for _, name := range key.Collections[:min(len(key.Collections), maxNames)] {
		names = append(names, quoted(name))
	}
	if more := len(key.Collections) - maxNames; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return notAllowed("the key %s is limited to the collections %s; it may not %s", key.Name, strings.Join(names, ", "), action)
}

func checkCollection(key auth.Principal, name string) error {
	if key.MayUse(name) {
		return nil
	}

	refusal := api.ProblemOf(outOfScope(key, "use the collection "+quoted(name)))
	refusal.Try = "tidalctl collections list  # then pass one of them with --collection"
	return refusal
}

func byParam(fallback string) guard {
	return func(_ *Server, r *request) error {
		return checkCollection(r.key, cmp.Or(r.params["collection"], fallback))
	}
}

// byParamOrAll also accepts collection=*, which the handler expands to the key's own collections.
func byParamOrAll(s *Server, r *request) error {
	if r.params["collection"] == api.AllCollections {
		return nil
	}
	return byParam(api.DefaultCollection)(s, r)
}

func byPath(_ *Server, r *request) error { return checkCollection(r.key, r.PathValue("name")) }

func bySearchBody(fallback string) guard {
	return func(_ *Server, r *request) error {
		body, err := r.searchBody()
		if err != nil {
			return err
		}
		return checkCollection(r.key, cmp.Or(body.Collection, fallback))
	}
}

func byPatchBody(_ *Server, r *request) error {
	nested, err := r.params.nested()
	if err != nil {
		return err
	}

	d := record.Decoder{Collection: r.params["collection"], Nested: nested}
	if _, err := d.Patch(r.body, r.PathValue("id")); err != nil {
		return err
	}
	return checkCollection(r.key, cmp.Or(d.Collection, api.DefaultCollection))
}

func byDeletionBody(s *Server, r *request) error {
	deletion, err := s.writes.deletionOf(r)
	if err != nil {
		return err
	}
	return checkCollection(r.key, deletion.Collection)
}

// byRecord marks a route whose handler passes every record through confineWrite or confineLines.
func byRecord(*Server, *request) error { return nil }

// byRead marks a route whose handler passes each of its reads to the guard of that read's own route.
func byRead(*Server, *request) error { return nil }

// byResponse marks a route that names no collection, and whose response leaves out those of other keys.
func byResponse(*Server, *request) error { return nil }

// limitedStatus returns the part of s that clients need to detect a cluster's features. The rest includes
// free text, which can name any collection or change feed.
func limitedStatus(s api.LocalStatus) api.LocalStatus {
	return api.LocalStatus{
		Name: s.Name, ID: s.ID, ClusterID: s.ClusterID, Version: s.Version, Capabilities: s.Capabilities,
		Phase: s.Phase, Ready: s.Ready, Roster: s.Roster, Upgrade: s.Upgrade,
		WaitingFor: []string{}, Checks: []api.ReadyCheck{}, Groups: []api.GroupStatus{}, Clocks: []api.Clock{}, Faults: []api.Fault{},
	}
}

// paramGrants carries a limited key's grants in a forwarded request, as its first query parameter.
// No route lists it, so clients cannot send it.
const paramGrants = "key_grants"

// withGrants returns uri in the form in which a request made with key is forwarded.
func withGrants(uri string, key auth.Principal) string {
	if !key.Limited() {
		return uri
	}
	path, query, _ := strings.Cut(uri, "?")
	return path + "?" + paramGrants + "=" + url.QueryEscape(strings.Join(key.Grants(), ",")) + "&" + query
}

// adoptGrants undoes withGrants for a request that another member has forwarded, and sets r.key.
func (r *request) adoptGrants() error {
	rest, limited := strings.CutPrefix(r.URL.RawQuery, paramGrants+"=")
	if !limited {
		return nil
	}

	escaped, query, _ := strings.Cut(rest, "&")
	grants, err := url.QueryUnescape(escaped)
	if err == nil {
		r.key, err = auth.ParseGrants(strings.Split(grants, ","))
	}
	if err != nil {
		return fmt.Errorf("read the grants of a forwarded request: %w", err)
	}

	r.key.Name = claimedKey(r.Request)
	r.URL.RawQuery = query
	return nil
}
