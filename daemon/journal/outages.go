package journal

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/ident"
)

// The kinds for times without writes, and for members that leave on purpose.
const (
	KindOutageBegun  Kind = "outage_begun"
	KindOutageEnded  Kind = "outage_ended"
	KindPeerStopping Kind = "peer_stopping"
)

// The causes of an outage.
const (
	CauseNoMajority = "no_majority" // The member has no leader, and is not connected to a majority of the voters.
	CauseNoLeader   = "no_leader"   // The member has no leader, although it is connected to a majority.
	CauseDiskFull   = "disk_full"   // The member leads, and its own disk or those of too many voters are full.
	CauseRestart    = "restart"     // The member has not had a leader since it was restarted.
)

// OutageBegun is a member that has not been able to take writes for some seconds. A member that is cut off records it too, so only the
// events of all members show whether the writes of the cluster have stopped.
type OutageBegun struct {
	Cause      string   `json:"cause"`
	Away       []string `json:"away"`        // the voters to which the member has no connection
	DurationMS int64    `json:"duration_ms"` // so far
}

// Kind implements Fact.
func (OutageBegun) Kind() Kind { return KindOutageBegun }

// Text implements Fact.
func (f OutageBegun) Text() string {
	why := "it has no leader"
	switch f.Cause {
	case CauseNoMajority:
		why = "there is no majority without " + strings.Join(f.Away, ", ")
	case CauseDiskFull:
		why = "there is not enough disk space"
	}
	return "has accepted no writes for " + seconds(f.DurationMS) + ", because " + why
}

// OutageEnded is a member that can take writes again.
type OutageEnded struct {
	Cause      string `json:"cause"`
	DurationMS int64  `json:"duration_ms"` // after a restart, it counts from the start of the process
	// AtMostMS is set if the outage began before this process. It is the age of the last entry that the member had by then.
	AtMostMS int64 `json:"at_most_ms"`
}

// Kind implements Fact.
func (OutageEnded) Kind() Kind { return KindOutageEnded }

// Text implements Fact.
func (f OutageEnded) Text() string {
	if f.Cause == CauseRestart {
		return "accepts writes again, " + seconds(f.DurationMS) + " after starting"
	}
	return "accepts writes again, after " + seconds(f.DurationMS)
}

// PeerStopping is another member that has announced its end. Its own events end with its process, so only this event shows later that
// the member did not crash.
type PeerStopping struct {
	ID   ident.MemberID `json:"id,string"`
	Name string         `json:"name"`
	Boot uint64         `json:"boot"` // of that member
}

// Kind implements Fact.
func (PeerStopping) Kind() Kind { return KindPeerStopping }

// Text implements Fact.
func (f PeerStopping) Text() string { return who(f.ID, f.Name) + " is shutting down, as requested" }

// Same is equal on all members that receive the announcement.
func (f PeerStopping) Same() string { return fmt.Sprintf("%s/%s/%d", KindPeerStopping, f.ID, f.Boot) }
