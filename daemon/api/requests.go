package api

import (
	"encoding/json"
	"time"
)

// HeaderRequestID names a request in its response, in its problem and in the log. A client may choose the id: up to 128
// letters, digits and characters of "-_.:/+=@". Otherwise it is the trace id of the header traceparent, or else random.
const HeaderRequestID = "X-Request-Id"

// Other stands for the collections or the routes that have no row of their own, because a member's table is full.
const Other = "(other)"

// RequestKind is the key by which a member counts requests.
type RequestKind struct {
	Route      string `json:"route"`                // the method and the pattern, as in "GET /items/{id}"; "none": an unknown path
	Collection string `json:"collection,omitempty"` // of an array of records, the last one that it names
	Key        string `json:"key,omitempty"`        // the name of the API key; absent: the request had no valid one
	Status     int    `json:"status,omitempty"`     // absent: the request succeeded
	Code       Code   `json:"code,omitempty"`       // likewise
	Tool       bool   `json:"tool,omitempty"`       // the header User-Agent names tidalctl
}

// Request is one request of a client. It has no path, parameters or error detail, which may contain the data of users.
type Request struct {
	RequestKind
	ID     string    `json:"id"`
	At     time.Time `json:"at"`      // when it ended
	TookMS float64   `json:"took_ms"` // 0 for a stream, whose duration is not a latency
	Client string    `json:"client"`  // the address that it came from
}

// RequestRow counts the requests of one kind.
type RequestRow struct {
	RequestKind
	Count     uint64    `json:"count"`
	LastAt    time.Time `json:"last_at"`
	Histogram []uint32  `json:"histogram,omitempty"` // of their latencies, as in Sample; it has no streams
	Slowest   Request   `json:"slowest,omitzero"`
}

// Requests is the body of GET /cluster/requests: the requests that clients sent to one member.
type Requests struct {
	// Seconds is the time that Rows cover. It is up to ten seconds more than was asked for, and less after a start.
	Seconds float64      `json:"seconds"`
	Rows    []RequestRow `json:"rows,omitempty"`   // in no order
	Latest  []Request    `json:"latest,omitempty"` // the latest that failed or were slow, oldest first
}

// Logs is the body of GET /cluster/logs: the last lines of one member's log. Lines are numbered from 1 after each start.
type Logs struct {
	Started time.Time         `json:"started"`         // of the process
	Last    uint64            `json:"last"`            // the number of the newest line
	Lines   []json.RawMessage `json:"lines,omitempty"` // as --log-format json writes them, oldest first; they end with line Last
}
