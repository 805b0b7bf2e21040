package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// compareLogs orders two logs by their last entries, as a Raft election does.
func compareLogs(a, b api.EntryRef) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// NewerLogs returns the views of the members whose logs may be more up to date than that of p's survivor, newest first. Those
// logs may hold acknowledged writes, but are corrupt or have no usable state. A corrupt log may be the survivor's own.
func NewerLogs(p api.RecoverPlan, survivor api.RecoverView, views []api.RecoverView) (newer []api.RecoverView) {
	for _, v := range views {
		isSameMember := func(other api.RecoverView) bool { return other.ID == v.ID && other.Running }
		isSuperseded := !v.Running && slices.ContainsFunc(views, isSameMember)
		if HasMore(v, p) && !isSuperseded && !isLeftBehind(v, survivor) && !isForked(v) {
			newer = append(newer, v)
		}
	}

	slices.SortStableFunc(newer, func(a, b api.RecoverView) int { return compareLogs(b.LogEnd(), a.LogEnd()) })
	return newer
}

// HasMore reports whether v's log, including its unreadable entries, may be more up to date than the one that p keeps.
func HasMore(v api.RecoverView, p api.RecoverPlan) bool {
	// No entry has a later term than its member, and a log that reaches a later term has every committed entry before it.
	if isEndUnknown(v) && v.Term >= p.End().Term {
		return true
	}
	return compareLogs(knownEnd(v), p.End()) > 0
}

// HasMoreReadable reports whether the readable entries in v's log go beyond the log that p keeps.
func HasMoreReadable(v api.RecoverView, p api.RecoverPlan) bool {
	return compareLogs(v.LogEnd(), p.End()) > 0
}

// knownEnd returns the newest entry that v is known to have stored, readable or not.
func knownEnd(v api.RecoverView) api.EntryRef {
	ends := []api.EntryRef{v.Last, v.LogEnd()}
	if v.LastWritten != nil {
		ends = append(ends, *v.LastWritten)
	}
	return slices.MaxFunc(ends, compareLogs)
}

// isEndUnknown reports whether v's log may go beyond knownEnd.
func isEndUnknown(v api.RecoverView) bool {
	// A member of the last release reports nothing about a corrupt log.
	isCorrupt := v.Quarantine != nil && v.Quarantine.Cause == "log_corrupt"
	return v.LogEndUnknown || isCorrupt && v.LastWritten == nil
}

// KeepsMore reports whether a keeps a more up-to-date log than b.
func KeepsMore(a, b api.RecoverPlan) bool { return compareLogs(a.End(), b.End()) > 0 }

// isLeftBehind reports whether v's log belongs to a history that an earlier recovery has ended.
func isLeftBehind(v, survivor api.RecoverView) bool {
	if !hasRoster(v) {
		return slices.ContainsFunc(survivor.Roster.Tombstones, func(t api.Tombstone) bool { return t.ID == v.ID })
	}

	// Plan has validated both histories.
	epoch, _ := epochOf(v.History)
	current, _ := epochOf(survivor.History)
	return epoch < current
}

// hasRoster reports whether v's roster and history are known. Without a state, they are known only if the log records them.
func hasRoster(v api.RecoverView) bool { return !v.StateUnreadable || v.Roster.Version > 0 }

