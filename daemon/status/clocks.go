package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/member"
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

// clockOff says how wrong the clock of a row is; found is false where it is not, give or take what the
// measurement may be wrong by.
func clockOff(r *api.Region, leader *api.LocalStatus) (detail string, found bool) {
	if r.ClockSkewMS == nil || leader == nil {
		return "", false
	}
	var unsure int64 // the leader's own clock is compared with the middle one: as unsure as the worst
	for _, c := range leader.Clocks {
		if c.ID == r.ID || r.ID == leader.ID {
			unsure = max(unsure, c.ErrorMS)
		}
	}
	off, limit := max(*r.ClockSkewMS, -*r.ClockSkewMS), leader.ClockLimitMS
	if off-unsure <= limit {
		return "", false
	}
	way := "ahead of"
	if *r.ClockSkewMS < 0 {
		way = "behind"
	}
	ms := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	return fmt.Sprintf("its clock is %s %s most clocks; the limit is %s", ms(off), way, ms(limit)), true
}
