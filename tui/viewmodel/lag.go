package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// notableLag is the lag, in entries, at which the chart starts naming the worst member. Below it, the name
// would change in every frame.
const notableLag = 100

// worstLag is the lag of the member that is furthest behind, as the rows show it.
type worstLag struct {
	entries float64 // unknown if no member's lag is known
	row     int     // index of the worst member
	// unknown counts the members whose lag is not known.
	unknown int
}

// entriesBehind returns r's replication lag in entries. If r does not report it, the lag is estimated from
// its last report or from the leader's view of its log, and exact is false.
func entriesBehind(st *api.Status, r *api.Region, t *track) (entries uint64, exact, known bool) {
	switch {
	case r.Role == api.RoleRemoved, r.ReseedRequired && r.Install != nil:
		return 0, false, false
	case r.IsLeader && r.Reachable:
		return 0, true, true
	case r.HasPosition() && r.LagEvents != nil:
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

// worstLag builds the worst lag chart. Vitals omit partitioned members, so they are used only for the time
// before the first status sample.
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

// lag formats how far r is behind the leader, in entries and in time. An estimated count is prefixed with
// "~".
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

// delay formats how long the leader has had the first entry after index applied.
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