// PlanWithLog is like Plan, but continues the survivor's log with log, which was read from source, one of NewerLogs.
func PlanWithLog(views []api.RecoverView, source api.RecoverView, log api.RecoverLog, nonce uint64, at time.Time) (api.RecoverPlan, error) {
	views, survivor, err := chooseSurvivor(views)
	if err != nil {
		return api.RecoverPlan{}, err
	}

	isCorrupt := source.LastIntact != nil
	roster := rosterAfter(log, source, survivor)
	switch {
	case isCorrupt && compareLogs(log.Last, survivor.Last) <= 0:
		return api.RecoverPlan{}, CorruptAfter(survivor.Last)
	case !isCorrupt && log.Last != source.Last:
		return api.RecoverPlan{}, fmt.Errorf("its log now ends at index %d in term %d", log.Last.Index, log.Last.Term)
	case log.After.Index > survivor.Last.Index:
		return api.RecoverPlan{}, fmt.Errorf("its log no longer has the entries up to index %d", log.After.Index)
	case log.After.Index == survivor.Last.Index && log.After != survivor.Last:
		return api.RecoverPlan{}, fmt.Errorf("its log conflicts with %s's at index %d", survivor.Name, log.After.Index)
	case hasRoster(source) && source.History != survivor.History:
		return api.RecoverPlan{}, fmt.Errorf("it belongs to history %s, and %s to history %s", source.History, survivor.Name, survivor.History)
	case roster.Version < survivor.Roster.Version:
		return api.RecoverPlan{}, fmt.Errorf("its log conflicts with a membership change in %s's", survivor.Name)
	}

	combined := survivor
	combined.Last = log.Last
	combined.CommitIndex = max(survivor.CommitIndex, source.CommitIndex)
	combined.Roster = roster

	p, err := planFrom(combined, views, nonce, at)
	if err != nil {
		return api.RecoverPlan{}, err
	}

	// The survivor compares these fields with its own disk.
	p.Last = survivor.Last
	p.RosterVersion = survivor.Roster.Version

	p.Log = &log
	p.AboveTerm = max(p.AboveTerm, log.Last.Term)
	p.Survivor.Why = survivorReason(p.Survivor, fmt.Sprintf("it has the newest usable state, and the plan adds %s's log entries up to index %d in term %d",
		source.Name, log.Last.Index, log.Last.Term))
	return p, nil
}

// Join returns log, continued with next, which was read from another member's log or after a gap in the same one.
func Join(log, next api.RecoverLog) (api.RecoverLog, error) {
	if next.After != log.Last || next.Last == log.Last {
		return api.RecoverLog{}, CorruptAfter(log.Last)
	}
	if len(log.Entries)+len(next.Entries) > api.MaxRecoverLogBytes {
		return api.RecoverLog{}, fmt.Errorf("the entries after index %d do not fit in the plan", log.Last.Index)
	}

	next.After = log.After
	next.Roster = cmp.Or(next.Roster, log.Roster)
	next.Entries = slices.Concat(log.Entries, next.Entries)
	return next, nil
}

// rosterAfter returns the membership at the end of log, which was read from source and continues the log of survivor.
func rosterAfter(log api.RecoverLog, source, survivor api.RecoverView) api.Roster {
	switch {
	case log.Roster != nil:
		return *log.Roster
	case log.After == survivor.Last || !hasRoster(source):
		return survivor.Roster
	}
	return source.Roster // The entries may replace a membership change in the survivor's log.
}

// CorruptAfter returns the reason why a corrupt log cannot continue a plan that ends at end.
func CorruptAfter(end api.EntryRef) error {
	return fmt.Errorf("its log is corrupt, and the entry after index %d is unreadable; "+
		"start any other member that may have that entry, and make a new plan", end.Index)
}

// Lacks describes the entries in newer's log that p lacks.
func Lacks(p api.RecoverPlan, newer api.RecoverView) string {
	end, last := p.End(), knownEnd(newer)
	text := fmt.Sprintf("%s's log ends at index %d in term %d, and the recovered log at index %d in term %d",
		newer.Name, last.Index, last.Term, end.Index, end.Term)
	if isEndUnknown(newer) {
		text = fmt.Sprintf("the end of %s's log is unreadable or missing (its last known entry is at index %d in term %d), and the recovered log ends at index %d in term %d",
			newer.Name, last.Index, last.Term, end.Index, end.Term)
	}
	return text + consequence(newer.CommitIndex, end)
}

