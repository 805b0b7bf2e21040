package daemon

// probe is a request for one route. In its path and body, COLL stands for a collection.
type probe struct{ route, path, body string }

const (
	probeItem      = `{"collection":"COLL","id":"a","title":"red shoe"}`
	probeSignal    = `{"collection":"COLL","item":"a","signal":"view","user":"ann"}`
	probeEmbedding = `{"collection":"COLL","item":"a","vector":[1,0]}`
	probeHardNeg   = `{"collection":"COLL","item":"b","user":"ann","op":"hide"}`
	probeSearch    = `{"collection":"COLL","q":"shoe","require":"complete"}`
	probeRead      = "?collection=COLL&consistency=linearizable"
	probeChange    = `{"id":"00000000-1","collection":"COLL",`
	probeHash      = `"0123456789abcdef0123456789abcdef"`
)

// probes has requests for every route that a limited key may use. Each must succeed in the key's collections
// and be refused in any other.
var probes = []probe{
	{"POST /items", "/items", probeItem},
	{"POST /items", "/items", `[{"collection":"posts","id":"b"},{"\u0063ollection":"COLL","id":"c"}]`},
	{"POST /signals", "/signals", probeSignal},
	{"POST /embeddings", "/embeddings", probeEmbedding},
	{"POST /hardnegs", "/hardnegs", probeHardNeg},
	{"POST /sharded/items", "/sharded/items", probeItem},
	{"POST /sharded/signals", "/sharded/signals", probeSignal},
	{"POST /sharded/embeddings", "/sharded/embeddings", probeEmbedding},
	{"PATCH /items/{id}", "/items/a?collection=COLL", `{"size":1}`},
	{"PATCH /items/{id}", "/items/a", `{"collection":"COLL","size":2}`},
	{"DELETE /items/{id}", "/items/b?collection=COLL", ""},
	{"POST /deletions", "/deletions", `{"collection":"COLL","ids":["c"]}`},

	{"POST /ingest", "/ingest", `{"kind":"item","collection":"COLL","id":"d"}`},
	{"POST /ingest", "/ingest?merge", `{"kind":"item","collection":"COLL","id":"a","size":3}`},
	{"POST /ingest", "/ingest", `{"kind":"delete","collection":"COLL","item":"d"}`},
	{"POST /ingest", "/ingest?lines=feed", probeChange + `"kind":"schema","schema":{}}`},
	{"POST /ingest", "/ingest?lines=feed", probeChange + `"kind":"totals","item":"a","totals":{"view":{"count":9,"weight":9}}}`},
	{"POST /ingest", "/ingest?lines=feed", probeChange + `"kind":"applied","applied":[{"source":{"name":"old","lines":5}}]}`},
	// These three would reach other collections through one of the key's own.
	{"POST /ingest", "/ingest?lines=feed", probeChange + `"kind":"applied","applied":[{"origin":"payroll"}]}`},
	{"POST /ingest", "/ingest?lines=feed", probeChange + `"kind":"applied","applied":[{"key":{"hash":` + probeHash + `,"expires":"2200-01-01T00:00:00Z"}}]}`},
	{"POST /ingest", "/ingest?lines=feed", probeChange + `"kind":"applied","applied":[{"deleted_user":{"user_hash":` + probeHash + `,"at":"2020-01-01T00:00:00Z","everywhere":true}}]}`},

	{"POST /sources/{name}", "/sources/file?collection=COLL", `{"kind":"item","id":"e"}`},
	{"GET /sources", "/sources" + probeRead, ""},
	{"GET /sources/{name}", "/sources/file" + probeRead, ""},
	{"DELETE /sources/{name}", "/sources/file?collection=COLL", ""},
	{"POST /sources/{name}", "/sources/mixed?collection=posts", `{"kind":"delete","collection":"COLL","item":"e"}`},
	{"DELETE /sources/{name}", "/sources/mixed?collection=posts", ""},

	{"PUT /collections/{name}", "/collections/COLL", `{}`},
	{"PATCH /collections/{name}", "/collections/COLL", `{}`},
	{"GET /collections/{name}", "/collections/COLL", ""},
	{"GET /items", "/items" + probeRead, ""},
	{"GET /items/{id}", "/items/a" + probeRead + "&region=b", ""},
	{"GET /users/{id}", "/users/ann" + probeRead, ""},
	{"GET /feed", "/feed" + probeRead, ""},
	{"GET /sharded/feed", "/sharded/feed" + probeRead, ""},
	{"GET /search", "/search" + probeRead + "&q=shoe&require=complete", ""},
	{"GET /sharded/search", "/sharded/search" + probeRead + "&q=shoe&require=complete", ""},
	{"POST /search", "/search?consistency=linearizable&region=b", probeSearch},
	{"POST /sharded/search", "/sharded/search?consistency=linearizable", probeSearch},
	{"POST /multi", "/multi?consistency=linearizable", `{"requests":[{"route":"search","params":` + probeSearch + `}]}`},
	{"POST /multi", "/multi?consistency=linearizable", `{"requests":[{"route":"feed","params":{"collection":"posts"}},{"route":"feed","params":{"collection":"COLL"}}]}`},
	{"GET /collections", "/collections?consistency=linearizable&region=b", ""},
	{"DELETE /users/{id}", "/users/ann?collection=COLL", ""},
	{"DELETE /users/{id}", "/users/ann?collection=*", ""},

	{"GET /feeds", "/feeds", ""},
	{"GET /feeds/{name}", "/feeds/COLL", ""},
	{"GET /feeds/{name}/events", "/feeds/COLL/events?limit=3", ""},
	{"GET /feeds/{name}/events", "/feeds/default/events?collection=posts,COLL&after=snapshot&kind=item", ""},
	{"GET /feeds/{name}/events", "/feeds/default/events?after=snapshot&include=all&applied", ""},
	{"GET /feeds/{name}/events", "/feeds/default/events?after=snapshot&limit=2", ""},
	{"GET /feeds/{name}/events", "/feeds/default/events?after=snapshot&limit=6", ""}, // An unconfined batch would end at the schema of ledger.
	{"GET /feeds/{name}/events", "/feeds/default/events?limit=1000&kind=schema,applied&applied", ""},
	{"POST /feeds/{name}/checkpoint", "/feeds/COLL/checkpoint", `{"error":"stuck"}`},
	// The malformed line ends the stream.
	{"POST /feeds/{name}/subscribe", "/feeds/default/subscribe", `{"sub":"s","collection":"COLL"}` + "\nend\n"},

	{"GET /cluster/members", "/cluster/members", ""},
	{"GET /cluster/status/local", "/cluster/status/local", ""},
}

