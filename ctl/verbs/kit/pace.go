package kit

import "time"

// numbersEvery is how often a line is written in which only the numbers are new.
const numbersEvery = 5 * time.Second

// Pace thins out the lines about work in phases: it lets one pass for each phase, and one every few seconds. The zero Pace is ready.
type Pace struct {
	phase string
	at    time.Time // of the last line
}

// Due reports whether a line about a phase should be written now, and assumes that it then is.
func (p *Pace) Due(now time.Time, phase string) bool {
	if phase == p.phase && now.Sub(p.at) < numbersEvery {
		return false
	}

	p.phase = phase
	p.at = now
	return true
}

// ShowPhase is Show for a state whose numbers change all the time. Without a terminal, its lines follow a Pace.
func (p *Progress) ShowPhase(phase, seen string) {
	if p.io.ErrTTY || p.pace.Due(time.Now(), phase) {
		p.Show(seen)
	}
}
