package kit

import (
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// Judgement is the verdict and the advice, as programs get them.
type Judgement struct {
	Verdict verdict.Verdict `json:"verdict"`
	Next    *verdict.Advice `json:"next"` // null: there is nothing to do
}

// Judged is what status and top --once print.
type Judged struct {
	api.Status
	Judgement
}

// Judge returns a status with its verdict. The commands in it reach the cluster of this command line.
func (f *Factory) Judge(s api.Status, backups doctor.Backups) Judged {
	return f.JudgeInput(doctor.Input{Status: s, Backups: backups})
}

// JudgeInput is Judge for a caller that knows more than the status and the backups.
func (f *Factory) JudgeInput(in doctor.Input) Judged {
	v := verdict.Of(in)
	for i := range v.Failed {
		v.Failed[i].Command = f.Commands(v.Failed[i].Command)
	}
	j := Judged{in.Status, Judgement{Verdict: v}}
	if next := v.Next; next.Kind != "" {
		next.Command, next.IfGone = f.Commands(next.Command), f.Commands(next.IfGone)
		j.Next = &next
	}
	return j
}
