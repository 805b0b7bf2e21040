package progress

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// CostSpare returns the ids of the followers whose links are down, if these links are why the cluster cannot lose a voter. With the link
// between the two followers of three voters down, all take writes, but they could not elect a successor of the leader.
func (j *Judgement) CostSpare() (followers []string) {
	var sound forecast.Picture
	for _, id := range j.order {
		m := j.members[id]
		sound.Members = append(sound.Members, forecast.Sound(m.ID, m.Voter))
		if m.Leader {
			sound.Leader = m.ID
		}
	}

	actual := sound
	actual.Links = j.links.Where(func(l api.BadLink) bool { return l.Down && j.isVoter(l.From) && j.isVoter(l.To) })
	if sound.Leader == "" || sound.Side(sound.Leader).Spare == 0 || actual.Side(sound.Leader).Spare > 0 {
		return nil
	}
	return slices.DeleteFunc(actual.Links.Blame(), func(id string) bool { return id == sound.Leader })
}
