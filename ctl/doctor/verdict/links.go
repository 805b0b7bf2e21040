package verdict

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/words"
)

func (s *situation) links() forecast.Links { return s.BadLinks }

// blaming returns the case of a symptom of the network that these members have. It names those that are to blame; nil if there are none.
func (s *situation) blaming(members []string) *found {
	return among(doctor.Culprits(&s.Status, members))
}

// cutOff finds the members whose network has to be repaired.
func cutOff(s *situation) *found {
	if s.starting() {
		return nil
	}

	// The members for which the links have no explanation come first, so that they do not hide who is to blame for the others.
	members := s.members(disconnected)
	unexplained := slices.DeleteFunc(slices.Clone(members), func(name string) bool { return len(s.links().Of(name)) > 0 })
	f := cmp.Or(among(unexplained), s.blaming(members))

	// The leader waits longer after each handover, and one of an earlier version does not hand over at all.
	if relief := forecast.PictureOf(s.Status).Relief(); f != nil && relief != "" {
		f.lead = "Meanwhile:"
		f.command = "tidalctl promote " + words.Quote(relief)
	}
	return f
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

// blamedAlone reports whether nothing speaks against the member itself being the cause of its slowness.
func blamedAlone(s *situation, r api.Region) bool {
	if slices.Equal(doctor.Culprits(&s.Status, []string{r.Name}), []string{r.Name}) {
		return true
	}

	// A link that loses packets is slow at some moments only. If a follower is late for the leader, and its link with another follower
	// is slow, it is what two symptoms have in common.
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
