package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// withLeaders returns a copy of j in which each report has the cluster's leader at its time. The leader stays
// unknown during outages and elections, when a lost link may well be its fault.
func (j journal) withLeaders(outages []Outage, st *api.Status) journal {
	j = slices.Clone(j)

	// The first election in j may have taken place long after its first report.
	var leader string
	var term uint64
	isElection := func(r report) bool { return r.Kind == "leader_elected" && !r.fields.Earlier }
	if st != nil && st.Leader != nil && !slices.ContainsFunc(j, isElection) {
		leader = *st.Leader
	}

	for i := range j {
		r := &j[i]
		namesLeader := r.Kind == "leader_elected" || r.Kind == "leader_lost"
		if namesLeader && r.fields.Term >= term {
			leader = r.fields.Name
			term = r.fields.Term
		}

		aboutLink := r.Kind == "peer_connected" || r.isLoss()
		if aboutLink && !covered(outages, r.At, r.At) && j.keepsLeading(leader, r, st) {
			r.leader = leader
		}
	}
	return j
}

// withIsolations marks the reports of members that were left without a leader while the others kept theirs or
// elected a new one. It modifies j.
func (j journal) withIsolations(outages []Outage) journal {
	for i, begun := range j {
		if begun.Kind != "outage_begun" || begun.fields.Cause == api.OutageDiskFull {
			continue
		}

		// Some losses are only reported as the connections come back.
		since := begun.At.Add(-begun.duration() - noticeTime)
		var until time.Time
		isMeasured := false
		ends := func(x report) bool {
			return x.Member == begun.Member && (x.Kind == "outage_ended" || x.Kind == "started")
		}
		if k := slices.IndexFunc(j[i:], ends); k >= 0 {
			end := j[i+k]
			until = end.At.Add(clockSlack)
			isMeasured = end.Kind == "outage_ended" && !end.fields.Unmeasured
		}

		// Without a cluster outage, the others had a leader. A missed election shows that too, even if they lost
		// their quorum right afterwards.
		var keptLeader string
		if isMeasured && !covered(outages, begun.At, begun.At) {
			keptLeader = j.between(since, begun.At.Add(noticeTime)).unreplacedLeader(begun.Member)
		}
		if keptLeader == "" && !j.between(since, begun.At).missedElection(begun.Member) {
			continue
		}

		during := j.between(since, until)
		for k := range during {
			r := &during[k]
			switch {
			case r.Member != begun.Member:
			case keptLeader == "":
				r.isolated = true
			case r.isLoss():
				r.leader = keptLeader
			}
		}
	}
	return j
}

// missedElection reports whether the others elected a leader in j that member never found.
func (j journal) missedElection(member string) bool {
	election := j.find("leader_elected", func(x *report) bool { return !x.fields.Earlier })
	if election == nil || election.fields.Name == member {
		return false
	}

	// If the member knew that leader, the election came before its trouble.
	return j.find("leader_elected", func(x *report) bool { return x.Member == member && x.fields.Term == election.fields.Term }) == nil
}

// unreplacedLeader returns the leader that member lost in j, or "" if there is none or a successor was elected.
func (j journal) unreplacedLeader(member string) string {
	lost := j.find("leader_lost", func(x *report) bool { return x.Member == member && !x.fields.Own })
	if lost == nil {
		return ""
	}

	successor := j.find("leader_elected", func(x *report) bool { return x.fields.Term > lost.fields.Term })
	if successor != nil {
		return ""
	}
	return lost.fields.Name
}

// isLoss reports whether r says that its member has lost contact with another one.
func (r *report) isLoss() bool {
	silent := r.Kind == "trouble_begun" && r.fields.Condition == api.TroubleSilent
	return silent || r.Kind == "peer_lost" || r.Kind == "leader_lost" && r.fields.Name != r.Member
}

// lostOnlyOthers reports whether observer has lost contact with some members in j, but not with peer.
func (j journal) lostOnlyOthers(observer, peer string) bool {
	lostOthers := false
	for i := range j {
		r := &j[i]
		if r.Member != observer || !r.isLoss() {
			continue
		}
		if r.fields.Name == peer {
			return false
		}
		lostOthers = true
	}
	return lostOthers
}

// keepsLeading reports whether leader was running and kept its leadership around the time of r.
func (j journal) keepsLeading(leader string, r *report, st *api.Status) bool {
	if j.lostLeaderAlone(leader, r) {
		return true
	}

	running := st != nil && st.Leader != nil && *st.Leader == leader && st.At.After(r.At.Add(api.ShortestOutage))
	for _, x := range j.between(r.At.Add(-noticeTime), r.At.Add(oneLoss)) {
		elected := x.Kind == "leader_elected" && !x.fields.Earlier
		if elected || x.Kind == "leader_lost" && x.fields.Name == x.Member {
			return false
		}

		isLater := x.At.After(r.At.Add(-clockSlack))
		running = running || x.Member == leader && isLater && x.Kind != "started" && x.Kind != "stopping"
	}
	return running
}

