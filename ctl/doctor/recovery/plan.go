// Package recovery plans how a cluster continues that has permanently lost its majority: from which member, and with which
// others.
//
// It is pure, so the whole decision is a table of tests. Callers: tidalctl recover plan.
package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Plan chooses the best survivor among the members of views, and decides what happens to all others.
// nonce makes the name of the new history unique, and at is the time of the plan. The error says why there is nothing to
// recover, or nothing to recover from.
//
// The best survivor is the one whose log ends last, by term and then by index, as in an election: it has everything
// that a majority acknowledged and that any of these members still has. It may be quarantined, but a member whose
// state may be wrong is the last choice, and one whose state is unreadable is never chosen. If such a member has a newer
// log, NewerLogs returns it, and PlanWithLog keeps its entries. Only a running member can carry out a plan.
func Plan(views []api.RecoverView, nonce uint64, at time.Time) (api.RecoverPlan, error) {
	views, best, err := chooseSurvivor(views)
	if err != nil {
		return api.RecoverPlan{}, err
	}
	return planFrom(best, views, nonce, at)
}

// chooseSurvivor returns the views that count for a plan, and the best survivor among them.
func chooseSurvivor(all []api.RecoverView) (views []api.RecoverView, best api.RecoverView, err error) {
	views, err = oneCluster(all)
	if err != nil {
		return nil, best, err
	}

	best = slices.MaxFunc(views, func(a, b api.RecoverView) int {
		return cmp.Or(
			compareBool(!a.StateUnreadable, !b.StateUnreadable),
			compareBool(!mayBeWrong(a), !mayBeWrong(b)),
			compareBool(!isForked(a), !isForked(b)),
			compareBool(!failsToOpen(a), !failsToOpen(b)),
			compareLogs(a.Last, b.Last),
			compareBool(!lastResort(a, views), !lastResort(b, views)),
			cmp.Compare(a.CommitIndex, b.CommitIndex),
			compareBool(a.Quarantine == nil, b.Quarantine == nil),
			compareBool(a.Running, b.Running),
			cmp.Compare(b.Name, a.Name))
	})
	if best.StateUnreadable {
		return nil, best, fmt.Errorf("the state on %s is unreadable, and no other member has one to continue from: start a member that does, or restore a backup", best.Name)
	}
	return views, best, nil
}

// planFrom returns the plan to continue from best.
func planFrom(best api.RecoverView, views []api.RecoverView, nonce uint64, at time.Time) (api.RecoverPlan, error) {
	history, err := nextHistory(best.History, nonce)
	if err != nil {
		return api.RecoverPlan{}, err
	}
	p := api.RecoverPlan{
		Schema: api.RecoverPlanSchema, MadeAt: at.UTC(), ClusterID: best.ClusterID, Group: best.Group,
		Term: best.Term, Last: best.Last, RosterVersion: best.Roster.Version,
		HistoryWas: best.History, History: history, Keeps: []api.RecoverMember{}, GivesUp: []api.RecoverMember{},
	}
	if best.Quarantine != nil {
		p.Quarantine = best.Quarantine.Cause
	}
	voters, answer := 0, 0
	stay := []api.RecoverView{best}
	for _, m := range best.Roster.Members {
		x := api.RecoverMember{Name: m.Name, ID: m.ID, Incarnation: m.Incarnation, Role: m.Role, GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr}
		v, found := viewOf(views, m)
		votes := found && canVote(v)
		if m.Role == api.RoleVoter {
			voters++
			if votes {
				answer++
			}
		}
		switch {
		case m.ID == best.ID:
			x.Why = survivorReason(x, fmt.Sprintf("it has the newest log, which ends at index %d in term %d", best.Last.Index, best.Last.Term))
			p.Survivor = x
		case found && !votes && v.Quarantine == nil:
			x.Why = "its state is corrupt, so it cannot vote; after the recovery, let it join with an empty directory"
			p.GivesUp = append(p.GivesUp, x)
		case found && !votes:
			x.Why = fmt.Sprintf("it is quarantined (%s) and cannot vote; stop it before you apply the plan, and afterwards let it join with an empty directory", v.Quarantine.Cause)
			p.GivesUp = append(p.GivesUp, x)
		case found && v.CommitIndex > best.Last.Index: // it would count as one that has what it only knows to be committed
			x.Why = fmt.Sprintf("its commit index %d is past the end of the survivor's log; stop it before you apply the plan, and let it join with an empty directory", v.CommitIndex)
			p.GivesUp = append(p.GivesUp, x)
		case found:
			x.Why = fmt.Sprintf("its log ends at index %d in term %d; it will follow the survivor", v.Last.Index, v.Last.Term)
			p.Keeps, stay = append(p.Keeps, x), append(stay, v)
			p.AboveTerm = max(p.AboveTerm, v.Term)
		default:
			x.Why = whyAbsent
			p.GivesUp = append(p.GivesUp, x)
		}
	}
	p.AboveTerm = max(p.AboveTerm, best.Term)
	switch {
	case p.Survivor.ID == "":
		return api.RecoverPlan{}, fmt.Errorf("according to its own log, %s was removed from the cluster", best.Name)
	case answer == 1 && voters == 1:
		return api.RecoverPlan{}, errors.New("the only voter is available, which is a majority: start it, and it will become the leader")
	case answer > voters/2:
		return api.RecoverPlan{}, fmt.Errorf("%d of %d voters are available, which is a majority: start them and let them reach each other, and they will elect a leader", answer, voters)
	case len(p.GivesUp) == 0 && p.Quarantine == "":
		return api.RecoverPlan{}, errors.New("no member is lost")
	}
	p.ShardsFromLog, p.ShardsToReset = shardsWithoutCopy(best.Shards, stay)
	p.MayLose = append(lostShards(best, p.ShardsToReset), mayLose(best, voters)...)
	return p, nil
}

