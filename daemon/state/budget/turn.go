package budget

import (
	"context"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// slice is how long a request computes before it queues again.
	slice = time.Millisecond
	// clockSteps is how many steps pass between two readings of the clock.
	clockSteps = 8
	// maxFresh bounds the requests of a key that wait to begin.
	maxFresh = 4096
	// begunPerCore bounds the requests of a key that have begun, because each of them has a view and working memory.
	begunPerCore = 4
	// sharedFor is how long a key leaves a core free after another key has had a turn.
	sharedFor = 10 * time.Second
	// Work in the background looks after every yieldSteps whether requests wait for a core, and then rests for a slice. The steps of a scan
	// take about a quarter of one.
	yieldSteps = 1024
)

// Turn is the use of a core by a request. Whenever a core is free, the key that has used the least time gets it, and the requests of
// that key get it in rotation. A Turn is owned by one goroutine. A nil Turn has no limits.
type Turn struct {
	ctx    context.Context
	budget *Budget // nil: the turn needs no core

	granted        chan struct{}
	begun, running bool
	since          time.Time // when it began to run or to wait
	steps          int
	held           int // the bytes that it has charged to the budget

	yieldsTo   *Pool // nil: the turn is not that of work in the background
	yieldSteps atomic.Uint32
}

// Until returns a turn that needs no core, has no limit of memory, and ends with ctx. It is safe for concurrent use.
func Until(ctx context.Context) *Turn { return &Turn{ctx: ctx} }

// Background is Until for work that no request has asked for, such as building a cache. It rests most of the time while requests wait
// for a core of p, which may be nil. Go's scheduler knows no priorities, and would give each such task as much time as all requests get.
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

// Begin waits for a core. Errors: *BusyError, the cause of the context.
func (t *Turn) Begin() error {
	late := time.NewTimer(maxWait)
	defer late.Stop()
	return t.queue(late.C)
}

// End gives the core back, and the memory of the turn unless the response keeps it.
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

// Step is called between small pieces of work. It lets other requests pass once the slice of t is over. Error: the cause of the
// context.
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

// Lock sends to lock, which has room for one value. While it waits, it occupies neither a core, which the holder may need, nor a
// place among the requests that have begun, so that it blocks no other read.
// Error: the cause of the context; the lock is not held then.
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

// pause gives back the core and the place of t until the next call of queue.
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
	a.used = max(a.used, p.clock-slice) // An idle key saves up no more than it needs to be next.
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

// leave gives back the core, and the place among the requests that have begun.
func (t *Turn) leave() {
	t.stop()
	if t.begun {
		t.begun = false
		t.budget.account.begun--
	}
	t.budget.pool.dispatch()
}

// next returns the turn of a that has waited longest among those that may run, or nil.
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
		// While all cores compute, the runtime is slow to notice new requests, so they would wait before they reach this queue.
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
