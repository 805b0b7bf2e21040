package snapshot

import (
	"context"
	"math"
	"sync"
	"time"
)

const (
	// paceEvery is how often the source adjusts the rate of transfers to the latency of client writes.
	paceEvery = 25 * time.Millisecond
	// paceLeast is the minimum rate of transfers, however slow writes are, so that they end.
	paceLeast = 24 << 20
	// paceFirst is the initial rate while there are writes.
	paceFirst = 64 << 20
	// paceStep is how much the rate rises after each interval in which the transfer did not slow writes down.
	paceStep = 4 << 20
	// paceMost is the rate above which there is no limit.
	paceMost = 1 << 30
	// paceSlack is added to one and a half times the usual latency of writes; above that, the rate falls.
	paceSlack = 200 * time.Microsecond
	// paceUnknown is the assumed usual latency of writes before any was measured.
	paceUnknown = 2 * time.Millisecond
	// usualWeight is the weight of one second without transfers in the moving average of write latency.
	// quickerWeight is that of an interval during a transfer in which writes were quicker than usual.
	usualWeight   = 0.2
	quickerWeight = 0.5
)

// Load counts the client writes of a source since its start.
type Load struct {
	Writes uint64        // answered writes; writes in the same log entry count as one
	Took   time.Duration // total time from proposal to response
	// Waiting is the number of writes that are proposed and not answered yet.
	Waiting int
}

// since returns how many writes were answered after before was taken, and their mean latency.
func (l Load) since(before Load) (writes uint64, mean time.Duration) {
	if l.Writes <= before.Writes {
		return 0, 0
	}
	writes = l.Writes - before.Writes
	return writes, (l.Took - before.Took) / time.Duration(writes)
}

// steer returns the next rate of all transfers, in bytes a second. Without writes the rate doubles until there is
// no limit. With writes it rises while their latency is at most about one and a half times the usual one, and
// falls otherwise. In the last interval, writes were answered with the given mean latency, and waiting are not
// answered yet.
func steer(rate float64, usual time.Duration, writes uint64, mean time.Duration, waiting int) float64 {
	if usual == 0 {
		usual = paceUnknown
	}
	switch {
	case writes == 0 && waiting == 0:
		rate *= 2
	case math.IsInf(rate, 1):
		rate = paceFirst
	case writes == 0: // none was answered all the while
		rate *= 0.75
	case mean > usual*3/2+paceSlack:
		rate *= 0.75
	default:
		rate += paceStep
	}
	if rate > paceMost {
		return math.Inf(1)
	}
	return max(rate, paceLeast)
}

// learn returns the new estimate of the usual write latency after an interval with the given mean. beside means
// that a transfer ran at the same time. A transfer makes no write quicker, so quicker writes during one show that
// the estimate is too high, as it is after a series of large writes; slower writes during a transfer are ignored.
func learn(usual, mean time.Duration, beside bool) time.Duration {
	weight := usualWeight
	switch {
	case usual == 0 && beside:
		return 0
	case usual == 0:
		return mean
	case beside && mean >= usual:
		return usual
	case beside:
		weight = quickerWeight
	}
	return usual + time.Duration(weight*float64(mean-usual))
}

// throttle limits the rate of all transfers together. Client writes have priority.
type throttle struct {
	most int64       // bytes a second, independent of the load; 0: no limit
	load func() Load // nil: the rate does not depend on writes

	mu     sync.Mutex
	rate   float64 // allowed by the load, in bytes a second
	usual  time.Duration
	seen   Load
	judged time.Time // when seen was read; zero: not during this transfer
	next   time.Time // when the next byte may be sent
}

// rest is called about once a second while no transfer runs, to measure the usual latency of writes.
func (t *throttle) rest() {
	if t.load == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.load()
	writes, mean := now.since(t.seen)
	t.seen, t.judged = now, time.Time{}
	if writes == 0 {
		t.rate = math.Inf(1)
		return
	}
	t.rate = paceFirst
	t.usual = learn(t.usual, mean, false)
}

// judgeLocked adjusts the rate to the load. REQUIRES: t.mu held.
func (t *throttle) judgeLocked(now time.Time) {
	if t.load == nil || now.Sub(t.judged) < paceEvery {
		return
	}
	load := t.load()
	if !t.judged.IsZero() {
		writes, mean := load.since(t.seen)
		if writes > 0 {
			t.usual = learn(t.usual, mean, true)
		}
		t.rate = steer(t.rate, t.usual, writes, mean, load.Waiting)
	}
	t.seen, t.judged = load, now
}

// send returns when n more bytes may be sent, or with an error when ctx or life ends.
func (t *throttle) send(ctx, life context.Context, n int64) error {
	return t.wait(ctx, life, t.book(time.Now(), n, t.most))
}

// work returns when work may begin that costs as much as sending n bytes. The limit most does not apply to it.
func (t *throttle) work(life context.Context, n int64) error {
	return t.wait(life, life, t.book(time.Now(), n, 0))
}

func (t *throttle) wait(ctx, life context.Context, pause time.Duration) error {
	if pause <= 0 {
		if life.Err() != nil {
			return ErrClosed
		}
		return context.Cause(ctx)
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-life.Done():
		return ErrClosed
	}
}

// book reserves the sending of n bytes and returns how long the caller must wait before it. most is a limit in
// bytes a second in addition to that of the load; 0: none.
func (t *throttle) book(now time.Time, n, most int64) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.judgeLocked(now)
	rate := math.Inf(1)
	if t.load != nil {
		rate = t.rate
	}
	if most > 0 {
		rate = min(rate, float64(most))
	}
	if t.next.Before(now) {
		t.next = now
	}
	pause := t.next.Sub(now)
	t.next = t.next.Add(time.Duration(float64(n) / rate * float64(time.Second)))
	return pause
}
