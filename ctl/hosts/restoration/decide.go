package restoration

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// RefusedError reports why a restore cannot begin or continue.
type RefusedError struct {
	Code, Detail string
	// Again is the Options.Again that would begin a new restore instead, or empty if that would not help.
	Again string
	// Continue is the Options.Source that would continue the unfinished restore, or empty if that would not help.
	Continue string
	// Hosts holds the errors of any hosts that are the cause.
	Hosts HostsError
}

func (e *RefusedError) Error() string { return e.Detail }

// These are the RefusedError codes.
const (
	CodeAlreadyRestored = "already_restored"
	CodeUnfinished      = "restore_unfinished"
	CodeHostNotReady    = "host_not_ready"
	CodeNoBackup        = "backup_unreadable"
	CodeNoVoter         = "no_voter"
	CodeOtherCluster    = "other_cluster"
	CodeOvertaken       = "restore_overtaken"
)

// reports holds the hosts' reports, by member name.
type reports map[string]Report

// find returns the first member whose report matches, or an empty string if there is none.
func (all reports) find(matches func(Report) bool) string {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if matches(all[name]) {
			return name
		}
	}
	return ""
}

// latest returns the most recent plan on any host, or the zero Plan. If two operators began at the same time,
// the id breaks the tie, so that all later runs choose the same plan.
func (all reports) latest() (latest Plan) {
	for _, r := range all {
		p := r.Record.Plan
		if cmp.Or(cmp.Compare(p.Serial, latest.Serial), cmp.Compare(p.ID, latest.ID)) > 0 {
			latest = p
		}
	}
	return latest
}

// isUnfinished reports whether any host is partway through p.
func (all reports) isUnfinished(p Plan) bool {
	return all.find(func(r Report) bool { return r.PhaseIn(p) > Untouched && r.PhaseIn(p) < Finished }) != ""
}

// hasEnded reports whether p's cluster has served. Some steps may be left, but they restore nothing.
func (all reports) hasEnded(p Plan) bool {
	hasServed := func(r Report) bool {
		return r.PhaseIn(p) >= Restored || r.PhaseIn(p) == Starting && p.IsRestoredIn(r.Status)
	}
	return all.find(hasServed) != ""
}

// mayStillTidy reports whether a restore other than p has started a member, and has yet to tidy up on its host.
func (all reports) mayStillTidy(p Plan) bool {
	return all.find(func(r Report) bool { return r.Record.Plan.ID != p.ID && r.Record.Phase == Starting }) != ""
}

// hasFormed reports whether p's cluster exists, in which case it may have accepted writes.
func (all reports) hasFormed(p Plan) bool {
	return all.find(func(r Report) bool { return r.PhaseIn(p) >= Starting && r.HasData }) != ""
}

// continues reports whether a run with o continues the latest restore, as opposed to beginning a new one. It
// returns a *RefusedError if the run may do neither.
func (all reports) continues(o Options) (bool, error) {
	p := all.latest()
	if p.ID == "" || o.Again == p.ID {
		return false, nil
	}

	refuse := func(code, format string, args ...any) (bool, error) {
		return false, &RefusedError{Code: code, Detail: fmt.Sprintf(format, args...), Again: p.ID}
	}
	repeats := archive.SameTarget(o.Source, p.Source) || o.Source == p.Pinned()

	// Once the cluster has served, only a repetition that would be refused anyway picks up the remaining steps.
	// Otherwise an interruption months ago would stand in the way of the next real restore.
	if !all.isUnfinished(p) || all.hasEnded(p) {
		if !repeats {
			return false, nil
		}
		if all.isUnfinished(p) && all.hasFormed(p) {
			return true, nil
		}
		return false, all.checkRepetition(p)
	}

	if !repeats {
		detail := fmt.Sprintf("the restore %s is unfinished, and another operator may still be running it; to continue it, restore %s", p.ID, p.Source)
		return false, &RefusedError{Code: CodeUnfinished, Detail: detail, Again: p.ID, Continue: p.Source}
	}
	if name := all.find(func(r Report) bool { return r.PhaseIn(p) == Emptied && r.HasData }); name != "" {
		return refuse(CodeUnfinished, "the restore %s cannot continue, because %s was started by hand since, and may have newer writes", p.ID, name)
	}
	if at := slices.IndexFunc(o.Without, p.Votes); at >= 0 && !all.hasFormed(p) {
		return refuse(CodeUnfinished, "the restore %s cannot continue without %s, because the other voters wait for it", p.ID, o.Without[at])
	}
	return true, nil
}

