package recovery

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// isForked reports whether v has committed entries that a later leader lacked.
func isForked(v api.RecoverView) bool {
	return v.Quarantine != nil && v.Quarantine.Cause == api.CauseForked
}

// ForkedLogs describes the logs that have committed entries in the place of the survivor's, however early they end.
func ForkedLogs(p api.RecoverPlan, views []api.RecoverView) (leftOut []LeftOut) {
	if p.Quarantine == api.CauseForked {
		return nil
	}

	for _, v := range views {
		if isForked(v) && v.History == p.HistoryWas {
			detail := fmt.Sprintf("%s's log may have acknowledged writes that %s's lacks, and the two cannot be merged; "+
				"to continue from %[1]s instead, stop all other members and make a new plan", v.Name, p.Survivor.Name)
			leftOut = append(leftOut, LeftOut{Member: v.Name, Detail: detail})
		}
	}
	return leftOut
}

// wasRolledBack reports whether v's disk has less than its member has acknowledged, as after a return to an older image.
func wasRolledBack(v api.RecoverView) bool {
	return v.Quarantine != nil && v.Quarantine.Cause == "amnesia"
}

// MarkForks returns views with a quarantine for each sound member whose log has forked from the survivor's, and reports
// whether there is one. survivorHas reports whether the survivor's log is known to contain an entry.
//
// Raft's Leader Completeness Property says that a log with a later term has every committed entry. It fails once a disk that
// was rolled back has voted. A member finds that out from the next leader, but there may be none.
func MarkForks(views []api.RecoverView, survivor api.RecoverView, survivorHas func(api.EntryRef) bool) (_ []api.RecoverView, hasFork bool) {
	if !slices.ContainsFunc(views, wasRolledBack) {
		return views, false
	}

	views = slices.Clone(views)
	for i, v := range views {
		isFromEarlierTerm := v.Quarantine == nil && v.History == survivor.History && v.Last.Term < survivor.Last.Term
		if isFromEarlierTerm && !survivorHas(v.Last) {
			views[i].Quarantine = &api.Quarantine{Cause: api.CauseForked}
			hasFork = true
		}
	}
	return views, hasFork
}
