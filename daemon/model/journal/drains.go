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

// DrainEnded reports that one of a member's drains has ended.
type DrainEnded struct {
	ID        ident.MemberID `json:"id,string"`
	Name      string         `json:"name"`
	SinceMS   int64          `json:"since_ms"` // as in MemberDrained
	Restarted bool           `json:"restarted"`
	Owner     string         `json:"owner"`    // MemberDrained.By
	UntilMS   int64          `json:"until_ms"` // when the drain was due to expire
}

// Kind implements Fact.
func (DrainEnded) Kind() Kind { return KindDrainEnded }

// Text implements Fact.
func (f DrainEnded) Text() string {
	text := "is no longer drained"
	if f.Owner != "" {
		text += " by " + f.Owner
	}
	if f.Restarted {
		return f.Name + " has restarted, and " + text
	}
	return f.Name + " " + text
}

// Same identifies the event across members.
func (f DrainEnded) Same() string { return fmt.Sprintf("%s/%s/%d", KindDrainEnded, f.ID, f.SinceMS) }

// DrainCancelled reports who ended a drain on request. Only the leader records it, in addition to every member's DrainEnded.
type DrainCancelled struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	SinceMS int64          `json:"since_ms"` // as in MemberDrained
	Owner   string         `json:"owner"`    // MemberDrained.By
	By      string         `json:"by"`
}

// Kind implements Fact.
func (DrainCancelled) Kind() Kind { return KindDrainCancelled }

// Text implements Fact.
func (f DrainCancelled) Text() string {
	if f.By == f.Owner {
		return f.Name + " was undrained by " + f.By
	}
	return f.Name + " was undrained by " + f.By + ", who ended the drain of " + f.Owner
}
