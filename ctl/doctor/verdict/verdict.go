// Package verdict assesses a cluster's health and advises what to do next. Every command and screen that
// shows or acts on cluster health uses Of, so they all agree.
//
// A verdict predicts how the cluster will behave, and following its advice should restore health;
// testenv/operator tests both claims on randomized incidents. Advice comes first from the root causes that
// this package distinguishes, and then from package doctor's symptoms. The package does no I/O.
package verdict

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// Attention is the level between api.HealthOK and api.HealthDegraded: all members are working, but a doctor
// check is failing.
const Attention = "attention"

// Joining is the Word for a cluster that is degraded only because new members are catching up.
const Joining = "joining"

// Verdict is the state of a cluster.
type Verdict struct {
	// Level is the worst of all findings: Attention, or a level of api.Health.
	Level string `json:"level"`
	// Healthy is set if the cluster has all the redundancy that it is configured for.
	Healthy bool `json:"healthy"`
	// AcceptsWrites is set if a write would succeed now. That remains true if any CanLose more members fail.
	AcceptsWrites bool `json:"accepts_writes"`
	CanLose       int  `json:"can_lose"`
	// MinorityView is set if the unreachable voters form a majority, and so may still be working on the other
	// side of a partition.
	MinorityView bool `json:"minority_view"`
	// Joining lists the new members that are catching up, if they are the only reason why the cluster is not
	// healthy.
	Joining []string `json:"joining,omitempty"`
	// Failed lists the failing doctor checks, most urgent first.
	Failed []doctor.Finding `json:"failed_checks"`
	// Next is the zero Advice if there is nothing to do. In JSON output, it is a sibling of the verdict.
	Next Advice `json:"-"`
	// Steps lists all current advice, ordered by its effect. Next is the first. It is a sibling in JSON output too.
	Steps []RankedAdvice `json:"-"`
}

// Of returns the verdict for in's status and any backup information that it contains.
func Of(in doctor.Input) Verdict {
	in.Health.Level = in.Level()
	s := newSituation(in)
	v := Verdict{
		Level:         in.Health.Level,
		Healthy:       in.Health.Level == api.HealthOK,
		AcceptsWrites: s.acceptsWrites(),
		MinorityView:  in.Quorum.Up < in.Quorum.Needed && len(s.voters(silent))+len(s.voters(failsWith(api.RowTooOld))) >= in.Quorum.Needed,
		Failed:        s.failed,
		Steps:         s.steps(),
	}
	if len(v.Steps) > 0 {
		v.Next = v.Steps[0].Advice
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

// Word returns the level to display. A join does not weaken the cluster, so it is not shown as degraded.
func (v Verdict) Word() string {
	if len(v.Joining) > 0 {
		return Joining
	}
	return v.Level
}

// OfStatus returns the verdict for s, without information from the backup store.
func OfStatus(s api.Status) Verdict { return Of(doctor.Input{Status: s}) }

// Pages reports whether any failing check is severe enough to page an operator.
func (v Verdict) Pages() bool {
	return slices.ContainsFunc(v.Failed, func(f doctor.Finding) bool { return f.Severity == doctor.Page })
}
