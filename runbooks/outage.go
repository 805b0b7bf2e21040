package runbooks

import (
	"slices"
	"time"
)

// ProbeSeries is the result of a probe over time. The probe passed from From to To, except during its outages.
type ProbeSeries struct {
	Name    string    `json:"name"` // matches the probe's Criterion
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Outages []Outage  `json:"outages,omitempty"` // at most MaxIntervals; beyond that, the closest ones are merged
}

// Outage is a period in which a probe failed.
type Outage struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	Why  string    `json:"why"` // why the outage's last attempt failed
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

// recordWaitLocked records an attempt that has just passed if it took much longer than usual, because it may
// have blocked until a fault ended.
func (p *probing) recordWaitLocked(began time.Time) {
	took := time.Since(began)
	if p.passed.IsZero() || took < p.quickest {
		p.quickest = took
	}

	if took > 2*p.quickest+leastStall {
		recent := p.waits[max(0, len(p.waits)+1-MaxIntervals):]
		p.waits = append(recent, Outage{From: began, To: time.Now()})
	}
}

// downDuring reports whether the application appears to have been down between from and to. That is the case
// if the probe was still failing at the end, or if a single outage or slow attempt covered most of the
// period.
func (p *probing) downDuring(from, to time.Time) bool {
	outages := p.series().Outages
	atTheEnd := func(o Outage) bool { return o.From.Before(to) && !o.To.Before(to) }
	mostly := func(o Outage) bool {
		before := max(0, o.From.Sub(from))
		after := max(0, to.Sub(o.To))
		return before+after < to.Sub(from)/2
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(outages, atTheEnd) || slices.ContainsFunc(outages, mostly) || slices.ContainsFunc(p.waits, mostly)
}
