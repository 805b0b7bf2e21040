package status

import (
	"math"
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

// outageSeconds returns how long the ongoing outage has lasted according to this member alone, or 0 if there is none.
//
// It returns NaN if this member knows of no commit at all, as after the loss of its disk. The alert takes the minimum
// across members, which ignores NaN, whereas 0 would hide the others' values.
func (s *Self) outageSeconds() float64 {
	var availability *api.Availability
	if s.opts.Progress != nil {
		availability = s.opts.Progress.Measure().Availability
	}
	if availability == nil || availability.Mark == nil {
		return math.NaN()
	}

	var lasted time.Duration
	if stopped := outage.Ongoing([]api.CommitMark{*availability.Mark}, s.opts.Now()); stopped != nil {
		lasted = stopped.Duration()
	}
	if timeouts := s.failures.Ongoing(); timeouts != nil {
		lasted = max(lasted, timeouts.Duration())
	}
	return lasted.Seconds()
}
