package recovery

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// whyAbsent is why a plan gives up a member of which it has no view.
const whyAbsent = "it does not respond with its data, and there is no inspection of its disk"

// IsRunning reports whether one of the statuses is that of m, a member of p. The survivor refuses to give up such a member. A process
// that has m's name but an empty data directory does not count, because it has no id.
func IsRunning(p api.RecoverPlan, m api.RecoverMember, statuses []api.LocalStatus) bool {
	_, isRunning := statusOf(p, m, statuses)
	return isRunning
}

// statusOf returns the status of m, a member of p, or the zero status if m is not running.
func statusOf(p api.RecoverPlan, m api.RecoverMember, statuses []api.LocalStatus) (status api.LocalStatus, isRunning bool) {
	i := slices.IndexFunc(statuses, func(s api.LocalStatus) bool { return s.ClusterID == p.ClusterID && s.ID == m.ID })
	if i < 0 {
		return api.LocalStatus{}, false
	}
	return statuses[i], true
}

// ToStop returns the labels of the running members that p gives up. The survivor refuses p until they have been stopped.
func ToStop(p api.RecoverPlan, statuses []api.LocalStatus) (labels []string) {
	for _, m := range p.GivesUp {
		if IsRunning(p, m, statuses) {
			labels = append(labels, Label(p, m))
		}
	}
	return labels
}

// UnfinishedRestore returns the id of a restore that has emptied a voter whom p gives up, and that voter's name. Its data
// is not lost, but has been moved aside. Both results are empty if there is no such voter.
func UnfinishedRestore(p api.RecoverPlan, statuses []api.LocalStatus) (id, voter string) {
	for _, s := range statuses {
		isEmptied := s.Identity != nil && s.Identity.RestoreID != ""
		isGivenUp := slices.ContainsFunc(p.GivesUp, func(m api.RecoverMember) bool { return m.Name == s.Name && m.Role == api.RoleVoter })
		if isEmptied && isGivenUp {
			return s.Identity.RestoreID, s.Name
		}
	}
	return "", ""
}

// StuckMembers returns the names of the members that have no view because they are stuck on their own disks. A plan would give
// them up, although their data may be intact.
func StuckMembers(views []api.RecoverView, statuses []api.LocalStatus) (names []string) {
	hasLostFiles := func(g api.GroupStatus) bool { return g.Quarantine != nil && g.Quarantine.Cause == api.CauseLostGroup }

	for _, s := range statuses {
		hasView := slices.ContainsFunc(views, func(v api.RecoverView) bool { return v.ClusterID == s.ClusterID && v.ID == s.ID })
		if doctor.IsStuckLocally(s.Progress) && !hasView && !slices.ContainsFunc(s.Groups, hasLostFiles) {
			names = append(names, s.Name)
		}
	}
	return names
}

// NoneHasLog reports whether there are statuses, and each is that of a member without log entries.
func NoneHasLog(statuses []api.LocalStatus) bool {
	hasLog := func(s api.LocalStatus) bool {
		return slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool { return g.LastIndex > 0 })
	}
	return len(statuses) > 0 && !slices.ContainsFunc(statuses, hasLog)
}

// ExplainRunning returns p with the true reason for giving up each member that is running but has no log, such as a learner that
// is still receiving its snapshot.
func ExplainRunning(p api.RecoverPlan, statuses []api.LocalStatus) api.RecoverPlan {
	p.GivesUp = slices.Clone(p.GivesUp)
	for i, m := range p.GivesUp {
		if m.Why == whyAbsent && IsRunning(p, m, statuses) {
			p.GivesUp[i].Why = "it is running, but has no log to offer; stop it before you apply the plan, and let it join with an empty directory"
		}
	}
	return p
}

// Label returns the name of m, a member of p. It adds the id if another member has that name, as during a replacement.
func Label(p api.RecoverPlan, m api.RecoverMember) string {
	all := slices.Concat([]api.RecoverMember{p.Survivor}, p.Keeps, p.GivesUp)
	isNamesake := func(other api.RecoverMember) bool { return other.Name == m.Name && other.ID != m.ID }
	if slices.ContainsFunc(all, isNamesake) {
		return m.Name + " (member " + m.ID + ")"
	}
	return m.Name
}
