package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
)

// judged returns the verdict on the good sample. The faults of drills count down between two samples.
func (b *builder) judged() verdict.Verdict {
	st := *b.good.Status
	st.Regions = slices.Clone(st.Regions)
	for i := range st.Regions {
		r := &st.Regions[i]
		r.Faults = slices.Clone(r.Faults)
		for j := range r.Faults {
			r.Faults[j].LeftMS -= b.age.Milliseconds()
		}
	}
	return verdict.Of(doctor.Input{Status: st, Backups: b.Backups})
}

// advice says what to do next, with a command that can be pasted; it is zero while nothing has to be done.
func (b *builder) advice() Advice {
	if b.failing > 0 && (b.out.Old || !b.Known()) {
		return Advice{"Your network may be the reason. Ask a member that is not in the list:", "tidalctl --endpoint http://HOST:9501 status"}
	}
	if !b.Known() || b.successor() != "" {
		return Advice{}
	}
	return Advice{b.verdict.Next.Text, b.verdict.Next.Command}
}

// admit puts the worst check that fails into a headline that would say that all is well.
func (b *builder) admit() {
	failed := b.verdict.Failed
	if !b.Known() || b.out.Old || len(failed) == 0 {
		return
	}

	worst := Problem{Severity: Warn, Sentence: failed[0].Claim()}
	if i := slices.IndexFunc(failed, func(f doctor.Finding) bool { return doctor.Named(f.Check).Critical }); i >= 0 {
		worst = Problem{Severity: Crit, Sentence: failed[i].Claim()}
	} else if b.verdict.Pages() {
		worst.Severity = Crit
	}
	b.out.Admit([]TabLabel{{Problem: worst}})
	if b.verdict.Healthy {
		b.out.Admitted = worst.Severity
	}
}
