package progress

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/ident"
)

// Judgement is the result of one round of a Monitor. It is never changed.
type Judgement struct {
	self     ident.MemberID
	order    []ident.MemberID // that of the roster
	members  map[ident.MemberID]Member
	progress map[ident.MemberID]api.MemberProgress
	links    forecast.Links // between ids
	// saturated is set while the writes fill all links.
	saturated bool
	withdrawn string // see chooseWithdrawn
	isHearsay bool   // see the type hearsay
}

// Own returns the progress of the member that has judged.
func (j *Judgement) Own() api.MemberProgress { return j.Of(j.self) }

// Late reports whether writes would not continue in time with a member. If its reports have stopped, its acknowledgements decide,
// because they show sooner whether it has returned.
func (j *Judgement) Late(id ident.MemberID) bool {
	if j.members[id].Silent {
		return j.Of(id).Replicate.LongestMS() >= inTimeMS
	}
	return !j.Of(id).InTime
}

// Of returns the progress of a member, which is Well if nothing is known of it.
func (j *Judgement) Of(id ident.MemberID) api.MemberProgress {
	if p, ok := j.progress[id]; ok {
		return p
	}
	return Well()
}

// Unwell reports whether a member reports, and is slow, stuck or keeps failing. Its silence may be the fault of this member's link.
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

// Heard returns the measurements of a member whose reports arrive; otherwise nil. They are read-only.
func (j *Judgement) Heard(id ident.MemberID) *api.Measurements {
	if m := j.members[id]; !m.Silent {
		return m.Measured
	}
	return nil
}

// Unaskable reports whether a question of this member to a peer may fail because of their link, although Raft works between them.
func (j *Judgement) Unaskable(id ident.MemberID) bool {
	links := j.links.Of(j.self.String()).Of(id.String())
	hinders := func(l api.BadLink) bool { return l.Slow || l.NewFailure != "" }
	return slices.ContainsFunc(links, hinders) && !links.Apart(j.self.String(), id.String())
}

// suspects reports whether this member or a peer is an end of any bad link.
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

// Blamed reports whether the member that has judged is to blame for bad links.
func (j *Judgement) Blamed() bool {
	return slices.Contains(forecast.Answerable(j.links, j.isVoter), j.self.String())
}

// LeaderPicture returns the picture of the member that has judged, which leads these followers. Each member has its id as its name,
// and there are no shards.
func (j *Judgement) LeaderPicture(followers []consensus.Progress) forecast.Picture {
	stores := func(id ident.MemberID) bool {
		return id == j.self || slices.ContainsFunc(followers, func(p consensus.Progress) bool { return p.ID == id && p.TakesWrites() })
	}

	p := forecast.Picture{Leader: j.self.String(), Links: slices.Clone(j.links)}
	for _, id := range j.order {
		m, measured := j.members[id], j.Measured(id)
		runs := !measured.Closed && (stores(id) || !m.Silent && m.Measured != nil || len(j.links.Of(m.ID)) > 0)
		p.Members = append(p.Members, forecast.Member{
			Name: m.ID, ID: m.ID, Voter: m.Voter, Runs: runs, Serves: runs, Stores: stores(id), InTime: !j.Late(id),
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

// RosterLacks reports whether the member that has measured m has yet to apply the admission of another one.
func RosterLacks(m api.Measurements, other ident.MemberID) bool {
	return m.NextID != 0 && uint64(other) >= m.NextID
}
