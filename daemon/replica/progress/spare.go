package progress

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/ident"
)

// With the link between the two followers of three voters down, all take writes, but they could not elect a successor of the leader. A
// disruption budget only counts ready members, and would let a drain take that leader. So one follower is withdrawn: it says that it is not
// ready. The leader never is, because a budget permits the eviction of a member that is not ready.

// IsWithdrawn reports whether the member that has judged is that follower. It judges its own links, and learns from the leader
// of those between members that it does not hear.
func (j *Judgement) IsWithdrawn() bool { return j.isChosen() && !j.isHearsay }

// isChosen reports whether the member that has judged, or the leader, has chosen that member to withdraw.
func (j *Judgement) isChosen() bool {
	self := j.self.String()
	namesSelf := func(id ident.MemberID) bool {
		heard := j.Heard(id)
		return j.members[id].Leader && heard != nil && heard.Withdrawn == self
	}
	return j.withdrawn == self || slices.ContainsFunc(j.order, namesSelf)
}

// hearsay delays the withdrawal of a member. The reports of the others lag by up to two seconds. Meanwhile a link that has opened still
// looks closed, and a member that has gone looks as if only the link to it were down. So each start, each crash and each repair would
// take a healthy member out.
type hearsay struct {
	since     time.Time // from when the member has been chosen, with no repair of its links in between
	linked    bool      // it has reached and heard all voters at the last judgement
	wasLinked bool      // at any judgement
}

// follow takes a judgement, and reports whether a member that is chosen should not withdraw yet.
func (h *hearsay) follow(now time.Time, own api.Measurements, isChosen bool) bool {
	// If only what it sends is lost, its streams stay open, and nothing but its empty writes shows the fault and the repair.
	fails := func(l api.LinkMeasurements) bool { return l.Closed || l.Forward.WaitingMS >= milliseconds(silentAfter) }
	linked := len(own.Links) > 0 && len(own.Unheard) == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(own.Links)), fails)
	if isRepaired := linked && !h.linked; isRepaired || !isChosen {
		h.since = now
	}
	h.linked, h.wasLinked = linked, h.wasLinked || linked

	// A member that has not reached all others since its start does not wait, or it would be ready for a moment and permit an eviction.
	return h.wasLinked && now.Sub(h.since) < silentAfter
}

// chooseWithdrawn returns the id of a follower with bad links, if these are why the cluster cannot lose a voter; otherwise it is empty.
// names has the names of the members by id.
func (j *Judgement) chooseWithdrawn(names map[string]string) string {
	links := j.links.Where(func(l api.BadLink) bool { return j.isVoter(l.From) && j.isVoter(l.To) })
	if len(links) == 0 {
		return ""
	}

	var sound forecast.Picture
	for _, id := range j.order {
		m := j.members[id]
		sound.Members = append(sound.Members, forecast.Sound(m.ID, m.Voter))
		if m.Leader {
			sound.Leader = m.ID
		}
	}
	actual := sound
	actual.Links = links
	if sound.Leader == "" || sound.Side(sound.Leader).Spare == 0 || actual.Side(sound.Leader).Spare > 0 {
		return ""
	}

	// A leader that alone is to blame hands over, and its followers need not leave for that.
	followers := slices.DeleteFunc(links.Blame(), func(id string) bool { return id == sound.Leader })
	if len(followers) == 0 {
		return ""
	}

	// All choose the last name. A StatefulSet rolls from its last pod down, and waits only for those that it has passed.
	return slices.MaxFunc(followers, func(a, b string) int {
		return cmp.Or(cmp.Compare(len(names[a]), len(names[b])), cmp.Compare(names[a], names[b]))
	})
}
