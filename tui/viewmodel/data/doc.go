// Package data is the tab Data of the console: the collections, a search, and the feed of a user. It is computed from the
// reports of polls, with pure functions.
//
// Callers: tui shows the Tab, and ctl/verbs answers each Query with a Report.
package data
