package progress

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// A catch-up has stalled once it has made no progress for patientSteps times its longest recent step.
	// That timeout is clamped between leastPatience and mostPatience.
	patientSteps  = 3
	leastPatience = 10 * time.Second
	mostPatience  = 5 * time.Minute

	// batchBytes is the size of a full append message. Nothing else arrives from the leader while one is in
	// transit.
	batchBytes = 1 << 20

	// firstBatches is the timeout for the first step of the log phase, in batch transfer times. The leader
	// may send several batches before it finds the matching index.
	firstBatches = 8

	// An install reports little progress, so it is allowed installTime plus the time needed to read the
	// snapshot at installRate.
	installTime = time.Minute
	installRate = 8 << 20

	// A rate is only reported once the samples span this long. The log rate determines the condition, so it
	// needs more samples.
	snapshotRateAfter = 2 * time.Second
	logRateAfter      = 10 * time.Second

	// leastLead is how many times faster than the leader a member must apply entries to count as gaining.
	leastLead = 1.05

	// outrunFactor is how many times faster than a snapshot the writes must arrive for its download to count as falling
	// behind. The margin allows for a download that is throttled, or shares the leader's link.
	outrunFactor = 2

	// After mostSetbacks setbacks, such as a restarted snapshot, only getting further than all earlier
	// attempts counts as progress.
	mostSetbacks = 3

	// inStepFor is how long a member must stay caught up before its catch-up ends. It is long enough that a
	// single batch from the leader does not suffice.
	inStepFor = 3 * time.Second
)

// Position describes how far a member has got in catching up with the leader.
type Position struct {
	// Phase is one of the api.CatchUp phases, or empty if the member has no data and is not fetching any.
	Phase string
	// At depends on the phase: it is the snapshot bytes received, the entries fetched for the install, or the
	// applied index. Goal is the snapshot's size or, in the log phase, the leader's last index.
	At, Goal uint64
	// Opens is set at the end of the install phase, when the snapshot is in place. At and Goal are unknown at
	// that point.
	Opens bool
	// Joins is set while the member has no data yet, or is a learner.
	Joins bool
	// Returns is set after a restart, until the member has applied the entries that it missed.
	Returns bool
	// Reconnects is set if the member has regained contact with a leader, and has yet to receive what it missed.
	Reconnects bool
	// InContact is set if a message from the leader arrived recently.
	InContact bool
	// InStep is set if the member is ready, has its final role, and is not late.
	InStep bool
}

// compare orders positions by how far a catch-up has come.
func (p Position) compare(other Position) int {
	phases := []string{api.CatchUpRequest, api.CatchUpSnapshot, api.CatchUpInstall, api.CatchUpLog}
	return cmp.Or(cmp.Compare(slices.Index(phases, p.Phase), slices.Index(phases, other.Phase)), cmp.Compare(p.At, other.At))
}

// CatchUp tracks the progress of a join, a reseed or a return after an absence. The zero value is ready to
// use. It is not safe for concurrent use.
type CatchUp struct {
	cause      string // empty if no catch-up is in progress
	last, best Position
	setbacks   int

	// reconnected is set once the member has returned from an absence during this catch-up.
	reconnected bool

	began   uint64 // the first position of the phase
	steps   trail  // progress within the current phase
	movedAt time.Time
	// batchTime is the transfer time for a full batch of entries, estimated from the snapshot's transfer
	// rate.
	batchTime time.Duration

	// backlogEnd is the leader's last index when the member began to work through its current backlog.
	backlogEnd uint64

	inStepSince time.Time // zero unless the member is caught up
	inStepGoal  uint64    // the leader's last index at inStepSince
}

// Phase returns the phase of the last observation; empty if no catch-up is under way.
func (c *CatchUp) Phase() string { return c.last.Phase }

// Observe records the member's position p and returns a progress report, or nil if the member is not catching
// up. Call it at least once a second. growth is the growth rate of the leader's log, in entries per second.
func (c *CatchUp) Observe(now time.Time, p Position, growth float64) *api.CatchUp {
	missedEntries := (p.Returns || p.Reconnects) && p.At < p.Goal
	usualWork := c.cause == "" && p.Phase == api.CatchUpLog && !p.Joins && !missedEntries
	if p.Phase == "" || usualWork || c.arrives(now, p) {
		*c = CatchUp{}
		return nil
	}

	switch {
	case p.Joins || c.cause == api.CatchUpJoin:
		c.cause = api.CatchUpJoin
	case p.Phase != api.CatchUpLog:
		c.cause = api.CatchUpReseed
	case c.cause == "" && p.Returns:
		c.cause = api.CatchUpRestart
	case c.cause == "":
		c.cause = api.CatchUpReconnect
	}

	c.move(now, p)
	return new(c.report(now, growth))
}

