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
// state may be wrong is the last choice. Only a running member can carry out a plan.
func Plan(views []api.RecoverView, nonce uint64, at time.Time) (api.RecoverPlan, error) {
	views, err := oneCluster(views)
	if err != nil {
		return api.RecoverPlan{}, err
	}
	best := slices.MaxFunc(views, func(a, b api.RecoverView) int {
		return cmp.Or(
			compareBool(!mayBeWrong(a), !mayBeWrong(b)),
			cmp.Compare(a.Last.Term, b.Last.Term),
			cmp.Compare(a.Last.Index, b.Last.Index),
			compareBool(!lastResort(a, views), !lastResort(b, views)),
			cmp.Compare(a.CommitIndex, b.CommitIndex),
			compareBool(a.Quarantine == nil, b.Quarantine == nil),
			compareBool(a.Running, b.Running),
			cmp.Compare(b.Name, a.Name))
	})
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
		votes := found && (v.Quarantine == nil || v.Quarantine.Votes)
		if m.Role == api.RoleVoter {
			voters++
			if votes {
				answer++
			}
		}
		switch {
		case m.ID == best.ID:
			x.Why = fmt.Sprintf("it has the newest log, which ends at index %d in term %d", best.Last.Index, best.Last.Term)
			if m.Role == api.RoleNonVoter {
				x.Why += "; it is a non-voter, and becomes a voter"
			}
			p.Survivor = x
		case found && !votes:
			x.Why = fmt.Sprintf("it is quarantined (%s) and cannot vote; stop it before you apply the plan, and let it join with an empty directory", v.Quarantine.Cause)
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
		return api.RecoverPlan{}, fmt.Errorf("%d of %d voters are available, which is a majority: start them, and they will elect a leader", answer, voters)
	case len(p.GivesUp) == 0 && p.Quarantine == "":
		return api.RecoverPlan{}, errors.New("no member is lost")
	}
	p.ShardsFromLog, p.ShardsToReset = shardsWithoutCopy(best.Shards, stay)
	p.MayLose = append(lostShards(best, p.ShardsToReset), mayLose(best, voters)...)
	return p, nil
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
// has lost its leader.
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
		latest = max(latest, epoch)
	}
	var kept []api.RecoverView
	for _, v := range views {
		if epoch, _ := epochOf(v.History); epoch < latest {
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
		if len(kept) > 0 && kept[0].History != v.History {
			return nil, fmt.Errorf("%s belongs to history %s, and %s to history %s: they were recovered separately and cannot be merged", kept[0].Name, kept[0].History, v.Name, v.History)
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
		lines = append(lines, fmt.Sprintf("Entries after index %d may be missing, including acknowledged ones: %s is quarantined (%s: %s).", v.Last.Index, v.Name, q.Cause, q.Detail))
	} else {
		quorum := fmt.Sprintf("a majority of the %d voters", voters)
		if voters == 1 {
			quorum = "the only voter"
		}

		// A later leader may have replaced the survivor's uncommitted entries with acknowledged ones.
		certain := min(v.CommitIndex, v.Last.Index)
		lines = append(lines, fmt.Sprintf("Writes after index %d, if %s acknowledged them without %s. It is unknown whether there are any.", certain, quorum, v.Name))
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
	return v.Quarantine != nil && slices.Contains([]string{"divergent", "state_error", "assertion"}, v.Quarantine.Cause)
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
