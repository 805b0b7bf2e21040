// Package index groups the data structures that let a query find items without reading all of them.
//
//   - postings is the inverted index for full-text search.
//   - column stores attribute values by item number, for filters, facets and sorts.
//   - vector quantizes and compares embeddings, for nearest-neighbour search.
//
// The indexes are written by daemon/replication/apply and read by daemon/query, which does the ranking.
//
// Start with postings/DESIGN.md, which covers both the inverted index and the columns.
package index
