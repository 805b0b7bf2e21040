package progress

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// Judgement is the immutable result of one Monitor round.
type Judgement struct {
	self     ident.MemberID
	order    []ident.MemberID // in roster order
	members  map[ident.MemberID]Member
	progress map[ident.MemberID]api.MemberProgress
	links    forecast.Links // bad links, with member ids as their ends
	// saturated is set while the write load saturates all links.
	saturated bool
	withdrawn string // see chooseWithdrawn
	isHearsay bool   // see the type hearsay
}

// Own returns the local member's assessment.
func (j *Judgement) Own() api.MemberProgress { return j.Of(j.self) }

// Late reports whether writes would be too slow if they depended on member id. If its reports have stopped,
// its acknowledgement latency is used instead, because that shows sooner when it is back.
func (j *Judgement) Late(id ident.MemberID) bool {
	if j.members[id].Silent {
		return j.Of(id).Replicate.LongestMS() >= inTimeMS || j.isUnconfirmed(id)
	}
	return !j.Of(id).InTime
}

// Reports reports whether measurements still arrive from member id, which shows that its process is running.
func (j *Judgement) Reports(id ident.MemberID) bool { return j.members[id].tells() }

// isUnconfirmed reports whether member id has failed to store the probe entry of the local member, as the leader.
func (j *Judgement) isUnconfirmed(id ident.MemberID) bool {
	return slices.Contains(j.Measured(j.self).Unconfirmed, id.String())
}

// StoresNothing reports whether the disk of member id hangs, or it has failed to store the probe entry of the local
// member, as the leader.
func (j *Judgement) StoresNothing(id ident.MemberID) bool {
	return j.Of(id).Sync.WaitingMS >= StuckMS || j.isUnconfirmed(id)
}

// Of returns the assessment of member id, or Well() if the member is unknown.
func (j *Judgement) Of(id ident.MemberID) api.MemberProgress {
	if p, ok := j.progress[id]; ok {
		return p
	}
	return Well()
}

// Unwell reports whether member id is slow, stuck or flapping. It returns false if the member's reports have
// stopped, because the local member's own link may be at fault.
func (j *Judgement) Unwell(id ident.MemberID) bool {
	p := j.Of(id)
	return !j.members[id].Silent && (p.Condition != api.ConditionWell || p.Relapses > 0)
}

// Measured returns the last measurements of a member, which are zero if it reports none.
func (j *Judgement) Measured(id ident.MemberID) api.Measurements {
	if m := j.members[id].Measured; m != nil {
		return *m
	}
	return api.Measurements{}
}

// Heard returns the measurements of member id, or nil if its reports are not arriving. The caller must not
// modify them.
func (j *Judgement) Heard(id ident.MemberID) *api.Measurements {
	if m := j.members[id]; !m.Silent {
		return m.Measured
	}
	return nil
}

// Trails reports whether leader's messages are reaching this member seconds late. The caller must know that data
// from leader is arriving: if its reports are missing nevertheless, they are queued behind entries.
func (j *Judgement) Trails(leader ident.MemberID) bool {
	return j.members[leader].Silent || slices.Contains(j.Measured(leader).Behind, j.self.String())
}

// StuckFollowers returns the followers that respond to the local member, as the leader, but receive its entries so late
// that they are stuck. They cannot detect that themselves, because the leader's reports queue behind the entries.
func (j *Judgement) StuckFollowers() (ids []ident.MemberID) {
	acks := j.Measured(j.self).Acks
	for _, id := range j.order {
		p := j.Of(id)
		isStuck := p.Condition == api.ConditionStuck && p.Stage == api.StageReplicate

		// A follower that is down is silent too, but the leader stops timing its acknowledgements.
		_, responds := acks[id.String()]
		if isStuck && responds && !j.Measured(id).CatchUp.Explains(p) {
			ids = append(ids, id)
		}
	}
	return ids
}

// Unaskable reports whether requests to peer id may fail because of a bad link, even though Raft messages get
// through.
func (j *Judgement) Unaskable(id ident.MemberID) bool {
	links := j.links.Of(j.self.String()).Of(id.String())
	hinders := func(l api.BadLink) bool { return l.Slow || l.NewFailure != "" }
	return slices.ContainsFunc(links, hinders) && !links.Apart(j.self.String(), id.String())
}

// suspects reports whether the local member or peer id is at either end of a bad link.
func (j *Judgement) suspects(id ident.MemberID) bool {
	return slices.ContainsFunc(j.links, func(l api.BadLink) bool {
		betweenVoters := j.isVoter(l.From) && j.isVoter(l.To)
		return l.Touches(j.self.String()) && !j.members[j.self].Voter || betweenVoters && (l.Touches(id.String()) || l.Touches(j.self.String()))
	})
}

func (j *Judgement) isVoter(name string) bool {
	id, err := ident.ParseMemberID(name)
	return err == nil && j.members[id].Voter
}

// Blamed reports whether the local member is the likely cause of bad links.
func (j *Judgement) Blamed() bool {
	return slices.Contains(forecast.Answerable(j.links, j.isVoter), j.self.String())
}

// LeaderPicture returns the cluster model as seen by the local member, which is the leader of followers. The
// model uses ids as member names, and has no shards.
func (j *Judgement) LeaderPicture(followers []consensus.Progress) forecast.Picture {
	stores := func(id ident.MemberID) bool {
		return id == j.self || slices.ContainsFunc(followers, func(p consensus.Progress) bool { return p.ID == id && p.TakesWrites() })
	}

	p := forecast.Picture{Leader: j.self.String(), Links: slices.Clone(j.links)}
	for _, id := range j.order {
		m, measured := j.members[id], j.Measured(id)
		runs := !measured.Closed && (stores(id) || !m.Silent && m.Measured != nil || len(j.links.Of(m.ID)) > 0)
		p.Members = append(p.Members, forecast.Member{
			Name: m.ID, ID: m.ID, Voter: m.Voter, Runs: runs, Stores: stores(id), InTime: !j.Late(id),
			Quarantined: measured.Quarantined, Serves: runs && !measured.Quarantined,
			Doubtful: j.Unwell(id) || j.Late(id) || measured.Recovering || measured.Reseeds,
		})

		if !m.Voter {
			continue
		}
		for _, other := range j.order {
			if j.members[other].Voter && RosterLacks(measured, other) {
				p.Strangers = append(p.Strangers, api.BadLink{From: m.ID, To: other.String(), Down: true})
			}
		}
	}
	return p
}

// RosterLacks reports whether the member that reported m has yet to apply the admission of other.
func RosterLacks(m api.Measurements, other ident.MemberID) bool {
	return m.NextID != 0 && uint64(other) >= m.NextID
}
