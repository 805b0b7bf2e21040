package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// stages builds the write latency breakdown and marks the bottleneck stage.
func (b *builder) stages() {
	st := b.good.Status
	if !slices.ContainsFunc(st.Regions, func(r api.Region) bool { return r.Progress != nil }) {
		return
	}

	path := doctor.WritePathOf(st)
	if path == nil || b.out.Old { // The line keeps its place during an election.
		for _, name := range api.Stages() {
			b.out.Stages = append(b.out.Stages, Stage{Name: name, Time: words.Unknown})
		}
		return
	}

	marked := lateStage(st, path)
	for _, t := range path {
		stage := Stage{Name: t.Stage, Time: t.Time()}
		if t.Stage == marked {
			stage.Severity = Warn
		}
		b.out.Stages = append(b.out.Stages, stage)
	}
}

// lateStage returns the stage at which the leader is slow or stuck, or else the longest one if writes are slow. It is empty
// if nothing holds writes up.
func lateStage(st *api.Status, path doctor.WritePath) string {
	for _, r := range st.Regions {
		if r.IsLeader && doctor.Impeded(st, r) {
			return r.Progress.Stage
		}
	}
	if path.Slow() {
		return path.Longest().Stage
	}
	return ""
}

// atStage describes the stage at which r is slow or stuck. Without a progress report, the only known cause is a
// hanging disk.
func atStage(r *api.Region) string {
	if r.Progress == nil {
		return "stuck at " + api.StageSync
	}
	return doctor.Hindrance(*r.Progress)
}

// impediment is like atStage, but includes the stage's latency.
func impediment(r *api.Region) string {
	if r.Progress == nil {
		return atStage(r)
	}
	return doctor.Impediment(*r.Progress)
}

// late reports whether writes would be delayed if they had to wait for r.
func late(r *api.Region) bool { return r.IsLate() }

// stagesText lists a member's typical latency for each stage.
func stagesText(p *api.MemberProgress) string {
	var path doctor.WritePath
	for _, stage := range api.Stages() {
		path = append(path, doctor.StageTime{Stage: stage, MS: p.Of(stage).UsualMS})
	}
	return path.String()
}
