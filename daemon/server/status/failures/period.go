package failures

import (
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const (
	// A period ends after shortCalm without a failure if a write has succeeded since, and otherwise after idleCalm.
	shortCalm = 5 * time.Second
	idleCalm  = time.Minute

	// After mostPeriods within an hour, a period only ends after dampedCalm, so that sporadic failures cannot displace
	// the rest of the history.
	mostPeriods = 20
	dampedCalm  = 15 * time.Minute

	// An ongoing period is recorded after firstInterim, and again each time that its age doubles or longestInterim has
	// passed. That shows its counts during the incident, and keeps most of them if the member crashes.
	firstInterim   = 10 * time.Second
	longestInterim = 15 * time.Minute
)

// period tracks a run of failures among the writes that clients send to this member.
//
// Its methods take the total number of writes that have not failed since the member started, as succeeded.
type period struct {
	startedAt time.Time // when the first failed write arrived; zero if there is no period
	lastAt    time.Time // when the last one failed
	failed    map[api.Code]uint64

	// These are the values of succeeded at the first and the last failure.
	succeededBefore, succeededUntil uint64

	interimAt time.Time   // when the next interim event is due
	ended     []time.Time // the ends of recent periods
}

func (p *period) fail(now time.Time, w Write, succeeded uint64) {
	if p.startedAt.IsZero() {
		p.startedAt = now.Add(-w.Took)
		p.failed = map[api.Code]uint64{}
		p.succeededBefore = succeeded
		p.interimAt = now.Add(firstInterim)
		if p.isDamped(now) {
			p.interimAt = now.Add(longestInterim)
		}
	}

	p.lastAt = now
	p.failed[w.Code]++
	p.succeededUntil = succeeded
}

// tick returns the event that is due, or nil.
func (p *period) tick(now time.Time, succeeded uint64) journal.Fact {
	if p.startedAt.IsZero() {
		return nil
	}

	calm := idleCalm
	switch {
	case p.isDamped(now):
		calm = dampedCalm
	case succeeded > p.succeededUntil:
		calm = shortCalm
	}
	if now.Sub(p.lastAt) >= calm {
		return p.end(now)
	}

	if now.Before(p.interimAt) {
		return nil
	}
	p.interimAt = now.Add(min(now.Sub(p.startedAt), longestInterim))

	interim := p.counts()
	interim.Ongoing = true
	return interim
}

func (p *period) isDamped(now time.Time) bool {
	p.ended = slices.DeleteFunc(p.ended, func(at time.Time) bool { return now.Sub(at) > time.Hour })
	return len(p.ended) >= mostPeriods
}

// end closes the period and returns its event, or nil if there is none.
func (p *period) end(now time.Time) journal.Fact {
	if p.startedAt.IsZero() {
		return nil
	}

	final := p.counts()
	*p = period{ended: append(p.ended, now)}
	return final
}

func (p *period) counts() journal.WritesFailed {
	f := journal.WritesFailed{
		StartedAt:  p.startedAt.UTC().Truncate(time.Millisecond),
		DurationMS: max(0, p.lastAt.Sub(p.startedAt).Milliseconds()),
	}

	var most uint64
	for _, code := range slices.Sorted(maps.Keys(p.failed)) {
		f.Failed += p.failed[code]
		if p.failed[code] > most {
			f.Code = code
			most = p.failed[code]
		}
	}

	f.Writes = f.Failed + p.succeededUntil - p.succeededBefore
	return f
}
