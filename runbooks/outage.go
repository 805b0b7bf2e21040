package runbooks

import (
	"slices"
	"time"
)

// ProbeSeries is the result of a probe over time. The probe passed from From to To, except during its outages.
type ProbeSeries struct {
	Name    string    `json:"name"` // that of its Criterion
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Outages []Outage  `json:"outages,omitempty"` // at most MaxIntervals; beyond that, the closest ones are merged
}

// Outage is a period in which a probe failed.
type Outage struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	Why  string    `json:"why"` // its last attempt failed
}

// withOutage appends an outage, and merges the two closest ones if there are too many.
func withOutage(all []Outage, next Outage) []Outage {
	all = append(all, next)
	if len(all) <= MaxIntervals {
		return all
	}

	gapAfter := func(i int) time.Duration { return all[i+1].From.Sub(all[i].To) }
	closest := 0
	for i := range len(all) - 1 {
		if gapAfter(i) < gapAfter(closest) {
			closest = i
		}
	}
	all[closest+1].From = all[closest].From
	return slices.Delete(all, closest, closest+1)
}

// series returns the results of the probe until now.
func (p *probing) series() ProbeSeries {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := ProbeSeries{Name: p.name, From: p.first.UTC(), To: time.Now().UTC(), Outages: slices.Clone(p.outages)}
	switch {
	case p.first.IsZero():
		s.From = s.To
	case p.passed.IsZero():
		s.Outages = []Outage{{From: s.From, To: s.To, Why: p.why}}
	case !p.failing.IsZero():
		s.Outages = withOutage(s.Outages, Outage{From: p.failing.UTC(), To: s.To, Why: p.why})
	}
	return s
}
