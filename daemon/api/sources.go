package api

import "time"

// Limits of sources.
const (
	MaxSources   = 10_000 // per collection, until the applied capability is active; the least recently advanced is evicted
	MaxMarkBytes = 2048
)

// SourcePosition is a source's import position. The zero value is the position of a source that does not
// exist.
type SourcePosition struct {
	// Lines is the number of lines that were applied or refused.
	Lines uint64 `json:"lines"`
	// Mark is a client-defined string that describes these lines, such as their digest or a change feed
	// position.
	Mark string `json:"mark"`
}

// Source is a sequence of lines, such as a file, whose import position a collection tracks. It is the
// response to GET /sources/{name}.
type Source struct {
	Name       string `json:"name"`
	Collection string `json:"collection"`
	SourcePosition
	// Refused counts the lines that were refused.
	Refused uint64 `json:"refused"`
	// LatestRefusals lists the most recently rejected lines, for clients that missed a response. It is
	// omitted when listing sources.
	LatestRefusals []LineRefusal `json:"latest_refusals,omitempty"`
	// Index is the log entry that last advanced the source, and At is its time.
	Index uint64    `json:"index"`
	At    time.Time `json:"at"`
}

// Sources is the response to GET /sources.
type Sources struct {
	Sources []Source `json:"sources"`
	// Next is the value to send as the after parameter to get the next page. It is empty on the last page.
	Next string `json:"next,omitempty"`
}