// survivorReason adds to why that survivor will be promoted, if it is a non-voter.
func survivorReason(survivor api.RecoverMember, why string) string {
	if survivor.Role == api.RoleNonVoter {
		return why + "; it is a non-voter, and becomes a voter"
	}
	return why
}

// canVote reports whether the member votes or, if it is stopped, is expected to once it starts.
func canVote(v api.RecoverView) bool {
	if v.Quarantine != nil {
		return v.Quarantine.Votes
	}
	return !v.StateUnreadable
}

// failsToOpen reports whether the member's state has errors that keep its replica closed.
func failsToOpen(v api.RecoverView) bool {
	return v.Quarantine != nil && v.Quarantine.Cause == "state_error" && !v.Quarantine.Votes
}

// lastResort reports whether v is a non-voter, and a sound, running voter has the same log. The voter is then the better survivor,
// because the operator chose its region for the leader.
func lastResort(v api.RecoverView, views []api.RecoverView) bool {
	has := func(v api.RecoverView, role string) bool {
		return slices.ContainsFunc(v.Roster.Members, func(m api.Member) bool { return m.ID == v.ID && m.Role == role })
	}
	return has(v, api.RoleNonVoter) && slices.ContainsFunc(views, func(other api.RecoverView) bool {
		return has(other, api.RoleVoter) && other.Last == v.Last && other.Running && other.Quarantine == nil
	})
}

// oneCluster keeps the views of the latest history, and refuses those that cannot be of one cluster that
// has lost its leader. It keeps every view with an unreadable state, which may not know its history.
func oneCluster(views []api.RecoverView) ([]api.RecoverView, error) {
	if len(views) == 0 {
		return nil, errors.New("no member responds, and no inspection was given")
	}
	var latest uint64
	for _, v := range views {
		epoch, err := epochOf(v.History)
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s: %v", v.Name, err)
		case v.ClusterID != views[0].ClusterID:
			return nil, fmt.Errorf("%s belongs to cluster %s, and %s to cluster %s", v.Name, v.ClusterID, views[0].Name, views[0].ClusterID)
		case v.Group != views[0].Group:
			return nil, fmt.Errorf("%s reports on group %s, but %s on group %s", v.Name, v.Group, views[0].Name, views[0].Group)
		case v.Leader != nil:
			return nil, fmt.Errorf("%s is in contact with the leader %s: the cluster needs no recovery", v.Name, *v.Leader)
		}
		if !v.StateUnreadable {
			latest = max(latest, epoch)
		}
	}
	var kept []api.RecoverView
	for _, v := range views {
		if epoch, _ := epochOf(v.History); epoch < latest && !v.StateUnreadable {
			continue
		}
		if i := slices.IndexFunc(kept, func(k api.RecoverView) bool { return k.ID == v.ID }); i >= 0 {
			if kept[i].Incarnation != v.Incarnation {
				return nil, fmt.Errorf("there are two disks of member %s, with the incarnations %s and %s", v.ID, kept[i].Incarnation, v.Incarnation)
			}
			if v.Running { // a running member knows better than a file
				kept[i] = v
			}
			continue
		}
		isSeparate := func(k api.RecoverView) bool {
			return !k.StateUnreadable && !v.StateUnreadable && k.History != v.History
		}
		if i := slices.IndexFunc(kept, isSeparate); i >= 0 {
			return nil, fmt.Errorf("%s belongs to history %s, and %s to history %s: they were recovered separately and cannot be merged", kept[i].Name, kept[i].History, v.Name, v.History)
		}
		kept = append(kept, v)
	}
	return kept, nil
}

