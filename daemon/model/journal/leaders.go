package journal

import (
	"cmp"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// KindLeaderIgnored is the kind of LeaderIgnored.
const KindLeaderIgnored Kind = "leader_ignored"

// LeaderElected is the leader of a term.
type LeaderElected struct {
	Group ident.GroupID  `json:"group,string"`
	Term  uint64         `json:"term"`
	ID    ident.MemberID `json:"id,string"`
	Name  string         `json:"name"` // empty: this member's roster does not know the id
	// Earlier is set if this member finds a leader that was elected before, as it does after a start or a lost contact.
	Earlier bool `json:"earlier"`

	// Reason, Op and Cause are as in api.Succession. Reason is empty if it has not reached this member.
	Reason string `json:"reason"`
	Former string `json:"former"` // the name of the leader that transferred leadership
	Op     string `json:"op"`
	Cause  string `json:"cause"`
}

// Kind implements Fact.
func (LeaderElected) Kind() Kind { return KindLeaderElected }

// Text implements Fact.
func (f LeaderElected) Text() string {
	if f.Earlier {
		return fmt.Sprintf("follows %s, which already leads term %d%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group))
	}
	return fmt.Sprintf("%s is the leader of term %d%s%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group), f.Why())
}

// Why returns the reason as the end of a sentence about the leader, such as " in place of n1, which is being drained". It returns
// "" if the reason is unknown.
func (f LeaderElected) Why() string {
	switch f.Reason {
	case "":
		return ""
	case api.SuccessionElection:
		return " after an election"
	}

	why := map[string]string{
		api.SuccessionCommand:   "as requested",
		api.SuccessionDrain:     "which is being drained",
		api.SuccessionRemoval:   "which is being removed",
		api.SuccessionDemotion:  "which is being demoted",
		api.SuccessionShutdown:  "which is shutting down",
		api.SuccessionReseed:    "which needs a reseed",
		api.SuccessionUnhealthy: "which " + ailment(f.Cause),
	}[f.Reason]

	text := " in place of " + cmp.Or(f.Former, "the previous leader") + ", " + cmp.Or(why, "after a transfer")
	if f.Op != "" {
		text += " (operation " + f.Op + ")"
	}
	return text
}

// ailment describes a leader that has handed over for cause.
func ailment(cause string) string {
	text := map[string]string{
		"quarantined": "is quarantined", "disk_full": "has a full disk", "disk_slow": "has a slow disk", "clock": "has a wrong clock",
		"links": "has bad links", api.ConditionSlow: "is slow", api.ConditionStuck: "is stuck",
	}[cause]
	return cmp.Or(text, "is unhealthy")
}

// Same returns a deduplication key. It includes the id, because two leaders of one term must never hide each other.
func (f LeaderElected) Same() string {
	return fmt.Sprintf("%s/%s/%d/%s", KindLeaderElected, f.Group, f.Term, f.ID)
}

// LeaderIgnored records that a follower has stopped listening to its leader, in order to force an election.
type LeaderIgnored struct {
	ID   ident.MemberID `json:"id,string"`
	Name string         `json:"name"`
}

// Kind implements Fact.
func (LeaderIgnored) Kind() Kind { return KindLeaderIgnored }

// Text implements Fact.
func (f LeaderIgnored) Text() string {
	return "ignores the leader, " + who(f.ID, f.Name) + ", because most voters cannot forward writes to it"
}

// LeaderLost names the leader with which contact was lost.
type LeaderLost struct {
	Group ident.GroupID  `json:"group,string"`
	Term  uint64         `json:"term"` // that it led
	ID    ident.MemberID `json:"id,string"`
	Name  string         `json:"name"`
	// Own is set if this member was that leader, and Superseded if a later term has begun, as it does in a transfer.
	Own        bool `json:"own"`
	Superseded bool `json:"superseded"`
}

func (LeaderLost) Kind() Kind { return KindLeaderLost }
func (f LeaderLost) Text() string {
	switch {
	case f.Own:
		return fmt.Sprintf("no longer leads term %d%s", f.Term, ofGroup(f.Group))
	case f.Superseded:
		return fmt.Sprintf("no longer follows %s, because an election has ended term %d%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group))
	}
	return fmt.Sprintf("lost contact with %s, the leader of term %d%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group))
}

// TermRaised is a term without a leader.
type TermRaised struct {
	Group ident.GroupID `json:"group,string"`
	Term  uint64        `json:"term"`
	Was   uint64        `json:"was"`
}

func (TermRaised) Kind() Kind { return KindTermRaised }
func (f TermRaised) Text() string {
	return fmt.Sprintf("is in term %d, was in %d%s", f.Term, f.Was, ofGroup(f.Group))
}

// StateChanged is this member's own part: leader, candidate, follower.
type StateChanged struct {
	Group ident.GroupID `json:"group,string"`
	Term  uint64        `json:"term"`
	State string        `json:"state"`
	Was   string        `json:"was"`
}

func (StateChanged) Kind() Kind { return KindStateChanged }
func (f StateChanged) Text() string {
	return fmt.Sprintf("is %s in term %d, was %s%s", f.State, f.Term, f.Was, ofGroup(f.Group))
}
