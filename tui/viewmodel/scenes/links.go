package scenes

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Unlink breaks both directions of the link between two followers.
func Unlink(s *api.Status, a, b string) {
	for _, ends := range [][2]string{{a, b}, {b, a}} {
		r := Row(s, ends[0])
		r.Links[slices.IndexFunc(r.Links, func(l api.Link) bool { return l.Peer == ends[1] })].Up = false
		s.BadLinks = append(s.BadLinks, api.BadLink{From: ends[0], To: ends[1], Down: true})
		Because(s, api.HealthDegraded, api.ReasonLinkDown, ends[0], "no connection to "+ends[1])
	}

	s.Blamed = forecast.Links(s.BadLinks).Blame()
	s.Quorum.Spare = max(0, s.Quorum.Spare-1)
}

// brokenLink simulates a three-member cluster whose followers cannot reach each other.
func brokenLink(look int, s *api.Status) {
	Measure(s)
	if look >= looks-6 {
		Unlink(s, "us-west", "ap-south")
	}
}

// Join turns the named voter into a learner that has fetched the given percentage of its snapshot.
func Join(s *api.Status, name string, percent int64) {
	r := Row(s, name)
	r.Role, r.Ready, r.BootEpoch = api.RoleLearner, new(false), new(uint64(1))
	r.AppliedIndex, r.AppliedEvents, r.LagEvents = new(uint64(0)), 0, s.RelayLogLen
	r.Install = &api.Install{Bytes: percent << 25, Total: 100 << 25, ETAMS: new((100 - percent) * 1000)}
	r.PromotionPending = &api.Pending{Reason: api.PendingInstalling, Detail: "a snapshot is being sent to " + name}

	for i := range s.Regions {
		s.Regions[i].Links = slices.DeleteFunc(s.Regions[i].Links, func(l api.Link) bool { return l.Peer == name })
	}
	countVoters(s, s.Quorum.Voters-1)
	Because(s, api.HealthDegraded, api.ReasonNotReady, name, "")
}

func countVoters(s *api.Status, voters int) {
	needed := voters/2 + 1
	s.Quorum = api.Quorum{Voters: voters, Up: voters, Needed: needed, Spare: voters - needed}
}

// join simulates a fourth member joining a three-member cluster.
func join(look int, s *api.Status) {
	Measure(s)
	Join(s, "eu-west", int64(look))
}

// seven simulates a seven-voter cluster in which the last voter lags and two others cannot reach each other.
func seven(look int, s *api.Status) {
	names := append(Members(6), "af-south")
	*s = Status(names, look)
	for i := range s.Regions {
		r := &s.Regions[i]
		r.Role = api.RoleVoter
		for _, peer := range names[5:] {
			if peer != r.Name {
				r.Links = append(r.Links, api.Link{Peer: peer, Up: true, RTTMS: new(int64(72))})
			}
		}
	}
	countVoters(s, len(names))
	Measure(s)

	if look >= looks-6 {
		Unlink(s, "eu-west", "sa-east")
		Behind(s, Row(s, "af-south"), uint64(400*(look-looks+9)))
		Because(s, api.HealthDegraded, api.ReasonBehind, "af-south", "")
	}
}
