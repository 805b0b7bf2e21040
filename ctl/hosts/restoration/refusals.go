package restoration

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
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
	// Unlisted has the HTTP address of each voter, by name, that the restore would have left out unasked.
	Unlisted map[string]string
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
	CodeUnlistedVoter   = "unlisted_voter"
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

// checkUnlisted returns a *RefusedError if the store's cluster had voters that are neither in c nor in without, as when
// the cluster directory is outdated. Such a voter may have the only record of the latest user deletions. voters has their
// HTTP addresses, by name.
func checkUnlisted(voters map[string]string, c Cluster, without []string) error {
	// A copy, such as staging, shares no address with the cluster that it copies.
	ranOnSameHosts := slices.ContainsFunc(c.Members, func(m bundle.Member) bool { return voters[m.Name] == m.HTTPAddr })

	unlisted := maps.Clone(voters)
	maps.DeleteFunc(unlisted, func(name, _ string) bool { return c.Has(name) || slices.Contains(without, name) })
	if !ranOnSameHosts || len(unlisted) == 0 {
		return nil
	}

	detail := fmt.Sprintf("the backup store lists %s among the voters, but this cluster directory does not, so it may be outdated; "+
		"a voter that is left out may have later writes, and the only record of later user deletions",
		strings.Join(slices.Sorted(maps.Keys(unlisted)), ", "))
	return &RefusedError{Code: CodeUnlistedVoter, Detail: detail, Unlisted: unlisted}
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
