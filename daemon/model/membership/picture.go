package membership

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Picture returns the model of the cluster that the leader's forecasts use. The members, their roles and the drains come
// from the applied roster, so two operators can never both be judged against the state before the other's change.
// Their health comes from v.Observed or, if that lacks a member, from the leader's own contact with it.
func (v View) Picture() forecast.Picture {
	p := v.Observed
	p.Leader = v.name(v.Self)
	p.Drains = v.Roster.ActiveDrains(v.Now)

	p.Members = nil
	for _, x := range v.Roster.Members {
		m := v.observed(x)
		m.Voter = x.Role == RoleVoter
		m.Learner = x.Role == RoleLearner
		p.Members = append(p.Members, m)
	}
	return p
}

func (v View) observed(x Member) forecast.Member {
	id := x.ID.String()
	if i := slices.IndexFunc(v.Observed.Members, func(m forecast.Member) bool { return m.ID == id }); i >= 0 {
		return v.Observed.Members[i]
	}

	fitness := v.fitness(x.ID)
	runs := fitness > unreachable
	return forecast.Member{Name: x.Name, ID: id, Runs: runs, Serves: runs, Stores: fitness >= impaired, InTime: fitness == up, Down: !runs}
}
