package restoration

import (
	"fmt"
	"maps"
	"slices"
	"strings"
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
	CodeNoRestore       = "no_restore"
	CodeHostNotReady    = "host_not_ready"
	CodeNoBackup        = "backup_unreadable"
	CodeNoCertificate   = "certificate"
	CodeNoVoter         = "no_voter"
	CodeOtherCluster    = "other_cluster"
	CodeOvertaken       = "restore_overtaken"
)

func alreadyRestored(p Plan) error {
	detail := fmt.Sprintf("the restore %s of %s has already finished, and repeating it could discard newer writes", p.ID, p.Source)
	return &RefusedError{Code: CodeAlreadyRestored, Detail: detail, Again: p.ID}
}

func unfinished(p Plan) *RefusedError {
	detail := fmt.Sprintf("the restore %s is unfinished, and another operator may still be running it; to continue it, restore %s", p.ID, p.Source)
	return &RefusedError{Code: CodeUnfinished, Detail: detail, Again: p.ID, Continue: p.Source}
}

// checkUnchanged returns a *RefusedError if current, which are later reports of the same hosts, show that another attempt
// has begun, or that the latest one has served since.
func (all reports) checkUnchanged(current reports) error {
	// The hosts are not read at one instant, so the earlier reports may have shown that attempt on only some of them.
	for name, report := range current {
		if report.Record.Plan.ID != all[name].Record.Plan.ID {
			return overtakenBy(report.Record.Plan)
		}
	}

	_, before := all.current()
	if p, now := current.current(); now == Served && before != Served {
		return goneOn(p)
	}
	return nil
}

func goneOn(p Plan) error {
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
	name := all.calledByOldCluster(p)
	if name == "" {
		return nil
	}

	detail := fmt.Sprintf("a member of the old cluster %.8s is running and has called %s, which keeps the new cluster from forming; "+
		"stop tidald on any host that was left out, and rerun the command", all[name].Status.Awaited, name)
	return &RefusedError{Code: CodeOtherCluster, Detail: detail}
}

// checkReleases returns a *RefusedError unless the release on every host of p can run p's data.
func (all reports) checkReleases(p Plan) error {
	tooOld := HostsError{}
	for _, m := range p.Members {
		isSupported := func(capability string) bool { return slices.Contains(all[m.Name].Capabilities, capability) }
		if missing := slices.DeleteFunc(slices.Clone(p.Point.Capabilities), isSupported); len(missing) > 0 {
			tooOld[m.Name] = fmt.Errorf("its release of Tidal is older than the backup, which needs %s; upgrade the package there", strings.Join(missing, ", "))
		}
	}

	if len(tooOld) == 0 {
		return nil
	}
	return refusal(CodeHostNotReady, tooOld)
}