// checkPoint returns a *RefusedError if a new restore with o, whose target has resolved to point, would repeat the
// latest one. continues cannot detect that if the same point has another name, such as a timestamp and its index.
func (all reports) checkPoint(o Options, point Point) error {
	p := all.latest()
	if p.ID == "" || o.Again == p.ID {
		return nil
	}

	// An index resolves to the newest history that has it, but an operator who names this one has most likely
	// copied it from p.
	_, typed, _ := archive.Split(o.Source) // It has been resolved, so it is valid.
	namesSameIndex := typed.History == "" && strings.HasPrefix(point.Target+":", fmt.Sprintf("index=%d:", p.Point.Index))
	if point.isSame(p.Point) || namesSameIndex {
		return all.checkRepetition(p)
	}
	return nil
}

// checkRepetition returns a *RefusedError if repeating the finished restore p could discard writes.
func (all reports) checkRepetition(p Plan) error {
	if all.find(func(r Report) bool { return r.HasData }) == "" {
		return nil
	}

	detail := fmt.Sprintf("the restore %s of %s has already finished, and repeating it could discard newer writes", p.ID, p.Source)
	return &RefusedError{Code: CodeAlreadyRestored, Detail: detail, Again: p.ID}
}

// checkUnchanged returns a *RefusedError if current, which are later reports of the same hosts, show that another restore
// has begun, or that the latest one was unfinished and has gone on.
func (all reports) checkUnchanged(current reports) error {
	p := all.latest()
	if other := current.latest(); other.ID != p.ID {
		return overtakenBy(other)
	}
	if p.ID == "" || all.hasEnded(p) {
		return nil
	}

	hasGoneOn := current.hasEnded(p)
	for name, report := range current {
		hasGoneOn = hasGoneOn || report.PhaseIn(p) > all[name].PhaseIn(p)
	}
	if !hasGoneOn {
		return nil
	}

	detail := fmt.Sprintf("the restore %s of %s has gone on since the plan was made, and its cluster may be accepting writes", p.ID, p.Pinned())
	return &RefusedError{Code: CodeOvertaken, Detail: detail}
}

func overtakenBy(other Plan) error {
	detail := fmt.Sprintf("another operator has begun the restore %s of %s in the meantime", other.ID, other.Pinned())
	return &RefusedError{Code: CodeOvertaken, Detail: detail}
}

// checkStrangers returns a *RefusedError if a member that p would not stop is calling one of p's members. That
// member would keep calling, and an empty member that has been called never creates a cluster.
func (all reports) checkStrangers(p Plan) error {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, stranger := range all[name].Status.Strangers {
			if !p.Has(stranger) {
				detail := fmt.Sprintf("%s belongs to an older cluster and is calling %s, which would keep the new cluster from forming; "+
					"stop tidald on its host, and rerun the command in ten seconds", stranger, name)
				return &RefusedError{Code: CodeOtherCluster, Detail: detail}
			}
		}
	}
	return nil
}

// checkCalled returns a *RefusedError if p's cluster cannot form, because an old cluster has called an empty member.
func (all reports) checkCalled(p Plan) error {
	name := all.find(func(r Report) bool { return r.Status.Awaited != "" })
	if name == "" || all.hasFormed(p) {
		return nil
	}

	detail := fmt.Sprintf("a member of the old cluster %.8s is running and has called %s, which keeps the new cluster from forming; "+
		"stop tidald on any host that was left out, and rerun the command", all[name].Status.Awaited, name)
	return &RefusedError{Code: CodeOtherCluster, Detail: detail}
}

// isSame reports whether p contains the same writes as other, even if it comes from another store.
func (p Point) isSame(other Point) bool {
	return p.ClusterID == other.ClusterID && p.History == other.History && p.Index == other.Index
}

// isNewer reports whether p contains later writes than other.
func (p Point) isNewer(other Point) bool {
	if p.History == other.History {
		return p.Index > other.Index
	}
	return p.Time.After(other.Time)
}