// arrives records whether the member is caught up at p, and reports whether it has been for inStepFor.
func (c *CatchUp) arrives(now time.Time, p Position) bool {
	if !p.InStep {
		c.inStepSince = time.Time{}
		return false
	}

	// A few large entries can take minutes, so a small lag is not enough. The member must also have applied
	// everything that the leader had at the start of the period.
	if !c.inStepSince.IsZero() {
		if now.Sub(c.inStepSince) < inStepFor {
			return false
		}
		if p.At >= c.inStepGoal {
			return true
		}
	}

	c.inStepSince = now
	c.inStepGoal = p.Goal
	return false
}

// move records position p, and updates movedAt if it counts as progress.
func (c *CatchUp) move(now time.Time, p Position) {
	if p.Opens {
		p.Goal = c.last.Goal
		p.At = c.last.At
	}

	direction := p.compare(c.last)
	if direction < 0 {
		c.setbacks++
	}

	// The time without contact says nothing about the member's rate. The first absence always counts, because a
	// heartbeat or an entry may have reset the idle time just before. Later ones count only if they are long, because
	// on a slow link contact also lapses during each batch.
	reconnects := p.Reconnects && !c.last.Reconnects
	if reconnects && (!c.reconnected || now.Sub(c.movedAt) > c.patience()) {
		c.steps = nil
		c.movedAt = now
		c.reconnected = true
	}

	if p.Phase != c.last.Phase || direction < 0 {
		c.began = p.At
		c.steps = nil
	} else if direction > 0 {
		c.steps.add(now, p.At)
	}

	if p.Phase == api.CatchUpLog && p.At >= c.backlogEnd {
		c.backlogEnd = p.Goal
	}

	// A small snapshot's rate reflects startup delays rather than the link's bandwidth.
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

// patience returns how long the member may go without progress before it counts as stalled.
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
		out.Backlog = c.backlogEnd - min(p.At, c.backlogEnd)
		if c.steps.span() >= logRateAfter {
			out.Rate = c.steps.rate()
		}
		return Against(out, p.Goal-min(p.At, p.Goal), growth)
	}
	return out
}

// Against evaluates c, which is in the log phase, against a leader that is lag entries ahead and whose log
// grows by growth entries per second. On a low-bandwidth link the member receives these numbers late, so an
// observer with fresh numbers from the leader re-evaluates the report.
//
// It compares rates rather than lags, because entries arrive in batches and the lag always grows between
// batches.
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

// ByVolume corrects c with the bytes that the leader writes. own and leader are the two members' measurements.
//
// If the backlog's entries are much larger than the new ones, as after an import, the member gains on the leader even if it
// applies fewer entries than are written. If its snapshot arrives much more slowly than new writes, it falls behind although
// the download will end.
func ByVolume(c api.CatchUp, own, leader api.Measurements) api.CatchUp {
	isDownloading := c.Phase == api.CatchUpSnapshot && c.Advances() && c.Rate > 0
	if isDownloading && leader.MedianBytesPerSecond > outrunFactor*c.Rate {
		c.Condition = api.CatchUpFallingBehind
		c.ETAMS = nil
		return c
	}

	// BytesPerSecond is the peak of this many seconds, which gives a lower bound for the average.
	const peakWindow = 12
	leastAverage := own.BytesPerSecond / peakWindow

	hasBacklog := c.Phase == api.CatchUpLog && c.Backlog > 0 && c.Left() > 0
	if hasBacklog && c.Condition != api.CatchUpStalled && leastAverage > leader.BytesPerSecond {
		c.Condition = api.CatchUpAdvancing
		c.ETAMS = etaMS(c.Backlog, c.Rate)
	}
	return c
}

// etaMS returns the milliseconds needed to process amount at rate per second, or nil if rate is not positive.
func etaMS(amount uint64, rate float64) *int64 {
	if rate <= 0 {
		return nil
	}
	return new(int64(float64(amount) / rate * 1000))
}
