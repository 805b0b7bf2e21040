package kit

import (
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// Judgement is the machine-readable form of the health verdict and the suggested next step.
type Judgement struct {
	Verdict verdict.Verdict `json:"verdict"`
	Next    *verdict.Advice `json:"next"` // null if there is nothing to do
	// Steps lists all current advice, ordered by its effect. Next is the first.
	Steps []verdict.RankedAdvice `json:"steps,omitempty"`
}

// Judged is the output of "status" and "top --once".
type Judged struct {
	api.Status
	Judgement
	// Backups lists the stores that have a policy or a backup follower.
	Backups []doctor.BackupStore `json:"backups,omitempty"`
}

// Judge returns s together with its verdict. Suggested commands are adjusted to target the same cluster as
// the current command line.
func (f *Factory) Judge(s api.Status, backups doctor.Backups) Judged {
	return f.JudgeInput(doctor.Input{Status: s, Backups: backups})
}

// JudgeInput is like Judge, but takes a complete doctor.Input.
func (f *Factory) JudgeInput(in doctor.Input) Judged {
	v := verdict.Of(in)
	for i := range v.Failed {
		v.Failed[i].Command = f.Commands(v.Failed[i].Command)
	}
	j := Judged{Status: in.Status, Judgement: Judgement{Verdict: v}, Backups: doctor.BackupStores(in.Status)}
	for _, step := range v.Steps {
		step.Command = f.Commands(step.Command)
		step.IfGone = f.Commands(step.IfGone)
		j.Steps = append(j.Steps, step)
	}
	if len(j.Steps) > 0 {
		j.Next = &j.Steps[0].Advice
	}
	return j
}