// localProbes take effect some time after their response, so no read is compared after them.
var localProbes = []probe{
	{"POST /signals", "/signals?ack=local", probeSignal},
	{"POST /hardnegs", "/hardnegs?ack=local", probeHardNeg},
}

// refusedProbes reach outside the key's scope without naming another collection.
var refusedProbes = []probe{
	{"POST /items", "/items", `{"id":"a","Collection":"posts"}`},
	{"POST /items", "/items", `{"id":"a","collection":null}`},
	{"POST /sharded/items", "/sharded/items", `{"id":"a"}`},
	{"POST /signals", "/signals?ack=local", `{"item":"a","signal":"view"}`},
	{"POST /ingest", "/ingest", `{"kind":"delete","item":"a"}`},
	{"PATCH /items/{id}", "/items/a", `{}`},
	{"POST /deletions", "/deletions", `{"filter":"id:*"}`},
	{"DELETE /users/{id}", "/users/ann", ""},
	{"POST /search", "/search", `{}`},
	{"POST /multi", "/multi", `{"requests":[{"route":"search"}]}`},
	{"POST /multi", "/multi", `{"requests":[{"route":"feed"}]}`},
	{"GET /sharded/feed", "/sharded/feed", ""},
	{"GET /items", "/items?collection=__feeds", ""},
	{"GET /collections", "/relay/b/collections", ""},
	{"GET /feeds/{name}/events", "/feeds/everything/events", ""},
	{"POST /feeds/{name}/checkpoint", "/feeds/unclaimed/checkpoint", `{"error":"stuck"}`},
}
