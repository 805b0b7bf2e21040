package journal

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// MemberDrained reports that a member is about to be stopped.
type MemberDrained struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	SinceMS int64          `json:"since_ms"` // Unix time
	By      string         `json:"by"`
	Reason  string         `json:"reason"`
}

// Kind implements Fact.
func (MemberDrained) Kind() Kind { return KindDrained }

// Text implements Fact.
func (f MemberDrained) Text() string {
	return api.Drain{Member: f.Name, By: f.By, Reason: f.Reason}.Text()
}

// Same identifies the event across members.
func (f MemberDrained) Same() string { return fmt.Sprintf("%s/%s/%d", KindDrained, f.ID, f.SinceMS) }

// DrainEnded reports that a member is no longer drained.
type DrainEnded struct {
	ID        ident.MemberID `json:"id,string"`
	Name      string         `json:"name"`
	SinceMS   int64          `json:"since_ms"` // as in MemberDrained
	Restarted bool           `json:"restarted"`
}

// Kind implements Fact.
func (DrainEnded) Kind() Kind { return KindDrainEnded }

// Text implements Fact.
func (f DrainEnded) Text() string {
	if f.Restarted {
		return f.Name + " has restarted, and is no longer drained"
	}
	return f.Name + " is no longer drained"
}

// Same identifies the event across members.
func (f DrainEnded) Same() string { return fmt.Sprintf("%s/%s/%d", KindDrainEnded, f.ID, f.SinceMS) }
