package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/member"
)

// clocks returns the clocks of other members as clients see them.
func clocks(all []member.ClockStatus) []api.Clock {
	out := make([]api.Clock, 0, len(all))
	for _, c := range all {
		out = append(out, api.Clock{ID: c.ID.String(), Member: c.Name, SkewMS: c.Skew.Milliseconds(), ErrorMS: c.Error.Milliseconds()})
	}
	return out
}

// skews returns how far the clock of each member, by id, is ahead of most members' clocks, in
// milliseconds: of the middle one. All of them were measured by one member, leader, so every observer
// returns the same. If there are two in the middle, the one closer to the leader's counts. A leader that did not
// answer, or is alone, measures nothing. The clocks of the non-voters in rows are judged, but do not move the middle.
func skews(leader *api.LocalStatus, rows []Report) map[string]int64 {
	if leader == nil || len(leader.Clocks) == 0 {
		return nil
	}
	off := map[string]int64{leader.ID: 0}
	sorted := []int64{0}
	for _, c := range leader.Clocks {
		off[c.ID] = c.SkewMS
		if !slices.ContainsFunc(rows, func(r Report) bool { return r.Member.ID == c.ID && r.Member.Role == api.RoleNonVoter }) {
			sorted = append(sorted, c.SkewMS)
		}
	}
	slices.Sort(sorted)
	n := len(sorted)
	middle := slices.MinFunc(sorted[(n-1)/2:n/2+1], func(a, b int64) int { return cmp.Compare(max(a, -a), max(b, -b)) })
	for id := range off {
		off[id] -= middle
	}
	return off
}

// clockLimit returns the limit by which clocks are judged, in milliseconds: that of the leader, or else that of the first member
// that responds.
func (v *view) clockLimit() int64 {
	if leader := v.leads(); leader != nil {
		return leader.ClockLimitMS
	}
	for _, r := range v.rows {
		if r.Local != nil {
			return r.Local.ClockLimitMS
		}
	}
	return 0
}

// leastSkew returns how far the clock of a member is from the middle clock at least, whatever the errors of the leader's
// measurements are. skewMS is the measured distance.
func leastSkew(id string, skewMS int64, measured []api.Clock) int64 {
	var own api.Clock // The leader's own clock has no skew and no error.
	if i := slices.IndexFunc(measured, func(c api.Clock) bool { return c.ID == id }); i >= 0 {
		own = measured[i]
	}

	// The true middle is later than the measured one only as far as a clock at or before it can be, and vice versa.
	middle := own.SkewMS - skewMS
	earliest, latest := middle, middle
	for _, c := range measured {
		if c.SkewMS <= middle {
			latest = max(latest, c.SkewMS+c.ErrorMS)
		}
		if c.SkewMS >= middle {
			earliest = min(earliest, c.SkewMS-c.ErrorMS)
		}
	}

	ahead := own.SkewMS - own.ErrorMS - latest
	behind := earliest - own.SkewMS - own.ErrorMS
	return max(ahead, behind, 0)
}

// clockOff says how wrong the clock of a row is; found is false where it is not, give or take what the
// measurement may be wrong by.
func clockOff(r *api.Region, leader *api.LocalStatus) (detail string, found bool) {
	if r.ClockSkewMS == nil || leader == nil {
		return "", false
	}
	off, limit := max(*r.ClockSkewMS, -*r.ClockSkewMS), leader.ClockLimitMS
	if leastSkew(r.ID, *r.ClockSkewMS, leader.Clocks) <= limit {
		return "", false
	}
	way := "ahead of"
	if *r.ClockSkewMS < 0 {
		way = "behind"
	}
	ms := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	return fmt.Sprintf("its clock is %s %s most clocks; the limit is %s", ms(off), way, ms(limit)), true
}
