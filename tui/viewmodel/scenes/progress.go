package scenes

import "github.com/tidaldb/tidal/daemon/api"

// Measure gives each reachable member in s healthy write latencies.
func Measure(s *api.Status) {
	for i := range s.Regions {
		r := &s.Regions[i]
		if !r.HasPosition() {
			continue
		}

		r.Progress = &api.MemberProgress{
			Condition: api.ConditionWell, InTime: true, Serves: true,
			Sync: api.Timing{UsualMS: 3}, Replicate: api.Timing{UsualMS: 27}, Apply: api.Timing{UsualMS: 1},
		}
		if !r.IsLeader {
			r.Progress.Forward.UsualMS = 24
		}
	}
}

// Impede makes the named member slow or stuck at stage, with a latency of ms. Call Measure on s first.
func Impede(s *api.Status, name, condition, stage string, ms float64) {
	r := Row(s, name)
	p := r.Progress
	p.Condition = condition
	p.Stage = stage
	p.InTime = false
	s.Quorum.Spare = max(0, s.Quorum.Spare-1)

	timing := map[string]*api.Timing{
		api.StageForward: &p.Forward, api.StageSync: &p.Sync, api.StageReplicate: &p.Replicate, api.StageApply: &p.Apply,
	}[stage]
	if condition == api.ConditionSlow {
		timing.UsualMS = ms
		Because(s, api.HealthDegraded, api.ReasonSlow, name, stage)
		return
	}

	timing.WaitingMS = ms
	p.Serves = false
	Because(s, api.HealthDegraded, api.ReasonStuck, name, stage)
}

// slowDisk is a cluster of three whose leader has had a slow disk for some seconds.
func slowDisk(look int, s *api.Status) {
	Measure(s)
	if look >= looks-2 {
		Impede(s, "us-east", api.ConditionSlow, api.StageSync, 702)
	}
}
