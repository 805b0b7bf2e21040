package datadir

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

// stampBytes is the maximum size of a Stamp's file.
const stampBytes = 64

// Stamp is a file that holds an RFC 3339 timestamp. It is only an optimization, so a missing or corrupt file
// is ignored. Earlier releases ignore it too.
type Stamp struct {
	group *Group
	name  string
}

// StateScrubbed returns the Stamp that records when the group's state was last fully scrubbed.
func (g *Group) StateScrubbed() Stamp { return Stamp{g, "state.scrubbed"} }

// CopiesScrubbed returns the Stamp that records when the member's shard replicas were last fully scrubbed.
func (g *Group) CopiesScrubbed() Stamp { return Stamp{g, "copies.scrubbed"} }

// Load returns the stored time, or the zero time if the file is missing or corrupt.
func (s Stamp) Load() time.Time {
	line, err := durable.ReadFile(s.group.d.opts.FS, s.group.path(s.name), stampBytes)
	if err != nil {
		return time.Time{}
	}
	at, _ := time.Parse(time.RFC3339Nano, strings.TrimSpace(string(line))) // zero on error
	return at
}

// Store replaces the stored time with at.
func (s Stamp) Store(at time.Time) error {
	return durable.WriteFile(s.group.d.opts.FS, s.group.path(s.name), []byte(at.UTC().Format(time.RFC3339Nano)+"\n"))
}
