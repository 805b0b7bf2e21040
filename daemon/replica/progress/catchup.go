package progress

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// A catch-up has stalled once it has made no step for patientSteps times as long as its steps take, within these bounds.
	patientSteps  = 3
	leastPatience = 10 * time.Second
	mostPatience  = 5 * time.Minute

	// batchBytes is the size of a full message with entries. Nothing else arrives from the leader while one is on its way.
	batchBytes = 1 << 20

	// firstBatches is the time for the first step in the log, in batches. The leader may send several before it finds the right index.
	firstBatches = 8

	// An install has few steps that can be counted. It may take installTime, and the time to read the snapshot at installRate.
	installTime = time.Minute
	installRate = 8 << 20

	// A rate counts once the steps cover this time. That of the log decides a condition, so it has to be more certain.
	snapshotRateAfter = 2 * time.Second
	logRateAfter      = 10 * time.Second

	// leastLead is how many times faster than the leader a member must apply entries to count as gaining.
	leastLead = 1.05

	// After mostSetbacks, such as a snapshot that begins again, only what goes further than all earlier attempts is a step.
	mostSetbacks = 3

	// inStepFor is how long a member must be in step for its catch-up to end. It is longer than the contact after a single batch.
	inStepFor = 3 * time.Second
)

// Position is where a member is on its way to the state of the leader.
type Position struct {
	// Phase is that of api.CatchUp; empty if the member neither has data nor fetches any.
	Phase string
	// At is the received bytes of the snapshot, the entries that were fetched for its install, or the applied index. Goal is the size
	// of the snapshot or, in the phase log, the last index of the leader.
	At, Goal uint64
	// Opens is set at the end of the phase install, when the snapshot is in place. At and Goal are no longer known then.
	Opens bool
	// Joins is set while the member has no data yet, or is a learner.
	Joins bool
	// InContact is set if a message of the leader has just arrived.
	InContact bool
	// InStep is set if the member is ready, has its final role, and is not late.
	InStep bool
}

// compare orders positions by how far a catch-up has come.
func (p Position) compare(other Position) int {
	phases := []string{api.CatchUpRequest, api.CatchUpSnapshot, api.CatchUpInstall, api.CatchUpLog}
	return cmp.Or(cmp.Compare(slices.Index(phases, p.Phase), slices.Index(phases, other.Phase)), cmp.Compare(p.At, other.At))
}

// CatchUp follows a join or a reseed by the steps that the member makes. The zero CatchUp is ready. It is not safe for concurrent use.
type CatchUp struct {
	cause      string // empty: none is under way
	last, best Position
	setbacks   int

	began   uint64 // the first position of the phase
	steps   trail  // of the phase
	movedAt time.Time
	// batchTime is how long a full batch of entries takes at the rate of the snapshot.
	batchTime time.Duration

	inStepSince time.Time // zero: the member is not in step
}

// Phase returns the phase of the last observation; empty if no catch-up is under way.
func (c *CatchUp) Phase() string { return c.last.Phase }

// Observe takes the position of the member, at least once a second, and returns its report; nil if it is not catching up. growth is
// that of the leader's log, in entries per second.
func (c *CatchUp) Observe(now time.Time, p Position, growth float64) *api.CatchUp {
	if !p.InStep {
		c.inStepSince = time.Time{}
	} else if c.inStepSince.IsZero() {
		c.inStepSince = now
	}

	usualWork := c.cause == "" && p.Phase == api.CatchUpLog && !p.Joins
	arrived := p.InStep && now.Sub(c.inStepSince) >= inStepFor
	if p.Phase == "" || usualWork || arrived {
		*c = CatchUp{}
		return nil
	}

	c.cause = cmp.Or(c.cause, api.CatchUpReseed)
	if p.Joins {
		c.cause = api.CatchUpJoin
	}

	c.move(now, p)
	return new(c.report(now, growth))
}

// move records a position, and whether it is a step.
func (c *CatchUp) move(now time.Time, p Position) {
	if p.Opens {
		p.Goal = c.last.Goal
		p.At = c.last.At
	}

	direction := p.compare(c.last)
	if direction < 0 {
		c.setbacks++
	}

	if p.Phase != c.last.Phase || direction < 0 {
		c.began = p.At
		c.steps = nil
	} else if direction > 0 {
		c.steps.add(now, p.At)
	}

	// A small snapshot shows the delays of its start, and not the width of the link.
	if rate := c.steps.rate(); p.Phase == api.CatchUpSnapshot && p.At >= batchBytes && rate > 0 {
		c.batchTime = time.Duration(batchBytes / rate * float64(time.Second))
	}

	further := p.compare(c.best) > 0
	if further {
		c.best = p
	}

	lacksNothing := p.Phase == api.CatchUpLog && p.InContact && p.At >= p.Goal
	if further || lacksNothing || direction != 0 && c.setbacks < mostSetbacks {
		c.movedAt = now
	}
	c.last = p
}

// patience returns how long the member may make no step.
func (c *CatchUp) patience() time.Duration {
	patience := patientSteps * max(c.steps.longestStep(), c.batchTime)
	if c.last.Phase == api.CatchUpLog && len(c.steps) < 2 {
		patience = firstBatches * c.batchTime
	}

	patience = min(max(patience, leastPatience), mostPatience)
	if c.last.Phase == api.CatchUpInstall {
		return max(patience, installTime+time.Duration(c.last.Goal/installRate)*time.Second)
	}
	return patience
}

func (c *CatchUp) report(now time.Time, growth float64) api.CatchUp {
	p, idle := c.last, now.Sub(c.movedAt)
	out := api.CatchUp{Cause: c.cause, Phase: p.Phase, Condition: api.CatchUpAdvancing, IdleMS: idle.Milliseconds()}
	if idle > c.patience() {
		out.Condition = api.CatchUpStalled
	}

	switch p.Phase {
	case api.CatchUpSnapshot:
		out.Done = p.At
		out.Total = p.Goal
		if c.steps.span() >= snapshotRateAfter && out.Advances() {
			out.Rate = rounded(c.steps.rate())
			out.ETAMS = etaMS(out.Left(), out.Rate)
		}
	case api.CatchUpInstall:
		out.Done = p.Goal
		out.Total = p.Goal
	case api.CatchUpLog:
		out.Done = p.At - c.began
		if c.steps.span() >= logRateAfter {
			out.Rate = c.steps.rate()
		}
		return Against(out, p.Goal-min(p.At, p.Goal), growth)
	}
	return out
}

// Against judges a catch-up in the phase log beside a leader that is lag entries ahead, and whose log grows by growth entries a second.
// On a thin link, a member receives these numbers late, so an observer that has them from the leader judges again.
//
// It compares rates and not lags: entries arrive in batches, and between two batches every lag grows.
func Against(c api.CatchUp, lag uint64, growth float64) api.CatchUp {
	c.Total = c.Done + lag
	c.ETAMS = nil
	gains := c.Rate == 0 || c.Rate > leastLead*growth // Until its rate is known, the member has the benefit of the doubt.

	switch {
	case c.Condition == api.CatchUpStalled:
	case gains && lag > 0:
		c.Condition = api.CatchUpAdvancing
		c.ETAMS = etaMS(lag, c.Rate-growth)
	case lag <= api.BehindEntries:
		c.Condition = api.CatchUpFollowing
	default:
		c.Condition = api.CatchUpFallingBehind
	}
	return c
}

// etaMS returns the time for an amount at a rate per second; nil if it is never done.
func etaMS(amount uint64, rate float64) *int64 {
	if rate <= 0 {
		return nil
	}
	return new(int64(float64(amount) / rate * 1000))
}
