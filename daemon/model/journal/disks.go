package journal

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// PeerRefused: this member refuses messages from another one.
type PeerRefused struct {
	ID     ident.MemberID `json:"id,string"`
	Name   string         `json:"name"`
	Reason string         `json:"reason"` // amnesia, former_history, other_history
	Detail string         `json:"detail"`
}

func (PeerRefused) Kind() Kind { return KindPeerRefused }
func (f PeerRefused) Text() string {
	return fmt.Sprintf("refuses connections from %s (%s): %s", who(f.ID, f.Name), f.Reason, f.Detail)
}

// IdentityDuplicated is two processes with the identity of one member.
type IdentityDuplicated struct {
	ID          ident.MemberID `json:"id,string"`
	Name        string         `json:"name"`
	Incarnation string         `json:"incarnation"`
}

func (IdentityDuplicated) Kind() Kind { return KindIdentityDuplicated }
func (f IdentityDuplicated) Text() string {
	return fmt.Sprintf("two processes use the identity of %s, with incarnation %s: one of them uses a copy of the other's data directory. Both are refused. Stop both; then start the one with the original directory, or replace the member: tidalctl members replace %s",
		who(f.ID, f.Name), f.Incarnation, f.Name)
}

// ClockSkewed: the clock of a peer differs too much from this member's, or no longer does.
type ClockSkewed struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	SkewMS  int64          `json:"skew_ms"` // how far it is ahead of this member's; negative: behind
	LimitMS int64          `json:"limit_ms"`
	Wrong   bool           `json:"wrong"` // it is further than that; false: it is right again
}

func (ClockSkewed) Kind() Kind { return KindClockSkewed }
func (f ClockSkewed) Text() string {
	switch {
	case !f.Wrong:
		return fmt.Sprintf("the clock of %s is correct again", who(f.ID, f.Name))
	case f.SkewMS < 0:
		return fmt.Sprintf("the clock of %s is %d ms behind this member's; the limit is %d ms", who(f.ID, f.Name), -f.SkewMS, f.LimitMS)
	}
	return fmt.Sprintf("the clock of %s is %d ms ahead of this member's; the limit is %d ms", who(f.ID, f.Name), f.SkewMS, f.LimitMS)
}

// Recovered: the cluster lost its majority and was recovered.
type Recovered struct {
	History string   `json:"history"`
	Index   uint64   `json:"index"` // the last entry that was here before
	Lost    []string `json:"lost"`  // names of the members that were given up
}

func (Recovered) Kind() Kind { return KindRecovered }
func (f Recovered) Text() string {
	return fmt.Sprintf("the cluster was recovered from this member's disk, as history %s; its last index was %d, and the removed members are %v", f.History, f.Index, f.Lost)
}
