package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// notableLag is the number of entries from which the worst lag names its member. Below it, the name would change in every frame.
const notableLag = 100

// worstLag is the lag of the member that is furthest behind, as the rows show it.
type worstLag struct {
	entries float64 // unknown: no row has a lag
	row     int     // of that member
	// unknown counts the members whose rows have none.
	unknown int
}

// entriesBehind returns how many entries a member lacks. If it does not report that, the number comes from its last report, or from
// what the leader knows about its log, and is not exact.
func entriesBehind(st *api.Status, r *api.Region, t *track) (entries uint64, exact, known bool) {
	switch {
	case r.Role == api.RoleRemoved, r.ReseedRequired && r.Install != nil:
		return 0, false, false
	case r.IsLeader && r.Reachable:
		return 0, true, true
	case r.Reachable && r.AppliedIndex != nil && r.LagEvents != nil:
		return *r.LagEvents, true, true
	case t.applied != nil && st.RelayLogLen != nil:
		last := *st.RelayLogLen
		return last - min(last, *t.applied), false, true
	}
	return 0, false, false
}

func worstLagOf(st *api.Status, tracks []track) worstLag {
	worst := worstLag{entries: unknown}
	for i := range st.Regions {
		r := &st.Regions[i]
		entries, _, known := entriesBehind(st, r, &tracks[i])
		switch {
		case !known && r.Role != api.RoleRemoved:
			worst.unknown++
		case known && float64(entries) > worst.entries:
			worst.entries, worst.row = float64(entries), i
		}
	}
	return worst
}

// worstLag makes the chart of the worst lag. The vitals lack the members that are cut off, so they only serve for the time before the
// first look.
func (b *builder) worstLag() {
	earlier := b.vitals.readings("", lagOf)
	earlier = slices.DeleteFunc(earlier, func(r reading) bool { return len(b.worst) > 0 && !r.at.Before(b.worst[0].at) })
	b.out.Lag = WorstLag{Chart: Chart{Now: words.Unknown, readings: append(earlier, b.worst...), sum: highest}}
	if !b.Known() || b.out.Old {
		return
	}

	worst := worstLagOf(b.good.Status, b.tracks)
	if worst.entries == unknown {
		return
	}

	b.out.Lag.Now, b.out.Lag.Without = words.Count(uint64(worst.entries)), worst.unknown
	r, c := &b.good.Status.Regions[worst.row], b.tracks[worst.row].now
	if worst.entries >= notableLag {
		b.out.Lag.Member, b.out.Lag.Severity = r.Name, min(severityOf(r, c), Warn)
	}
}

// lag is how far a member is behind the leader, in entries and in time. A number that is not exact is marked as old.
func (b *builder) lag(r *api.Region, t *track) (behind, delay string) {
	entries, exact, known := entriesBehind(b.good.Status, r, t)
	switch {
	case r.Role == api.RoleRemoved, r.ReseedRequired && r.Install != nil:
		return "-", "-"
	case r.IsLeader && r.Reachable:
		return "0", "0ms"
	case exact:
		return shortCount(entries), b.delay(*r.AppliedIndex)
	}

	behind, delay = words.Unknown, words.Unknown
	if known {
		behind = "~" + shortCount(entries)
	}
	if !t.seen.IsZero() {
		delay = words.Age(max(0, b.Now.Sub(t.seen)))
	}
	return behind, delay
}

// shortCount prints a number so that it fits into the column of a row.
func shortCount(n uint64) string {
	if n >= 1_000_000 {
		return words.Compact(n)
	}
	return words.Count(n)
}

// delay says for how long the leader has had an entry that a member lacks which has applied an index.
func (b *builder) delay(applied uint64) string {
	d, exact := b.ends.delay(applied)
	switch {
	case d == 0 && exact:
		return "0ms"
	case d == 0:
		return words.Unknown
	case !exact:
		return ">" + words.Age(d)
	}
	return words.Age(d)
}
