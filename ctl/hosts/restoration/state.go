package restoration

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// State is how far an attempt has got. It is derived from the hosts' disks, and stored nowhere.
type State int

const (
	// Idle means that nothing is left of any attempt, except perhaps its record.
	Idle State = iota
	// Emptying means that some old data has been moved aside, and that there is nothing to continue.
	Emptying
	// Restoring means that all voters have been emptied, and that the founder has the backup.
	Restoring
	// Served means that the new cluster may have acknowledged writes.
	Served
)

// IsUnfinished reports whether the cluster may be down because of the attempt.
func (s State) IsUnfinished() bool { return s == Emptying || s == Restoring }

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

func (all reports) any(matches func(Report) bool) bool { return all.find(matches) != "" }

// latest returns the most recent attempt on any host, or the zero Plan. If two operators began at the same time,
// the id breaks the tie, so that all later runs choose the same one.
func (all reports) latest() (latest Plan) {
	for _, r := range all {
		p := r.Record.Plan
		if cmp.Or(cmp.Compare(p.Serial, latest.Serial), cmp.Compare(p.ID, latest.ID)) > 0 {
			latest = p
		}
	}
	return latest
}

// isFinished reports whether an operator has seen p through to its end.
func (all reports) isFinished(p Plan) bool {
	return all.any(func(r Report) bool { return r.Record.Plan.ID == p.ID && r.Record.Finished })
}

// count returns the number of p's voters, of those that p has emptied, and of those among them that have data again.
func (all reports) count(p Plan) (voters, emptied, withData int) {
	for _, m := range p.Members {
		if !p.Votes(m.Name) {
			continue
		}

		voters++
		if r := all[m.Name]; r.IsEmptiedBy(p) {
			emptied++
			if r.HasData {
				withData++
			}
		}
	}
	return voters, emptied, withData
}

// current returns the attempt that matters, and its state. That is the latest one, unless the one that it was to
// supersede has reached a majority first.
func (all reports) current() (Plan, State) {
	latest := all.latest()
	for _, r := range all {
		p := r.Record.Plan
		if voters, _, withData := all.count(p); p.Serial >= latest.Since && 2*withData > voters {
			return p, Served
		}
	}
	return latest, all.stateOf(latest)
}

func (all reports) stateOf(p Plan) State {
	voters, emptied, withData := all.count(p)
	withoutData := emptied - withData

	// A write needs a majority with data. A voter that is unreachable, or has lost its disk, may have been part of one.
	hasData := all.any(func(r Report) bool { return r.IsEmptiedBy(p) && r.HasData })
	mayHaveHadQuorum := 2*(voters-withoutData) > voters
	founder := all[p.Founder]

	switch isFinished := all.isFinished(p); {
	case hasData && (isFinished || mayHaveHadQuorum):
		return Served
	case isFinished:
		return Idle
	case emptied == voters && (founder.HasData || founder.IsStaged) && all.calledByOldCluster(p) == "":
		return Restoring
	case all.any(func(r Report) bool { return r.Record.IsPartOf(p) && (r.IsEmptied || r.IsMoving) }):
		return Emptying
	}
	return Idle
}

// calledByOldCluster returns a member of p that waits for another cluster than the founder's, or an empty string.
func (all reports) calledByOldCluster(p Plan) string {
	founder := all[p.Founder]
	if founder.HasData && founder.Status.ClusterID == "" {
		return "" // The founder is down, but may have been the caller.
	}
	return all.find(func(r Report) bool { return r.Status.Awaited != "" && r.Status.Awaited != founder.Status.ClusterID })
}

// repeats reports whether o names the same target as p, before it is resolved.
func (o Options) repeats(p Plan) bool {
	return p.ID != "" && o.Again != p.ID && (archive.SameTarget(o.Source, p.Source) || o.Source == p.Pinned())
}

// repeatsAt reports whether o, whose target has resolved to point, has another name for p's point, such as the index
// of its timestamp.
func (o Options) repeatsAt(p Plan, point staging.Point) bool {
	// An index resolves to the newest history that has it, but an operator who names this one has most likely
	// copied it from p.
	_, typed, _ := archive.Split(o.Source) // It has been resolved, so it is valid.
	namesSameIndex := typed.History == "" && strings.HasPrefix(point.Target+":", fmt.Sprintf("index=%d:", p.Point.Index))
	return o.Again != p.ID && (isSame(point, p.Point) || namesSameIndex)
}

// isSame reports whether two points contain the same writes, even if they come from different stores.
func isSame(a, b staging.Point) bool {
	return a.ClusterID == b.ClusterID && a.History == b.History && a.Index == b.Index
}

// isNewer reports whether a contains later writes than b.
func isNewer(a, b staging.Point) bool {
	if a.History == b.History {
		return a.Index > b.Index
	}
	return a.Time.After(b.Time)
}