// lostLeaderAlone reports whether r's member has found leader again shortly after r, and no other member has lost it.
// A healthy leader may record nothing for hours, so this can be the only sign that it was running.
func (j journal) lostLeaderAlone(leader string, r *report) bool {
	foundAgain := j.between(r.At, r.At.Add(oneLoss)).find("leader_elected", func(x *report) bool {
		return x.Member == r.Member && x.fields.Name == leader && x.fields.Earlier
	})
	otherLoss := j.around(r.At, noticeTime).find("leader_lost", func(x *report) bool {
		return x.Member != r.Member && x.fields.Name == leader
	})
	return foundAgain != nil && otherLoss == nil
}

// isCutOff reports whether the loss in r is its own member's problem, because that member has lost a leader that
// went on leading the others, or has missed the election of a new one.
func (j journal) isCutOff(r *report) bool {
	// A lost leader that was then replaced is the one at fault.
	if r.isolated && r.Kind != "leader_lost" {
		return true
	}
	if r.leader == "" || r.Member == r.leader {
		return false
	}
	return slices.ContainsFunc(j.around(r.At, oneLoss), func(x report) bool {
		return x.Member == r.Member && x.isLoss() && x.fields.Name == r.leader
	})
}

// lossLine completes e, which is about the member that r's member has lost, and lists it under the one at fault.
func (j journal) lossLine(e Event, r *report) Event {
	if !j.isCutOff(r) {
		return e.lostBy(r.Member)
	}

	peer := e.Member
	e.Member = r.Member
	return e.lostBy(peer)
}

// wasReplaced reports whether the member that r is about has a successor with the same name.
func (j journal) wasReplaced(r *report) bool {
	// The successor itself has no record of being added.
	joined := j.between(time.Time{}, r.At).find("joined", func(x *report) bool { return x.Member == r.fields.Name })
	if joined != nil && joined.fields.ID != r.fields.ID {
		return true
	}

	return j.find("member_added", func(added *report) bool {
		return added.fields.Replaces == r.fields.ID && added.fields.Name == r.fields.Name
	}) != nil
}

// endsOwnSilence reports whether r, the end of a peer's silence, only means that its own member is back.
func (j journal) endsOwnSilence(r *report) bool {
	began := r.At.Add(-r.duration())
	begun := j.between(began.Add(-longestSilence), r.At).find("trouble_begun", func(x *report) bool {
		return x.Member == r.Member && x.fields.Name == r.fields.Name && x.isLoss()
	})
	return begun != nil && j.isCutOff(begun)
}

// wasInTouch reports whether the reconnection in r is the peer's return, rather than that of r's own member.
func (j journal) wasInTouch(r *report) bool {
	peer := r.fields.Name
	if peer == r.leader {
		return false
	}

	// The leader's history may be gone. The member that more of the others have found again is then the one that was away.
	near := j.around(r.At, oneLoss)
	finders := near.findersOf(peer)
	return slices.Contains(finders, r.leader) || len(finders) > len(near.findersOf(r.Member))
}

// findersOf returns the members that have reconnected to member in j.
func (j journal) findersOf(member string) (names []string) {
	for i := range j {
		r := &j[i]
		if r.Kind == "peer_connected" && r.fields.Name == member && !slices.Contains(names, r.Member) {
			names = append(names, r.Member)
		}
	}
	return names
}

// isLongFrozen reports whether the loss in r only means that the connection to a frozen member has timed out, well
// after the leader reported that member.
func (j journal) isLongFrozen(r *report) bool {
	leader := r.leader
	if leader == "" {
		election := j.between(r.At.Add(-longestSilence), r.At).find("leader_elected", func(x *report) bool { return !x.fields.Earlier })
		if election == nil {
			return false
		}
		leader = election.fields.Name
	}
	return j.findsSilent(leader, r.fields.Name, r.At.Add(-noticeTime)) && j.findsSilent(leader, r.fields.Name, r.At)
}

// isThawing reports whether the loss in r only means that its member runs again after a freeze. Such a member finds
// its connections closed, and reopens them at once.
func (j journal) isThawing(r *report) bool {
	foundByOthers := j.around(r.At, noticeTime).find("peer_connected", func(x *report) bool {
		return x.fields.Name == r.Member && x.duration() > noticeTime
	})
	reopened := j.between(r.At, r.At.Add(noticeTime)).find("peer_connected", func(x *report) bool {
		return x.Member == r.Member && x.fields.Name == r.fields.Name
	})
	return foundByOthers != nil && reopened != nil
}
