package api

import "time"

// VitalsSeconds is how many seconds of vitals a member keeps, in memory.
const VitalsSeconds = 300

// Vitals are the load and the resource usage of a member, or of the cluster, in one second. An absent value is unknown,
// which is not the same as 0.
type Vitals struct {
	// Writes counts the client writes that the member applied. Every member applies every write, so the
	// cluster's value is taken from an up-to-date member rather than summed.
	Writes uint64 `json:"writes"`
	// Reads counts the requests for items, collections, feeds and searches. Errors counts the reads and writes that
	// failed through no fault of the client. Both count on the member that the client sent the request to.
	Reads  uint64 `json:"reads"`
	Errors uint64 `json:"errors"`
	// ReadLatency and WriteLatency cover successful requests, and are nil if there were none. The cluster's
	// values are percentiles across all members' requests.
	ReadLatency  *Latency `json:"read_latency,omitempty"`
	WriteLatency *Latency `json:"write_latency,omitempty"`
	// LagEvents is how many entries of the leader's log the member had not applied. The cluster's value is
	// the largest lag of any member.
	LagEvents *uint64 `json:"lag_events,omitempty"`

	// CPUPercent is the process's CPU usage, where 100 is one core, and MemoryBytes is its resident memory.
	// DiskFreeBytes is the free space for its data directory. None of the three is reported for the cluster
	// as a whole.
	CPUPercent    *float64 `json:"cpu_percent,omitempty"`
	MemoryBytes   *uint64  `json:"memory_bytes,omitempty"`
	DiskFreeBytes *uint64  `json:"disk_free_bytes,omitempty"`

	// Unreported is only set for the cluster, and counts the members with no vitals for this second. Their
	// reads, errors, latencies and lag are not included.
	Unreported int `json:"unreported,omitempty"`
}

// Latency is the time from receiving a request's headers to the end of its response. Ingest streams are
// measured per batch, on the leader.
type Latency struct {
	P50MS float64 `json:"p50_ms"`
	P99MS float64 `json:"p99_ms"`
}

// VitalsSeries is the body of GET /cluster/vitals. All its series have the same length and one element for each second,
// oldest first. An element is null if that second is unknown: the member did not run then, does not respond now, or runs a
// version without vitals.
type VitalsSeries struct {
	// End is when the last second ended, by the clock of the responding member.
	End     time.Time      `json:"end"`
	Cluster []*Vitals      `json:"cluster"`
	Members []MemberVitals `json:"members"` // in the same order as in Status
}

// MemberVitals is the series of one member.
type MemberVitals struct {
	Name   string    `json:"name"`
	Series []*Vitals `json:"series"`
}

// Samples are the measurements of one member in the form that members exchange, which can be merged.
type Samples struct {
	NowMS   int64    `json:"now_ms"`  // the member's clock when it responded, in Unix milliseconds
	Seconds []Sample `json:"seconds"` // oldest first
}

// Sample holds a member's measurements for one second. Its Vitals omit the latencies, which are in the
// histograms instead.
type Sample struct {
	End int64 `json:"end"` // by the member's clock, in Unix seconds
	Vitals
	// FromIndex and ToIndex are the applied index at the start and end of the second, or 0 if the replica was
	// closed.
	FromIndex uint64 `json:"from_index"`
	ToIndex   uint64 `json:"to_index"`
	// ReadHistogram and WriteHistogram hold pairs of a bucket number and its count. Bucket b covers latencies
	// from 2^(b/4) to 2^((b+1)/4) microseconds.
	ReadHistogram  []uint32 `json:"read_histogram,omitempty"`
	WriteHistogram []uint32 `json:"write_histogram,omitempty"`
}
