package verdict

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// drainedRemedy is the advice for a member that was stopped on purpose. It does not apply once writes or reads depend on
// that member, because the remedies for an outage come first.
func drainedRemedy() Remedy {
	return Remedy{
		Code: "maintenance", Kind: Wait, Symptom: "A member is down while it is drained, so it was probably stopped on purpose.",
		Action: "{member} is down and drained by {value}", Example: "OPERATOR", Lead: "Leave it to them. To wait for it:", Command: waitForHealth,
		Within: api.DefaultDrainMS * time.Millisecond, find: inMaintenance, timed: true,
	}
}

// drained is the property of members that someone has announced to stop.
func drained(s *situation, r api.Region) bool {
	return slices.ContainsFunc(s.Drains, func(d api.Drain) bool { return d.Member == r.Name })
}

// inMaintenance finds the members that are down and drained. The wait ends with the first one's longest drain.
func inMaintenance(s *situation) *found {
	away := s.members(silent, drained)
	if len(away) == 0 {
		return nil
	}

	own := slices.DeleteFunc(slices.Clone(s.Drains), func(d api.Drain) bool { return d.Member != away[0] })
	d := slices.MaxFunc(own, func(a, b api.Drain) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	f := &found{members: away, value: d.Who(), within: d.ExpiresAt.Sub(s.At)}
	if d.Reason != "" {
		f.value += " (" + d.Reason + ")"
	}
	return f
}
