package verdict

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

const (
	// restartTime is how long a member may be gone, or run with an empty disk, before the advice is to do something about it.
	restartTime = time.Minute

	// goneTime is how long a member must have been away before the advice leads with a command that cannot be undone.
	goneTime = time.Hour
)

// situation combines a status with its failing checks.
type situation struct {
	doctor.Input
	failed []doctor.Finding
	// concerned lists the members that remedies consider.
	concerned []api.Region
}

func newSituation(in doctor.Input) *situation {
	failed := slices.DeleteFunc(doctor.Examine(in), func(f doctor.Finding) bool { return !f.Fails() })
	return &situation{Input: in, failed: failed, concerned: in.Regions}
}

// about returns a copy of s in which remedies consider only rows.
func (s situation) about(rows []api.Region) *situation {
	s.concerned = rows
	return &s
}

// A property is something that may be wrong with a member.
type property func(*situation, api.Region) bool

// members returns the names of the members that have all these properties.
func (s *situation) members(all ...property) (names []string) {
	for _, r := range s.concerned {
		has := !slices.ContainsFunc(all, func(p property) bool { return !p(s, r) })
		if has && r.Role != api.RoleRemoved && !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
		}
	}
	return names
}

// voters returns the names of the voters that have property p.
func (s *situation) voters(p property) []string {
	return s.members(p, func(_ *situation, r api.Region) bool { return r.Role == api.RoleVoter })
}

// first returns the first row with property p, which must exist. A lookup by name would be ambiguous, because
// a member and its replacement share one.
func (s *situation) first(p property) api.Region {
	return s.concerned[slices.IndexFunc(s.concerned, func(r api.Region) bool { return p(s, r) })]
}

// row returns the named member's status. If two members share the name, it prefers the reachable one.
func (s *situation) row(name string) (row api.Region) {
	for _, r := range s.Regions {
		if r.Name == name && !row.Reachable {
			row = r
		}
	}
	return row
}

// acceptsWrites reports whether the cluster has a quorum and a leader that can accept writes.
func (s *situation) acceptsWrites() bool {
	if s.Leader == nil || s.Quorum.Up < s.Quorum.Needed {
		return false
	}
	leader := s.row(*s.Leader)
	if outOfReach := !leader.Reachable && because(api.ReasonStuck)(s, leader); outOfReach {
		return false
	}
	return leader.Quarantine == nil && !full(s, leader) && !leaderIsStuck(leader)
}

// outvoted reports whether quorum is lost, and cannot be reached without the voters that have any of the
// given properties.
func (s *situation) outvoted(some ...property) bool {
	missing := s.voters(func(s *situation, r api.Region) bool {
		return slices.ContainsFunc(some, func(p property) bool { return p(s, r) })
	})
	return s.Quorum.Up < s.Quorum.Needed && len(missing) > s.Quorum.Voters-s.Quorum.Needed
}

// absence returns for how long a member has not responded. If no other member has had contact with it since they started,
// their longest uptime is a lower bound.
func (s *situation) absence(member api.Region) time.Duration {
	if member.LastSeen != nil {
		return s.At.Sub(*member.LastSeen)
	}
	var longest time.Duration
	for _, r := range s.Regions {
		longest = max(longest, doctor.Uptime(r))
	}
	return longest
}

// because returns a property that matches members listed in a health reason with one of codes.
func because(codes ...string) property {
	return func(s *situation, r api.Region) bool {
		return slices.ContainsFunc(s.Health.Reasons, func(x api.Reason) bool { return x.Member == r.Name && slices.Contains(codes, x.Code) })
	}
}

func not(p property) property { return func(s *situation, r api.Region) bool { return !p(s, r) } }

// failsWith returns a property that matches members whose status request failed with code.
func failsWith(code string) property {
	return func(_ *situation, r api.Region) bool { return r.Error != nil && r.Error.Code == code }
}

// endsWith returns a property that matches members whose quarantine is resolved in the given way.
func endsWith(way string) property {
	return func(_ *situation, r api.Region) bool { return r.Quarantine != nil && r.Quarantine.EndsWith == way }
}

// refusesKey reports whether a member runs, and does not agree with the observer on the peer key or on TLS.
func refusesKey(s *situation, r api.Region) bool {
	return failsWith(api.RowUnauthenticated)(s, r) || failsTLS(s, r)
}

