// Package query runs searches, ranks feeds and reads single items from one group's state. It never writes.
//
// A search has four stages, each in a package of its own: interpret, selection, rank and present. DESIGN.md has their invariants and costs.
//
// Collection reads a schema from the replicated state. A query takes that schema and a view of one part of the collection: the
// replicated state again, or a copy of a shard.
//
// A query runs on a view, so its result reflects exactly one applied index, view.Position. The time for which
// scores are computed is an argument; the package reads no clock. For the same view and time every member
// returns the same order, because items are ordered by exact masses, not by the floats computed from them.
//
// Requests and results travel between members as JSON when a collection is sharded, also between members of this release
// and the previous one. Package data has the fixtures that protect their JSON names.
//
// Start with SearchOf for a search, or FeedOf for the ranked feed at GET /feed. Change feeds are unrelated, and are in
// daemon/stream.
package query
