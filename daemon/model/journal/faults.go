package journal

import (
	"fmt"
	"strings"
	"time"
)

// FaultBegun is a fault that this member keeps up from now on, for a drill.
type FaultBegun struct {
	ID         string   `json:"id"`
	Peers      []string `json:"peers"`
	DurationMS int64    `json:"duration_ms"`
}

func (FaultBegun) Kind() Kind { return KindFaultBegun }
func (f FaultBegun) Text() string {
	return fmt.Sprintf("drill fault %s against %s started, for at most %s", f.ID, strings.Join(f.Peers, ", "), time.Duration(f.DurationMS)*time.Millisecond)
}

// FaultEnded is a fault that is over.
type FaultEnded struct {
	ID     string   `json:"id"`
	Peers  []string `json:"peers"`
	Healed bool     `json:"healed"` // before its time was up
}

func (FaultEnded) Kind() Kind { return KindFaultEnded }
func (f FaultEnded) Text() string {
	how := "ended automatically"
	if f.Healed {
		how = "was healed"
	}
	return fmt.Sprintf("drill fault %s against %s %s", f.ID, strings.Join(f.Peers, ", "), how)
}