func failsTLS(s *situation, r api.Region) bool { return failsWith(string(reach.TLS))(s, r) }

// stopped reports whether no process listens at the address of a member.
func stopped(s *situation, r api.Region) bool { return failsWith(string(reach.Refused))(s, r) }

// silent reports whether nothing is known about r's process, which may have exited, hung or been partitioned.
func silent(s *situation, r api.Region) bool {
	return r.IsDown() && !refusesKey(s, r) && !tooOld(s, r) && !s.row(r.Name).Reachable && !empty(s, r)
}

// empty reports whether r is in the roster but is running with a new, empty disk.
func empty(s *situation, r api.Region) bool { return because(api.ReasonEmpty)(s, r) }

// admissionSettles reports whether r's replacement is already in the roster, and waits for the voters to apply that change.
// Replacing r again would not help.
func admissionSettles(s *situation, r api.Region) bool {
	isReplacement := func(other api.Region) bool { return other.Name == r.Name && other.Role == api.RoleLearner }
	return s.Settling != nil && slices.ContainsFunc(s.Regions, isReplacement)
}

// beyondLeadersReach reports whether r responds to the observer, although the leader's connections to it fail in the network. The
// leader does not admit a replacement that it cannot connect to.
func beyondLeadersReach(s *situation, r api.Region) bool {
	if s.Leader == nil || !r.Reachable || doctor.Uptime(r) < doctor.ConnectTime {
		return false
	}

	return slices.ContainsFunc(s.row(*s.Leader).Links, func(l api.Link) bool {
		isNetworkFault := l.Failure == string(reach.Timeout) || l.Failure == string(reach.Unresolved)
		return l.Peer == r.Name && !l.Up && isNetworkFault
	})
}

// lost reports whether a member can vote again only with data from a leader.
func lost(s *situation, r api.Region) bool {
	q := r.Quarantine
	return empty(s, r) || q != nil && !q.Votes && !reopens(s, r) && q.EndsWith != api.EndsWithUpgrade
}

// lostFiles reports whether r's files were deleted or moved while it ran.
func lostFiles(_ *situation, r api.Region) bool { return r.HasLostFiles() }

// reopens reports whether a quarantine ends once the disk works.
func reopens(s *situation, r api.Region) bool {
	return endsWith(api.EndsWithReopen)(s, r)
}

func full(s *situation, r api.Region) bool {
	return r.HasFullDisk() || because(api.ReasonDiskFull)(s, r) || r.LacksRoomForSnapshot()
}

// freesSpace reports whether r is the leader and is reclaiming deleted data, which will make its snapshots
// smaller.
func freesSpace(_ *situation, r api.Region) bool {
	return r.IsLeader && r.Disk != nil && r.Disk.Freeing
}

// restarting reports whether a member went away so recently that it may be back soon, and the cluster can afford to wait.
func restarting(s *situation, r api.Region) bool {
	recent := s.absence(r) < restartTime && !firewalled(s, r)
	return silent(s, r) && recent && s.Quorum.Up >= s.Quorum.Needed && !s.Health.Has(api.ReasonNoCopy)
}

// firewalled reports whether r keeps contacting other members, but has accepted no connections for longer
// than a restart takes.
func firewalled(s *situation, r api.Region) bool {
	return silent(s, r) && r.OneWayMS >= restartTime.Milliseconds()
}

// disconnected reports whether r is running but has lost network connectivity to other members.
func disconnected(s *situation, r api.Region) bool {
	// Without a leader, no member has contact with one, which says nothing about its network.
	onOtherSide := len(s.Views) > 1 && !slices.Contains(s.Views[0].Members, r.Name)
	cutOff := because(api.ReasonPartitioned)(s, r) && (s.Leader != nil || onOtherSide)
	lacksLink := because(api.ReasonLinkDown)(s, r)
	return !r.IsDown() && r.Quarantine == nil && (cutOff || lacksLink)
}

// starting reports whether any member has started so recently that its connections may not be open yet.
func (s *situation) starting() bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		return r.Role != api.RoleNonVoter && r.UptimeMS != nil && doctor.Uptime(r) < doctor.ConnectTime
	})
}
