package status

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// linkLost is how long nothing may arrive from a peer, which sends something every second, until the link
// counts as lost.
const linkLost = 3 * time.Second

// linked reports whether the peer can take part with this member.
func linked(p peer.PeerStatus, now time.Time) bool {
	return p.Connected && now.Sub(p.LastContact) < linkLost
}

// links returns the connections to the other voters, in the order of their ids. Those to learners and
// non-voters are left out: a cluster may have hundreds, and the status has a row for each. The exception is a non-voter that
// refuses the credentials of this member, because its own report does not show that.
func links(peers []peer.PeerStatus, roster membership.Roster, now time.Time) []api.Link {
	var out []api.Link
	for _, p := range peers {
		m, ok := roster.Member(p.ID)
		refuses := p.Failure == peer.FailureUnauthenticated || p.Failure == peer.FailureTLS
		listed := m.Role == membership.RoleVoter || m.Role == membership.RoleNonVoter && refuses
		if !ok || !listed {
			continue
		}
		l := api.Link{Peer: m.Name, Up: linked(p, now), Failure: string(p.Failure)}
		if p.RTT > 0 {
			l.RTTMS = new(p.RTT.Milliseconds())
		}
		out = append(out, l)
	}
	return out
}

// heardMS returns how many milliseconds ago the last contact with each peer was, by id; a peer without one is left out.
func heardMS(peers []peer.PeerStatus, now time.Time) map[string]int64 {
	out := map[string]int64{}
	for _, p := range peers {
		if !p.LastContact.IsZero() {
			out[p.ID.String()] = millisSince(p.LastContact, now)
		}
	}
	return out
}

// spareVoters returns how many more voters can fail before writes stop, if this member, self, leads: those that can store a write
// are up. A connection is not enough, because a member keeps it after its disk has failed. On a follower, which has no progress, it is 0.
func spareVoters(self ident.MemberID, followers []consensus.Progress, judged *progress.Judgement) int {
	return judged.LeaderPicture(followers).Side(self.String()).Spare
}
