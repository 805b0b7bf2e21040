package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// RoleOf returns the role of a member in the last status, as the API names it. It is empty if the member is unknown.
func (s State) RoleOf(name string) string {
	if !s.Known() {
		return ""
	}
	return roleOf(s.good.Status, name)
}

func roleOf(st *api.Status, name string) string {
	for i := range st.Regions {
		if st.Regions[i].Name == name {
			return st.Regions[i].Role
		}
	}
	return ""
}

// NonVoters returns how many of st's non-voters are serving current reads, and how many there are in total.
func NonVoters(st *api.Status) (serving, all int) {
	for i := range st.Regions {
		if r := &st.Regions[i]; r.Role == api.RoleNonVoter {
			all++
			if doctor.ServesCurrentReads(st, *r) {
				serving++
			}
		}
	}
	return serving, all
}

// isNonVoter reports whether the member called name is a non-voter.
func isNonVoter(st *api.Status, name string) bool {
	return roleOf(st, name) == api.RoleNonVoter
}

// onlyNonVoters reports whether all health reasons concern non-voters. It ignores injected faults, because
// the voters enforce their side of them too.
func onlyNonVoters(st *api.Status) bool {
	return !slices.ContainsFunc(st.Health.Reasons, func(r api.Reason) bool { return r.Code != "fault_injected" && !isNonVoter(st, r.Member) })
}
