package datadir

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/durable"
)

// stampBytes bounds the file of a Stamp.
const stampBytes = 64

// Stamp is a file with a time in RFC 3339. It only saves work, so a member does without it if it is missing or damaged. Earlier releases
// ignore it.
type Stamp struct {
	group *Group
	name  string
}

// StateScrubbed returns the stamp of the last complete scrub of the group's state.
func (g *Group) StateScrubbed() Stamp { return Stamp{g, "state.scrubbed"} }

// CopiesScrubbed returns the stamp of the last complete scrub of the member's copies of shards.
func (g *Group) CopiesScrubbed() Stamp { return Stamp{g, "copies.scrubbed"} }

// Load returns the time, or the zero time if there is none.
func (s Stamp) Load() time.Time {
	line, err := durable.ReadFile(s.group.d.opts.FS, s.group.path(s.name), stampBytes)
	if err != nil {
		return time.Time{}
	}
	at, _ := time.Parse(time.RFC3339Nano, strings.TrimSpace(string(line))) // After an error it is zero.
	return at
}

// Store replaces the time. Errors: those of the file system.
func (s Stamp) Store(at time.Time) error {
	return durable.WriteFile(s.group.d.opts.FS, s.group.path(s.name), []byte(at.UTC().Format(time.RFC3339Nano)+"\n"))
}
