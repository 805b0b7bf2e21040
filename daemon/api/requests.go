package api

import (
	"encoding/json"
	"time"
)

// HeaderRequestID carries the id that identifies a request in its response, its error and the log. A client
// may supply an id of up to 128 letters, digits and characters from "-_.:/+=@". Otherwise the member uses the
// trace id from the traceparent header, or a random id.
const HeaderRequestID = "X-Request-Id"

// Other is the label for collections or routes that have no row of their own because a member's statistics
// table is full.
const Other = "(other)"

// RequestKind is the key by which a member counts requests.
type RequestKind struct {
	Route      string `json:"route"`                // method and pattern, as in "GET /items/{id}", or "none" for an unknown path
	Collection string `json:"collection,omitempty"` // for an array of records, the last collection in it
	Key        string `json:"key,omitempty"`        // the API key's name, or empty if there was no valid key
	Status     int    `json:"status,omitempty"`     // 0 if the request succeeded
	Code       Code   `json:"code,omitempty"`       // empty if the request succeeded
	Tool       bool   `json:"tool,omitempty"`       // whether the User-Agent header identifies tidalctl
}

// Request describes one client request. It omits the path, parameters and error detail, because they may
// contain user data.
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
	Histogram []uint32  `json:"histogram,omitempty"` // latencies, encoded as in Sample; excludes streams
	Slowest   Request   `json:"slowest,omitzero"`
}

// Requests is the body of GET /cluster/requests: the requests that clients sent to one member.
type Requests struct {
	// Seconds is the period that Rows covers. It can be up to ten seconds longer than requested, or shorter
	// just after startup.
	Seconds float64      `json:"seconds"`
	Rows    []RequestRow `json:"rows,omitempty"`   // unordered
	Latest  []Request    `json:"latest,omitempty"` // the latest that failed or were slow, oldest first
}

// Logs is the body of GET /cluster/logs: the last lines of one member's log. Lines are numbered from 1 after each start.
type Logs struct {
	Started time.Time         `json:"started"`         // when the process started
	Last    uint64            `json:"last"`            // the number of the newest line
	Lines   []json.RawMessage `json:"lines,omitempty"` // as --log-format json writes them, oldest first; they end with line Last
}
