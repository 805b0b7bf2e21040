package budget

import (
	"context"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// slice is a request's time slice: how long it computes before it yields.
	slice = time.Millisecond
	// clockSteps is how many steps pass between two readings of the clock.
	clockSteps = 8
	// maxFresh limits the requests per key that may wait to start.
	maxFresh = 4096
	// begunPerCore limits each key's started requests per core, because each holds a view and working memory.
	begunPerCore = 4
	// sharedFor is how long a key leaves a core free after another key has had a turn.
	sharedFor = 10 * time.Second
	// Background work checks every yieldSteps steps whether requests are waiting for a core, and if so sleeps
	// for a time slice. In a scan, this many steps take about a quarter of a slice.
	yieldSteps = 1024
)

// Turn is a request's claim on a CPU core. Scheduling is fair across API keys: a free core goes to the key
// that has used the least time, and that key's requests share it round-robin. A Turn is owned by one
// goroutine. A nil Turn has no limits.
type Turn struct {
	ctx    context.Context
	budget *Budget // nil if the turn needs no core

	granted        chan struct{}
	begun, running bool
	since          time.Time // when it began to run or to wait
	steps          int
	held           int // the bytes that it has charged to the budget

	yieldsTo   *Pool // only set for background work
	yieldSteps atomic.Uint32
}

// Until returns a turn that needs no core, has no memory limit, and ends with ctx. It is safe for concurrent
// use.
func Until(ctx context.Context) *Turn { return &Turn{ctx: ctx} }

// Background is like Until, for background work such as building a cache. The turn sleeps most of the time
// while requests are waiting for one of p's cores. p may be nil. Go's scheduler has no priorities, and would
// otherwise give each such task as much time as all requests combined.
func (p *Pool) Background(ctx context.Context) *Turn { return &Turn{ctx: ctx, yieldsTo: p} }

// Turn returns a turn that ends with ctx, and has not begun. The caller must call End.
func (b *Budget) Turn(ctx context.Context) *Turn {
	return &Turn{ctx: ctx, budget: b, granted: make(chan struct{}, 1)}
}

// Context returns the context with which t ends.
func (t *Turn) Context() context.Context {
	if t == nil {
		return context.Background()
	}
	return t.ctx
}

// TryBegin reports whether t has a core, or gets one without waiting. REQUIRES: t has a budget.
func (t *Turn) TryBegin() bool {
	p := t.budget.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if !t.running {
		t.enqueue()
		t.dequeue()
	}
	return t.running
}

// Begin waits for a core. It returns a *BusyError under overload, or the context's cause if that ends first.
func (t *Turn) Begin() error {
	late := time.NewTimer(maxWait)
	defer late.Stop()
	return t.queue(late.C)
}

// End releases the core. It also releases the turn's memory, unless keep is set because the response still
// uses it.
func (t *Turn) End(keep bool) {
	if t == nil || t.budget == nil {
		return
	}
	p := t.budget.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if !keep {
		t.budget.release(t.held)
	}
	t.leave()
}

// Step must be called between small units of work. It yields to other requests once t's time slice is used
// up, and returns the context's cause once that has ended.
func (t *Turn) Step() error {
	switch {
	case t == nil:
		return nil
	case t.ctx.Err() != nil:
		return context.Cause(t.ctx)
	case t.budget == nil:
		if t.yieldsTo != nil && t.yieldSteps.Add(1)%yieldSteps == 0 && t.yieldsTo.Usage().Waiting > 0 {
			<-time.After(slice)
		}
		return nil
	}
	t.steps++
	if t.steps%clockSteps != 0 || time.Since(t.since) < slice {
		return nil
	}
	return t.queue(nil)
}

