package api

import (
	"encoding/json"
	"time"
)

// Limits of the event hub.
const (
	MaxClusters           = 250_000   // of a fleet
	MaxClusterEventBytes  = 16 << 10  // one event as JSON
	DefaultSnapshotLimit  = 1_000     // rows of a page of GET /api/v2/events
	MaxSnapshotLimit      = 10_000    // likewise
	DefaultFleetRowsLimit = 20        // rows of GET /fleet/status
	MaxFleetRowsLimit     = 1_000     // likewise
	MaxPublishBytes       = 1 << 20   // one request with events
	SilentEvent           = "silent"  // kind of the event by which the hub reports that a cluster sends nothing
	ResumedEvent          = "resumed" // kind of the event by which it reports that a silent cluster sends heartbeats again
)

// PublishedEvent is the body of POST /api/v1/events, or a line of it. Without a kind it is a heartbeat, and has only
// Cluster and Numbering.
type PublishedEvent struct {
	Cluster string            `json:"cluster"`
	Kind    string            `json:"kind,omitempty"`   // what happened: lower-case letters, digits and _
	Health  string            `json:"health,omitempty"` // ok, degraded, critical or unknown
	Text    string            `json:"text,omitempty"`   // for people
	Labels  map[string]string `json:"labels,omitempty"`
	State   json.RawMessage   `json:"state,omitempty"`  // an object
	Expect  string            `json:"expect,omitempty"` // a duration: without another event or a heartbeat for that long, the cluster is silent
	At      *time.Time        `json:"at,omitempty"`     // default: when the hub receives it
	// Seq is a number that the publisher increases with each event of the cluster, so that it can repeat a request. A
	// publisher that begins again with lower numbers gives another Numbering.
	Seq       uint64 `json:"seq,omitempty"`
	Numbering string `json:"numbering,omitempty"`
}

// Published is the answer of POST /api/v1/events.
type Published struct {
	Taken    int               `json:"taken"`             // events and heartbeats
	Repeated int               `json:"repeated"`          // events that the hub had already
	Last     map[string]uint64 `json:"last"`              // by cluster: the last seq that the hub has in the numbering of the request; 0: none
	Refused  []Refusal         `json:"refused,omitempty"` // of several events, by position from 0
}

// ClusterEvent is the latest event of a cluster.
type ClusterEvent struct {
	ID      uint64            `json:"id"`
	Cluster string            `json:"cluster"`
	At      time.Time         `json:"at"`
	Kind    string            `json:"kind,omitempty"`
	Health  string            `json:"health,omitempty"`
	Since   time.Time         `json:"since"` // the cluster has this health, or is removed
	Text    string            `json:"text,omitempty"`
	Labels  map[string]string `json:"labels,omitempty"`
	State   json.RawMessage   `json:"state,omitempty"`
	Expect  string            `json:"expect,omitempty"`
	Seq     uint64            `json:"seq,omitempty"`
	Removed bool              `json:"removed,omitempty"`
}

// Causes of a FleetStale.
const (
	StaleMember = "member" // the member is cut off from the leader, or far behind it; another member may be current
	StaleSource = "source" // the hub cannot read MySQL, so no member is current
)

// FleetStale says that a response of the event hub may lack changes.
type FleetStale struct {
	Cause  string     `json:"cause"`           // StaleMember or StaleSource
	Since  *time.Time `json:"since,omitempty"` // when the data was last known to be current; absent: not since the member started
	Detail string     `json:"detail"`          // for people
}

// ClusterEvents is the body of GET /api/v1/events: every cluster, ordered by id.
type ClusterEvents struct {
	Epoch         string         `json:"epoch"`
	HighWatermark uint64         `json:"high_watermark"`
	Events        []ClusterEvent `json:"events"`
	// Full: the hub has the maximum number of clusters and refuses others, which are therefore missing here.
	Full bool `json:"full,omitempty"`
	// Stale is set if the response may lack changes.
	Stale *FleetStale `json:"stale,omitempty"`
}

// EventsPage is the body of GET /api/v2/events, a page of a generation ordered by cluster, and of
// GET /api/v2/events/changes, the clusters that have changed after a cursor.
type EventsPage struct {
	Epoch string `json:"epoch"` // positions of different epochs cannot be compared
	// Snapshot identifies the generation. It is the revision of the hub as a number: within an epoch, a later state has a
	// larger one.
	Snapshot         string         `json:"snapshot"`
	HighWatermark    uint64         `json:"high_watermark"`     // the largest event id so far
	RewindLowerBound uint64         `json:"rewind_lower_bound"` // no event with a lower id will appear
	Events           []ClusterEvent `json:"events"`
	// NextCursor is that of the next page. After the last page it is where changes begin.
	NextCursor string `json:"next_cursor"`
	Complete   bool   `json:"complete"` // with this page, the client has a consistent state
	// Full: the hub has the maximum number of clusters and refuses others, which are therefore missing here.
	Full bool `json:"full,omitempty"`
	// Stale is set if the response may lack changes.
	Stale *FleetStale `json:"stale,omitempty"`
}

// FleetStatus is the body of GET /fleet/status.
type FleetStatus struct {
	Health string         `json:"health"` // that of the worst cluster; unknown: there is none, or Stale is set and none is critical
	Counts map[string]int `json:"counts"` // clusters by health
	By     string         `json:"by,omitempty"`
	Groups []FleetGroup   `json:"groups,omitempty"` // by the value of the label By
	Rows   []ClusterEvent `json:"rows"`             // the worst clusters; among equals, the one that changed last
	More   int            `json:"more"`             // clusters that are not in Rows
	// Full: the hub has the maximum number of clusters and refuses others, which are therefore missing here.
	Full bool `json:"full,omitempty"`
	// Stale is set if the response may lack changes.
	Stale *FleetStale `json:"stale,omitempty"`
}

// FleetKeyRequest is the body of POST /fleet/keys.
type FleetKeyRequest struct {
	Pattern string `json:"pattern"` // of the names of clusters, like carts-*
}

// FleetKey is an API key that can only publish events of the clusters whose names match. The hub does not store it.
type FleetKey struct {
	Pattern string `json:"pattern"`
	Key     string `json:"key"`
}

// FleetGroup is the clusters with one value of a label.
type FleetGroup struct {
	Value  string         `json:"value"` // empty: they do not have the label
	Counts map[string]int `json:"counts"`
}

// ClusterHistory is the body of GET /fleet/clusters/{name}/events: the newest first.
type ClusterHistory struct {
	Cluster string         `json:"cluster"`
	Events  []ClusterEvent `json:"events"`
	// Next is the value of after for the events before these. Empty: there are none, or they are no longer stored.
	Next string `json:"next"`
	// Stale is set if the response may lack changes.
	Stale *FleetStale `json:"stale,omitempty"`
}
