package api

import "time"

// VitalsSeconds is how many seconds of vitals a member keeps, in memory.
const VitalsSeconds = 300

// Vitals are the load and the resource usage of a member, or of the cluster, in one second. An absent value is unknown,
// which is not the same as 0.
type Vitals struct {
	// Writes counts the client writes that the member applied. Every member applies every write, so the value of the
	// cluster is that of an up-to-date member, not a sum.
	Writes uint64 `json:"writes"`
	// Reads counts the requests for items, collections, feeds and searches. Errors counts the reads and writes that
	// failed through no fault of the client. Both count on the member that the client sent the request to.
	Reads  uint64 `json:"reads"`
	Errors uint64 `json:"errors"`
	// The latencies are those of the requests that succeeded; absent: there was none. Those of the cluster are percentiles
	// of the requests of all members together.
	ReadLatency  *Latency `json:"read_latency,omitempty"`
	WriteLatency *Latency `json:"write_latency,omitempty"`
	// LagEvents is how many entries of the leader's log the member had not applied. The cluster has the largest lag.
	LagEvents *uint64 `json:"lag_events,omitempty"`

	// CPUPercent is the processor time of the process, where 100 is one core, and MemoryBytes is its resident memory.
	// DiskFreeBytes is the free space for its data directory. The cluster has none of the three.
	CPUPercent    *float64 `json:"cpu_percent,omitempty"`
	MemoryBytes   *uint64  `json:"memory_bytes,omitempty"`
	DiskFreeBytes *uint64  `json:"disk_free_bytes,omitempty"`

	// Unreported, for the cluster, counts the members whose vitals of this second are unknown. Their reads, errors,
	// latencies and lag are not included.
	Unreported int `json:"unreported,omitempty"`
}

// Latency is the time from the header of a request to the end of its response. A stream of records counts on the leader,
// with the time that each of its parts takes.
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
	Members []MemberVitals `json:"members"` // in the order of the status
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

// Sample is one second of a member. Its vitals have no latencies: the histograms take their place.
type Sample struct {
	End int64 `json:"end"` // by the member's clock, in Unix seconds
	Vitals
	// FromIndex and ToIndex are the applied index at the beginning and at the end of the second; 0: the replica was closed.
	FromIndex uint64 `json:"from_index"`
	ToIndex   uint64 `json:"to_index"`
	// The histograms are pairs of a bucket and its count. Bucket b has the latencies from 2^(b/4) to 2^((b+1)/4) microseconds.
	ReadHistogram  []uint32 `json:"read_histogram,omitempty"`
	WriteHistogram []uint32 `json:"write_histogram,omitempty"`
}
