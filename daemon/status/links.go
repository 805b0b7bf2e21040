package status

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/peer"
	"github.com/tidaldb/tidal/daemon/replica/progress"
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

// unlinked reports whether two members with open replicas lack a connection in either direction. Raft needs both.
func unlinked(a, b *Report) bool {
	open := func(r *Report) bool { return r.group() != nil && !r.closed() }
	lacks := func(from, to *Report) bool {
		down := func(l api.Link) bool { return l.Peer == to.Member.Name && !l.Up }
		// A link has only a name, which a member shares with its replacement.
		return to.Member.Role == api.RoleVoter && !from.rosterLacks(to) && slices.ContainsFunc(from.Local.Links, down)
	}
	return open(a) && open(b) && (lacks(a, b) || lacks(b, a))
}

// rosterLacks reports whether r, which must have responded, has yet to apply the admission of other.
func (r *Report) rosterLacks(other *Report) bool {
	id, err := ident.ParseMemberID(other.Member.ID)
	return err == nil && r.Local.Measurements != nil && progress.RosterLacks(*r.Local.Measurements, id)
}

// unlinkedFrom returns the names of the voters to which r has no connection, unless a drill is the cause. A pair of voters is
// reported by the later one.
func (v *view) unlinkedFrom(r *Report) (names []string) {
	for i := range v.rows {
		other := &v.rows[i]
		if other == r && r.Member.Role == api.RoleVoter {
			break
		}
		if _, drill := separation(r, other); !drill && other.Member.Role == api.RoleVoter && unlinked(r, other) {
			names = append(names, other.Member.Name)
		}
	}
	return names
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

// spareVoters returns how many more voters of conf can fail before writes stop, if this member, self, leads: those that
// can store a write, and are not late, are up. A connection is not enough, because a member keeps it after its disk has failed. On a
// follower, which has no progress, it is 0.
func spareVoters(conf *pb.ConfState, self ident.MemberID, followers []consensus.Progress, judged judgement) int {
	up := func(id ident.MemberID) bool {
		stores := id == self || slices.ContainsFunc(followers, func(p consensus.Progress) bool { return p.ID == id && p.TakesWrites() })
		return stores && !judged.Late(id)
	}
	spare := membership.QuorumOf(conf, up).Spare

	// After a failure, any of these voters may have the longest log, and must then win the election with those that it reaches.
	for _, voter := range conf.GetVoters() {
		if candidate := ident.MemberID(voter); up(candidate) {
			reached := func(id ident.MemberID) bool { return up(id) && !judged.Apart(candidate, id) }
			spare = min(spare, membership.QuorumOf(conf, reached).Spare)
		}
	}
	return spare
}

// judgement is what spareVoters needs of a *progress.Judgement.
type judgement interface {
	Late(id ident.MemberID) bool
	Apart(a, b ident.MemberID) bool
}
