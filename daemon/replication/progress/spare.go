package progress

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Suppose that the link between the two followers in a three-voter cluster is down. All three members accept
// writes, but the followers could not elect a new leader. A Kubernetes PodDisruptionBudget only counts ready
// pods, so it would let a drain evict the leader. To prevent that, one follower withdraws by reporting that
// it is not ready. The leader never withdraws, because the budget allows an unready pod to be evicted.

// IsWithdrawn reports whether the local member should report itself as unready, because bad links leave no
// spare voter. It assesses its own links, and relies on the leader for links between members that it cannot
// reach.
func (j *Judgement) IsWithdrawn() bool { return j.isChosen() && !j.isHearsay }

// isChosen reports whether the local member was chosen to withdraw, by itself or by the leader.
func (j *Judgement) isChosen() bool {
	self := j.self.String()
	namesSelf := func(id ident.MemberID) bool {
		heard := j.Heard(id)
		return j.members[id].Leader && heard != nil && heard.Withdrawn == self
	}
	return j.withdrawn == self || slices.ContainsFunc(j.order, namesSelf)
}

// hearsay debounces a member's withdrawal. Peer reports lag by up to two seconds. During that time a link
// that has just opened still looks closed, and a member that has just crashed looks like a broken link.
// Without the delay, every start, crash and repair would take a healthy member out of service.
type hearsay struct {
	since     time.Time // when the member was chosen, or its links were last repaired
	linked    bool      // whether all its links with voters worked in the last round
	wasLinked bool      // whether linked has ever been true
	agreed    bool      // whether the member chose itself in the last round
}

// follow records one round, and reports whether a chosen member should wait before withdrawing. agrees is set if the member
// has chosen itself, and does not only have the leader's word for it.
func (h *hearsay) follow(now time.Time, own api.Measurements, isChosen, agrees bool) bool {
	// If only outgoing packets are lost, the streams stay open, and only the probes reveal the fault and its
	// repair.
	fails := func(l api.LinkMeasurements) bool { return l.Closed || l.Forward.WaitingMS >= milliseconds(silentAfter) }
	linked := len(own.Links) > 0 && len(own.Unheard) == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(own.Links)), fails)

	// News of a repair reaches this member first from its own links, then from its peers, and last through the leader.
	isRepaired := linked && !h.linked || h.agreed && !agrees
	if isRepaired || !isChosen {
		h.since = now
	}
	h.agreed = agrees
	h.linked, h.wasLinked = linked, h.wasLinked || linked

	// A member that has not reached all others since its start does not wait, or it would be ready for a moment and permit an eviction.
	return h.wasLinked && now.Sub(h.since) < silentAfter
}

// chooseWithdrawn returns the id of the follower to withdraw if bad links are the reason why the cluster has
// no spare voter, and otherwise "". names maps member ids to names.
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

	// If only the leader is at fault, it transfers leadership, and no follower needs to withdraw.
	followers := slices.DeleteFunc(links.Blame(), func(id string) bool { return id == sound.Leader })
	if len(followers) == 0 {
		return ""
	}

	// Every member picks the last name. A StatefulSet rolls out from its highest ordinal down, and only waits
	// for the pods that it has already updated.
	return slices.MaxFunc(followers, func(a, b string) int {
		return cmp.Or(cmp.Compare(len(names[a]), len(names[b])), cmp.Compare(names[a], names[b]))
	})
}
