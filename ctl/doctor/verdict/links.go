package verdict

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

func (s *situation) links() forecast.Links { return s.BadLinks }

// blaming returns an occurrence that lists the members to blame for a network symptom seen on members, or nil
// if there are none.
func (s *situation) blaming(members []string) *found {
	return among(doctor.Culprits(&s.Status, members))
}

// cutOff finds the members whose network has to be repaired.
func cutOff(s *situation) *found {
	if f := among(s.members(firewalled)); f != nil {
		f.lead = "Check its firewall and address:"
		return f
	}
	if s.starting() {
		return nil
	}
	if f := with(empty, beyondLeadersReach)(s); f != nil {
		return f
	}

	// Report members that bad links do not explain first and separately, so that they do not obscure which
	// member is to blame for the rest.
	members := s.members(disconnected)
	unexplained := slices.DeleteFunc(slices.Clone(members), func(name string) bool { return len(s.links().Of(name)) > 0 })
	f := cmp.Or(among(unexplained), s.blaming(members))

	if f != nil && failsOnlyRequests(s.links()) {
		f.lead = "Or their peer keys differ. To check:"
		f.command = "tidalctl doctor"
	}

	// Suggest a manual transfer, because automatic ones back off.
	if relief := forecast.PictureOf(s.Status).Relief(); f != nil && relief != "" {
		f.lead = "Meanwhile:"
		f.command = "tidalctl promote " + words.Quote(relief)
	}
	return f
}

// failsOnlyRequests reports whether the broken links all carry Raft messages, but no forwarded writes. An open stream outlives a
// change of the peer key, and a non-voter does not test new connections, so nothing shows whether its requests are being refused.
func failsOnlyRequests(links forecast.Links) bool {
	broken := links.Where(api.BadLink.Broken)
	hasOtherFault := func(l api.BadLink) bool { return l.Down || l.NewFailure != "" }
	return len(broken) > 0 && !slices.ContainsFunc(broken, hasOtherFault)
}

// unlinkedLearner finds a learner that is not promoted because of its links. The value lists the voters that it cannot reach.
func unlinkedLearner(s *situation) *found {
	for _, r := range s.concerned {
		peers := s.links().Where(api.BadLink.Broken).Peers(r.Name)
		isHeld := r.PromotionPending != nil && r.PromotionPending.Reason == api.PendingLinks
		if isHeld && len(peers) > 0 && !s.starting() {
			return &found{members: []string{r.Name}, value: list(peers)}
		}
	}
	return nil
}

// relapsing finds the members that keep failing. The value says how.
func relapsing(s *situation) *found {
	members := s.members(because(api.ReasonUnsteady))
	i := slices.IndexFunc(s.Health.Reasons, func(r api.Reason) bool { return r.Code == api.ReasonUnsteady && slices.Contains(members, r.Member) })
	if i < 0 {
		return nil
	}

	f := s.blaming(members)
	f.value = s.Health.Reasons[i].Detail
	return f
}

// blamedAlone reports whether the evidence is consistent with r being the sole cause of its slowness.
func blamedAlone(s *situation, r api.Region) bool {
	if slices.Equal(doctor.Culprits(&s.Status, []string{r.Name}), []string{r.Name}) {
		return true
	}

	// A lossy link is only intermittently slow. If a follower lags behind the leader and also has a slow link
	// to another follower, it is the common factor.
	elsewhere := func(l api.BadLink) bool { return !l.Slow || l.From != r.Name && l.To != r.Name }
	withLeader := s.Leader == nil || slices.Contains(s.links().Ends(), *s.Leader)
	return !withLeader && !slices.ContainsFunc(s.links(), elsewhere)
}

// slowLink finds the members that are to blame for slow links, if no single member is slow. The value describes the links.
func slowLink(s *situation) *found {
	f := s.blaming(append(s.members(because(api.ReasonLinkSlow)), s.members(remote, not(blamedAlone))...))
	if f != nil {
		f.value = s.links().Describe()
	}
	return f
}
