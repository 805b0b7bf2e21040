package viewmodel

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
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

// faults returns the faults that members keep up for drills.
func (b *builder) faults() []api.Fault {
	var all []api.Fault
	for i := range b.good.Status.Regions {
		all = append(all, b.good.Status.Regions[i].Faults...)
	}
	return all
}
