package journal

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Event kinds for write outages and planned shutdowns.
const (
	KindClusterOutage Kind = api.EventClusterOutage
	KindOutageBegun   Kind = "outage_begun"
	KindOutageEnded   Kind = "outage_ended"
	KindResumed       Kind = "resumed"
	KindPeerStopping  Kind = "peer_stopping"
)

// The causes of an outage.
const (
	CauseNoMajority = "no_majority" // The member has no leader, and is not connected to a majority of the voters.
	CauseNoLeader   = "no_leader"   // The member has no leader, although it is connected to a majority.
	CauseDiskFull   = "disk_full"   // The member is the leader, and its own disk or too many voters' disks are full.
	CauseRestart    = "restart"     // The member has not had a leader since it was restarted.
)

// ClusterOutage records a period in which the whole cluster could not commit, once it has ended.
type ClusterOutage api.Outage

// Kind implements Fact.
func (ClusterOutage) Kind() Kind { return KindClusterOutage }

// Text implements Fact.
func (f ClusterOutage) Text() string {
	duration := seconds(f.DurationMS)
	if f.UpperBound { // Rounding down would understate it.
		duration = "at most " + seconds((f.DurationMS+999)/1000*1000)
	}
	text := "the cluster could not commit writes for " + duration

	if why := api.Outage(f).Why(); why != "" {
		text += ": " + why
	}
	return text
}

// Same returns a deduplication key that is equal on all members, because they copy the leader's record.
func (f ClusterOutage) Same() string {
	return fmt.Sprintf("%s/%d", KindClusterOutage, f.StartedAt.UnixMilli())
}

// OutageBegun records that a member has been unable to accept writes for several seconds. A partitioned
// member records it too, unlike a ClusterOutage.
type OutageBegun struct {
	Cause      string   `json:"cause"`
	Away       []string `json:"away"`        // unreachable voters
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

// OutageEnded records that a member can accept writes again.
type OutageEnded struct {
	Cause      string `json:"cause"`
	DurationMS int64  `json:"duration_ms"` // after a restart, it counts from the start of the process
	// AtMostMS is an upper bound on an outage that began before this process started. It is the age of the
	// member's last entry from before the restart.
	AtMostMS int64 `json:"at_most_ms"`
	// Unmeasured is only set in events that earlier versions stored, if some voters could not measure outages. A ClusterOutage
	// may then be missing.
	Unmeasured bool `json:"unmeasured"`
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

// PeerStopping records that a peer announced its shutdown. While the peer is down, this is the only
// evidence that it did not crash.
type PeerStopping struct {
	ID   ident.MemberID `json:"id,string"`
	Name string         `json:"name"`
	Boot uint64         `json:"boot"` // the peer's boot epoch
}

// Kind implements Fact.
func (PeerStopping) Kind() Kind { return KindPeerStopping }

// Text implements Fact.
func (f PeerStopping) Text() string { return who(f.ID, f.Name) + " is shutting down, as requested" }

// Same returns a deduplication key that is equal on all members that receive the announcement.
func (f PeerStopping) Same() string { return fmt.Sprintf("%s/%s/%d", KindPeerStopping, f.ID, f.Boot) }

// Resumed records that this member's process is running again after it was suspended.
type Resumed struct {
	DurationMS int64 `json:"duration_ms"`
}

// Kind implements Fact.
func (Resumed) Kind() Kind { return KindResumed }

// Text implements Fact.
func (f Resumed) Text() string {
	return "is running again after being suspended for " + seconds(f.DurationMS)
}
