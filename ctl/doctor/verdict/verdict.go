// Package verdict judges a cluster, and says what to do next. Every command and screen that shows the health of a cluster,
// or acts on it, calls Of.
//
// A verdict is a prediction, and its advice is meant to cure: testenv/operator checks both on drawn incidents. The advice comes
// from the causes of incidents that this package tells apart, and then from the symptoms of package doctor. The package is pure.
package verdict

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// Attention is the level between api.HealthOK and api.HealthDegraded: all members work, and a check of doctor fails.
const Attention = "attention"

// Joining is the Word for a cluster that waits for nothing but its new members.
const Joining = "joining"

// Verdict is the state of a cluster.
type Verdict struct {
	// Level is the worst of all findings: Attention, or a level of api.Health.
	Level string `json:"level"`
	// Healthy is set if the cluster has all the redundancy that it is configured for.
	Healthy bool `json:"healthy"`
	// AcceptsWrites is set if a write succeeds now. It still does after any CanLose more members have stopped.
	AcceptsWrites bool `json:"accepts_writes"`
	CanLose       int  `json:"can_lose"`
	// MinorityView is set if the voters that do not respond are a majority, so that they may be working.
	MinorityView bool `json:"minority_view"`
	// Joining are the new members whose catching up is all that keeps the cluster from being healthy.
	Joining []string `json:"joining,omitempty"`
	// Failed are the checks of doctor that fail, the most urgent first.
	Failed []doctor.Finding `json:"failed_checks"`
	// Next is the zero Advice if there is nothing to do. In JSON, it stands beside the verdict.
	Next Advice `json:"-"`
}

// Of judges a status, and the backups as far as they are known.
func Of(in doctor.Input) Verdict {
	in.Health.Level = in.Level()
	s := newSituation(in)
	v := Verdict{
		Level:         in.Health.Level,
		Healthy:       in.Health.Level == api.HealthOK,
		AcceptsWrites: s.acceptsWrites(),
		MinorityView:  in.Quorum.Up < in.Quorum.Needed && len(s.voters(silent)) >= in.Quorum.Needed,
		Failed:        s.failed,
		Next:          s.advice(),
	}
	if v.AcceptsWrites {
		v.CanLose = in.Quorum.Spare
	}
	if v.Healthy && len(v.Failed) > 0 {
		v.Level = Attention
	}
	if v.Level == api.HealthDegraded && v.Next.Code != overdue.Code {
		v.Joining = doctor.Joiners(&in.Status)
	}
	return v
}

// Word returns the level as people read it. A join takes nothing from the cluster, so it does not read as degraded.
func (v Verdict) Word() string {
	if len(v.Joining) > 0 {
		return Joining
	}
	return v.Level
}

// OfStatus is Of for a caller that has not read the backups.
func OfStatus(s api.Status) Verdict { return Of(doctor.Input{Status: s}) }

// Pages reports whether a check fails that must not wait until the morning.
func (v Verdict) Pages() bool {
	return slices.ContainsFunc(v.Failed, func(f doctor.Finding) bool { return f.Severity == doctor.Page })
}