// Lock acquires lock, a channel with a capacity of 1. While it waits, it releases its core, which the holder
// may need, and its slot among the started requests, so that it blocks no other read. If the context ends
// first, Lock returns its cause without holding the lock.
func (t *Turn) Lock(lock chan struct{}) error {
	select {
	case lock <- struct{}{}:
		return nil
	default:
	}
	if t == nil {
		t = Until(context.Background())
	}
	t.pause()
	select {
	case lock <- struct{}{}:
	case <-t.ctx.Done():
		return context.Cause(t.ctx)
	}
	err := t.queue(nil)
	if err != nil {
		<-lock
	}
	return err
}

// pause releases t's core and slot until the next call to queue.
func (t *Turn) pause() {
	if t.budget != nil {
		t.budget.pool.mu.Lock()
		defer t.budget.pool.mu.Unlock()
		t.leave()
	}
}

// queue gives the core back, if t has one, and waits for the next.
func (t *Turn) queue(late <-chan time.Time) (err error) {
	if t == nil || t.budget == nil {
		return nil
	}
	p := t.budget.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if late != nil && len(t.budget.account.fresh) >= maxFresh {
		return &BusyError{For: "a core", Queue: maxFresh}
	}
	t.stop()
	t.enqueue()
	p.mu.Unlock()
	select {
	case <-t.granted:
	case <-late:
		err = &BusyError{For: "a core"}
	case <-t.ctx.Done():
		err = context.Cause(t.ctx)
	}
	p.mu.Lock()
	t.dequeue()
	return err
}

// The methods below require Pool.mu.

// line returns the queue in which t waits.
func (t *Turn) line() *[]*Turn {
	if t.begun {
		return &t.budget.account.paused
	}
	return &t.budget.account.fresh
}

func (t *Turn) enqueue() {
	p, a := t.budget.pool, t.budget.account
	a.used = max(a.used, p.clock-slice) // An idle key only accumulates enough credit to go next.
	t.since = time.Now()
	*t.line() = append(*t.line(), t)
	p.waiting++
	p.dispatch()
}

// dequeue ends a wait, with or without a core.
func (t *Turn) dequeue() {
	select {
	case <-t.granted:
	default:
	}
	if !t.running {
		*t.line() = slices.DeleteFunc(*t.line(), func(other *Turn) bool { return other == t })
		t.budget.pool.waiting--
	}
}

func (t *Turn) stop() {
	if a := t.budget.account; t.running {
		t.running = false
		a.used += time.Since(t.since)
		a.running--
		t.budget.pool.running--
	}
}

// leave releases t's core and its slot among the started requests.
func (t *Turn) leave() {
	t.stop()
	if t.begun {
		t.begun = false
		t.budget.account.begun--
	}
	t.budget.pool.dispatch()
}

// next returns the account's longest-waiting runnable turn, or nil.
func (a *account) next(cores int) *Turn {
	fresh := len(a.fresh) > 0 && a.begun < begunPerCore*cores
	switch {
	case len(a.paused) > 0 && (!fresh || a.paused[0].since.Before(a.fresh[0].since)):
		return a.paused[0]
	case fresh:
		return a.fresh[0]
	}
	return nil
}

// dispatch gives free cores to waiting turns.
func (p *Pool) dispatch() {
	for p.running < p.cores && p.waiting > 0 {
		// While all cores are busy, the runtime is slow to notice new requests, so they would wait before
		// even reaching this queue.
		most, now := p.cores, time.Now()
		if now.Before(p.sharedUntil) {
			most = max(p.cores-1, 1)
		}
		var a *account
		for _, other := range p.accounts {
			if other.running < most && other.next(p.cores) != nil && (a == nil || other.used < a.used) {
				a = other
			}
		}
		if a == nil {
			return
		}
		if p.last != nil && p.last != a {
			p.sharedUntil = now.Add(sharedFor)
		}
		t := a.next(p.cores)
		*t.line() = slices.Delete(*t.line(), 0, 1)
		if !t.begun {
			a.begun++
		}
		t.begun, t.running, t.since = true, true, now
		p.last, p.clock = a, max(p.clock, a.used)
		a.running++
		p.running++
		p.waiting--
		t.granted <- struct{}{}
	}
}
