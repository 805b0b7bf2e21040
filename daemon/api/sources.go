package api

import "time"

// Limits of sources.
const (
	MaxSources   = 10_000 // of one collection, without the capability applied; a further source evicts the one that advanced least recently
	MaxMarkBytes = 2048
)

// SourcePosition says how far a source is loaded. The zero value is the position of a source that does not exist.
type SourcePosition struct {
	// Lines is the number of lines that were applied or refused.
	Lines uint64 `json:"lines"`
	// Mark is the client's own text about these lines, such as their digest or a position in a change feed.
	Mark string `json:"mark"`
}

// Source is a sequence of lines, such as a file, of which a collection stores the position. It is the response of
// GET /sources/{name}.
type Source struct {
	Name       string `json:"name"`
	Collection string `json:"collection"`
	SourcePosition
	// Refused counts the lines that were refused.
	Refused uint64 `json:"refused"`
	// LatestRefusals has the last refused lines, for a client that lost a response. Lists of sources leave it out.
	LatestRefusals []LineRefusal `json:"latest_refusals,omitempty"`
	// Index is the log entry that last advanced the source, and At is its time.
	Index uint64    `json:"index"`
	At    time.Time `json:"at"`
}

// Sources is the response of GET /sources.
type Sources struct {
	Sources []Source `json:"sources"`
	// Next is the parameter after for the next page; empty: this is the last page.
	Next string `json:"next,omitempty"`
}
