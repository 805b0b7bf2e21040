package forecast

import "slices"

// FitLeaders returns the voters that advice may name for a transfer of the leadership, the best first. They would lead well, and the
// links permit the transfer.
func (p Picture) FitLeaders() []string {
	return slices.DeleteFunc(p.Successors(), func(name string) bool {
		m, r := p.member(name), Of(p, Change{Leader: name})
		leadsWell := m.Runs && !m.Doubtful && len(r.After.Writers) > 0
		return !leadsWell || !r.LinksCheck().OK
	})
}
