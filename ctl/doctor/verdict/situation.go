package verdict

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/reach"
)

const (
	// restartTime is how long a member may be gone, or run with an empty disk, before the advice is to do something about it.
	restartTime = time.Minute

	// goneTime is how long a member must have been away before the advice leads with a command that cannot be undone.
	goneTime = time.Hour
)

// situation is a status with the checks that fail on it.
type situation struct {
	doctor.Input
	failed []doctor.Finding
	// concerned are the rows that remedies look at.
	concerned []api.Region
}

func newSituation(in doctor.Input) *situation {
	failed := slices.DeleteFunc(doctor.Examine(in), func(f doctor.Finding) bool { return !f.Fails() })
	return &situation{Input: in, failed: failed, concerned: in.Regions}
}

// about returns the situation in which remedies look at these rows.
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

// voters is members for the voters alone.
func (s *situation) voters(p property) []string {
	return s.members(p, func(_ *situation, r api.Region) bool { return r.Role == api.RoleVoter })
}

// first returns the first row that has a property, which must exist. A name would not do: a member and its replacement share it.
func (s *situation) first(p property) api.Region {
	return s.concerned[slices.IndexFunc(s.concerned, func(r api.Region) bool { return p(s, r) })]
}

// row returns the row of a member. Of two with one name, it is that of the process that responds.
func (s *situation) row(name string) (row api.Region) {
	for _, r := range s.Regions {
		if r.Name == name && !row.Reachable {
			row = r
		}
	}
	return row
}

// acceptsWrites reports whether there is a leader that can take a write, with a majority.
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

// outvoted reports whether the voters that have one of these properties leave no majority.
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

// because returns the property of the members that a reason of the health names with one of these codes.
func because(codes ...string) property {
	return func(s *situation, r api.Region) bool {
		return slices.ContainsFunc(s.Health.Reasons, func(x api.Reason) bool { return x.Member == r.Name && slices.Contains(codes, x.Code) })
	}
}

func not(p property) property { return func(s *situation, r api.Region) bool { return !p(s, r) } }

// failsWith returns the property of the members whose row has an error with this code.
func failsWith(code string) property {
	return func(_ *situation, r api.Region) bool { return r.Error != nil && r.Error.Code == code }
}

// endsWith returns the property of the members whose quarantine ends in this way.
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

// silent reports whether nothing is known of a member's process: it may have ended, hang, or be cut off.
func silent(s *situation, r api.Region) bool {
	return !r.Reachable && !r.Heard && !refusesKey(s, r) && !s.row(r.Name).Reachable && !empty(s, r)
}

// empty reports whether a member of the roster runs with another disk.
func empty(s *situation, r api.Region) bool { return because(api.ReasonEmpty)(s, r) }

// lost reports whether a member can vote again only with data from a leader.
func lost(s *situation, r api.Region) bool {
	q := r.Quarantine
	return empty(s, r) || q != nil && !q.Votes && !reopens(s, r) && q.EndsWith != api.EndsWithUpgrade
}

// reopens reports whether a quarantine ends once the disk works.
func reopens(s *situation, r api.Region) bool {
	return endsWith(api.EndsWithReopen)(s, r) || needsRestart(s, r)
}

// needsRestart reports whether the log has failed on a member of an earlier version, which verifies it only when it starts.
func needsRestart(s *situation, r api.Region) bool {
	return endsWith("")(s, r) && r.Quarantine.Cause == "log_write"
}

func full(s *situation, r api.Region) bool {
	return r.Disk != nil && r.Disk.Full || because(api.ReasonDiskFull)(s, r) || r.Reseed != nil && r.Reseed.NeedBytes > 0
}

// freesSpace reports whether a member leads and is removing deleted data. The snapshots that it sends are smaller afterwards.
func freesSpace(_ *situation, r api.Region) bool {
	return r.IsLeader && r.Disk != nil && r.Disk.Freeing
}

// restarting reports whether a member went away so recently that it may be back soon, and the cluster can afford to wait.
func restarting(s *situation, r api.Region) bool {
	return silent(s, r) && s.absence(r) < restartTime && s.Quorum.Up >= s.Quorum.Needed && !s.Health.Has(api.ReasonNoCopy)
}

// disconnected reports whether a member runs, and the network between it and other members does not work.
func disconnected(s *situation, r api.Region) bool {
	// Without a leader, no member has contact with one, which says nothing about its network.
	onOtherSide := len(s.Views) > 1 && !slices.Contains(s.Views[0].Members, r.Name)
	cutOff := because(api.ReasonPartitioned)(s, r) && (s.Leader != nil || onOtherSide)
	lacksLink := because(api.ReasonLinkDown)(s, r)
	return (r.Reachable || r.Heard) && r.Quarantine == nil && (cutOff || lacksLink)
}

// starting reports whether any member has started so recently that its connections may not be open yet.
func (s *situation) starting() bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		return r.Role != api.RoleNonVoter && r.UptimeMS != nil && doctor.Uptime(r) < doctor.ConnectTime
	})
}
