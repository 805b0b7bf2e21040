package kit

import "time"

// numbersEvery is the minimum interval between progress lines within one phase.
const numbersEvery = 5 * time.Second

// Pace rate-limits progress lines. It allows one whenever the phase changes, and otherwise one every few
// seconds. The zero value is ready to use.
type Pace struct {
	phase string
	at    time.Time // when the last line was written
}

// Due reports whether a line for phase should be written now. If so, it assumes that the caller writes it.
func (p *Pace) Due(now time.Time, phase string) bool {
	if phase == p.phase && now.Sub(p.at) < numbersEvery {
		return false
	}

	p.phase = phase
	p.at = now
	return true
}

// ShowPhase is like Show for progress whose numbers change constantly. When stderr is not a terminal, a Pace
// limits the output.
func (p *Progress) ShowPhase(phase, seen string) {
	if p.io.ErrTTY || p.pace.Due(time.Now(), phase) {
		p.Show(seen)
	}
}