// consequence says what a recovery that ends at end lacks of a newer log with the given commit index.
func consequence(commit uint64, end api.EntryRef) string {
	if commit <= end.Index {
		return ", so it may have acknowledged writes that the recovery lacks"
	}

	committed := words.Plural(commit-end.Index, "committed entry")
	return ", so it has at least " + committed + " that the recovery lacks"
}

// UnreadLogs returns the names of the members that p gives up without having seen their logs, although they are running and
// their quarantine may leave entries in the log.
func UnreadLogs(p api.RecoverPlan, statuses []api.LocalStatus) (names []string) {
	mayHaveEntries := func(g api.GroupStatus) bool {
		q := g.Quarantine
		if q == nil || q.EndsWith == api.EndsWithReplacement {
			return false
		}
		return slices.Contains([]string{"divergent", "state_error", "no_room", "upgrade_required", "log_corrupt"}, q.Cause)
	}

	for _, m := range p.GivesUp {
		isUnread := func(s api.LocalStatus) bool {
			return s.ClusterID == p.ClusterID && s.ID == m.ID && slices.ContainsFunc(s.Groups, mayHaveEntries)
		}
		if m.Why == whyAbsent && slices.ContainsFunc(statuses, isUnread) {
			names = append(names, m.Name)
		}
	}
	return names
}

// MissingLogs describes the logs that went beyond p before their files were deleted or moved. Their members have no view, but
// still report their last positions while they run.
func MissingLogs(p api.RecoverPlan, views []api.RecoverView, statuses []api.LocalStatus) (leftOut []LeftOut) {
	end := p.End()
	for _, m := range p.GivesUp {
		s, _ := statusOf(p, m, statuses)
		hasView := slices.ContainsFunc(views, func(v api.RecoverView) bool { return v.ID == m.ID && v.Running })
		if hasView || len(s.Groups) == 0 || slices.Contains(UnreadLogs(p, statuses), m.Name) {
			continue
		}

		// A log that reaches a later term has every committed entry before it.
		g := s.Groups[0]
		last := max(g.DurableIndex, g.CommitIndex)
		if last <= end.Index || g.Term < end.Term {
			continue
		}

		detail := fmt.Sprintf("%s's log reached index %d, and the recovered log ends at index %d%s; the plan cannot include them: "+
			"its files are missing or unreadable; if they were moved, move them back, restart it, and make a new plan",
			m.Name, last, end.Index, consequence(g.CommitIndex, end))
		leftOut = append(leftOut, LeftOut{Member: m.Name, Detail: detail})
	}
	return leftOut
}

// LeftOut is a member's log that may have acknowledged writes, but that a plan cannot include.
type LeftOut struct {
	Member string
	// Detail says what the log has, and why the plan cannot include it.
	Detail string
}

// Discard returns p with the loss of log stated first in MayLose, and with the advice to keep that member's data.
func Discard(p api.RecoverPlan, log LeftOut) api.RecoverPlan {
	p.MayLose = slices.Insert(slices.Clone(p.MayLose), 0, fmt.Sprintf("The writes that only %s has: %s.", log.Member, log.Detail))

	p.Survivor.Why = survivorReason(p.Survivor, fmt.Sprintf("it has a usable state, and the recovery keeps the log up to index %d in term %d", p.End().Index, p.End().Term))

	const keepData = "copy its data directory, which may be the only copy of acknowledged writes"
	if p.Survivor.Name == log.Member {
		p.Survivor.Why += "; before you apply the plan, " + keepData
	}

	p.GivesUp = slices.Clone(p.GivesUp)
	for i, m := range p.GivesUp {
		if m.Name == log.Member {
			p.GivesUp[i].Why = "the plan discards its log; stop it before you apply the plan, and " + keepData
		}
	}

	p.Keeps = slices.Clone(p.Keeps)
	for i, m := range p.Keeps {
		if m.Name == log.Member {
			p.Keeps[i].Why = "the survivor will overwrite the end of its log; before you apply the plan, " + keepData
		}
	}
	return p
}