func viewOf(views []api.RecoverView, m api.Member) (api.RecoverView, bool) {
	i := slices.IndexFunc(views, func(v api.RecoverView) bool { return v.ID == m.ID && v.Incarnation == m.Incarnation })
	if i < 0 {
		return api.RecoverView{}, false
	}
	return views[i], true
}

// epochOf reads the counter of a history: "0", or "epoch.nonce".
func epochOf(history string) (epoch uint64, err error) {
	if history == "0" {
		return 0, nil
	}
	var nonce uint64
	if _, err := fmt.Sscanf(history, "%d.%x", &epoch, &nonce); err != nil || epoch == 0 {
		return 0, fmt.Errorf("%q is not a valid history", history)
	}
	return epoch, nil
}

func nextHistory(history string, nonce uint64) (string, error) {
	epoch, err := epochOf(history)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%d.%016x", epoch+1, nonce), nil
}

// mayLose says to people what is not on the survivor's disk.
func mayLose(v api.RecoverView, voters int) []string {
	var lines []string
	if q := v.Quarantine; q != nil && !mayBeWrong(v) {
		missing := fmt.Sprintf("Entries after index %d", v.Last.Index)
		if wasRolledBack(v) { // It may have stored other entries in their place since.
			missing = "Entries from after the copy of its disk was made"
		}
		lines = append(lines, fmt.Sprintf("%s may be missing, including acknowledged ones: %s is quarantined (%s: %s).", missing, v.Name, q.Cause, q.Detail))
	} else {
		quorum := fmt.Sprintf("a majority of the %d voters", voters)
		if voters == 1 {
			quorum = "the only voter"
		}

		// A later leader may have replaced the survivor's uncommitted entries with acknowledged ones.
		certain := min(v.CommitIndex, v.Last.Index)
		lines = append(lines, fmt.Sprintf("Writes after index %d, if %s acknowledged them without %s.", certain, quorum, v.Name))
	}
	if mayBeWrong(v) {
		lines = append(lines, fmt.Sprintf("Any data on %s may be wrong: it is quarantined (%s: %s).", v.Name, v.Quarantine.Cause, v.Quarantine.Detail))
	}
	if v.LeaderLast != nil {
		if missing := int64(*v.LeaderLast) - int64(v.Last.Index); missing > 0 {
			lines = append(lines, fmt.Sprintf("At least %s, which may have been acknowledged: the leader's last known index was %d.", words.Quantity(float64(missing), "entries"), *v.LeaderLast))
		}
	}
	if n := v.Last.Index - min(v.CommitIndex, v.Last.Index); n == 1 {
		lines = append(lines, fmt.Sprintf("The entry after index %d may not have been committed. It becomes committed, so writes for which clients received an error can take effect.", v.CommitIndex))
	} else if n > 1 {
		lines = append(lines, fmt.Sprintf("The %d entries after index %d may not have been committed. They become committed, so writes for which clients received an error can take effect.", n, v.CommitIndex))
	}
	return lines
}

// mayBeWrong reports whether the member is quarantined because of its state, not because of what it has lost.
func mayBeWrong(v api.RecoverView) bool {
	return v.Quarantine != nil && slices.Contains([]string{"divergent", "state_error", "no_room", "assertion"}, v.Quarantine.Cause)
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
