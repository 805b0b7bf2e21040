package journal

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Event kinds for the effect of an incident on clients.
const (
	KindWritesFailed   Kind = "writes_failed"
	KindWritesTimedOut Kind = "writes_timed_out"
)

// WritesFailed counts the writes that clients sent to one member during a period in which some of them failed.
type WritesFailed struct {
	StartedAt  time.Time `json:"started_at"`  // when the first failed write arrived
	DurationMS int64     `json:"duration_ms"` // until the last one failed
	Writes     uint64    `json:"writes"`      // that ended from the first failure to the last
	Failed     uint64    `json:"failed"`
	Code       api.Code  `json:"code"` // the most frequent error
	// Ongoing is set if the period has not ended. A later event with the same StartedAt supersedes this one.
	Ongoing bool `json:"ongoing"`
}

// Kind implements Fact.
func (WritesFailed) Kind() Kind { return KindWritesFailed }

// Text implements Fact.
func (f WritesFailed) Text() string {
	text := fmt.Sprintf("%d of %d writes failed within %s, most often with %s", f.Failed, f.Writes, seconds(f.DurationMS), f.Code)
	if f.Ongoing {
		text += ", so far"
	}
	return text
}

// WritesTimedOut records a period in which most of the writes that reached the leader timed out, once it has ended.
type WritesTimedOut api.Outage

// Kind implements Fact.
func (WritesTimedOut) Kind() Kind { return KindWritesTimedOut }

// Text implements Fact.
func (f WritesTimedOut) Text() string {
	return "most of the writes that reached this leader timed out for " + seconds(f.DurationMS)
}
