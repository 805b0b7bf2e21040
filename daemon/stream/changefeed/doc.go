// Package changefeed reads change feeds (/feeds; the ranked GET /feed is package query): the log of this member's replica as events, from any position on.
//
// Guarantees: a Reader returns every change after its position that took effect, once and in log order; it skips no part
// of the log that may have one, but returns an error that says why it cannot continue. The positions are the same on every member.
//
// A Reader needs no memory beside its position. It takes a view of the state, which contains the applied index and the
// void records, and then reads the log up to that index. Void records are deleted only after their entries. So if the
// log still has an entry, the view taken before has its void records.
//
// Callers: httpd, and lifecycle (Cache.NeedFrom).
package changefeed
