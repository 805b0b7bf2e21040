package status

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/member/outage"
)

// outage returns the ongoing outage, or nil. While there is a leader, only its own mark counts, because the
// others' may merely be delayed.
func (v *view) outage() *api.Outage {
	var marks []api.CommitMark
	for i := range v.rows {
		r := &v.rows[i]
		isWitness := v.leader == "" || r == v.leading()
		if !isWitness || r.Local == nil || r.Local.Measurements == nil {
			continue
		}

		if a := r.Local.Measurements.Availability; a != nil && a.Mark != nil {
			marks = append(marks, *a.Mark)
		}
	}
	if stopped := outage.Ongoing(marks, v.now); stopped != nil {
		return stopped
	}

	// A leader that commits too late for its clients is no better than one that does not commit.
	if leader := v.leading(); leader != nil && leader.Local != nil {
		return leader.Local.Timeouts
	}
	return nil
}

// outageDuration returns how long the ongoing outage has lasted according to this member alone, or 0 if there is none.
func (s *Self) outageDuration() (lasted time.Duration) {
	if timeouts := s.failures.Ongoing(); timeouts != nil {
		lasted = timeouts.Duration()
	}
	if s.opts.Progress == nil {
		return lasted
	}

	if a := s.opts.Progress.Measure().Availability; a != nil && a.Mark != nil {
		if stopped := outage.Ongoing([]api.CommitMark{*a.Mark}, s.opts.Now()); stopped != nil {
			lasted = max(lasted, stopped.Duration())
		}
	}
	return lasted
}
