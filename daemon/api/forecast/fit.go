package forecast

import "slices"

// FitLeaders returns the voters that can be recommended as targets for a leadership transfer, best first.
// They would make good leaders, and the links allow the transfer.
func (p Picture) FitLeaders() []string {
	return slices.DeleteFunc(p.Successors(), func(name string) bool {
		m, r := p.member(name), Of(p, Change{Leader: name})
		leadsWell := m.Runs && !m.Doubtful && len(r.After.Writers) > 0
		return !leadsWell || !r.LinksCheck().OK
	})
}
