package budget

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// smallBytes is the largest response that may use the memory reserved for small responses.
	smallBytes = 256 << 10
	// maxShort limits the requests per key that may wait for memory.
	maxShort = 64
	// stall is how long one write of a response may block while its memory is needed, or after its deadline.
	stall = 2 * time.Second
)

// Hold charges n bytes to b until it is closed, waiting for memory if necessary. It returns a *BusyError
// under overload, and an *api.Problem if the request needs more than half of the pool.
func (b *Budget) Hold(ctx context.Context, n int) error {
	if b == nil {
		return nil
	}
	_, err := b.hold(ctx, n, func() {})
	return err
}

// Hold is like Budget.Hold, for use during a turn. While it waits for memory, other requests can start in its
// place.
func (t *Turn) Hold(n int) error {
	if t == nil || t.budget == nil {
		return nil
	}
	waited, err := t.budget.hold(t.ctx, n, t.leave)
	if err != nil {
		return err
	}
	t.held += n
	if waited {
		return t.Begin()
	}
	return nil
}

// Release gives back n of the bytes that Hold has charged, for working memory that the response does not keep.
func (t *Turn) Release(n int) {
	if t == nil || t.budget == nil || n == 0 {
		return
	}
	p := t.budget.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	t.held -= n
	t.budget.release(n)
}

// hold implements Hold. It calls idle with Pool.mu held before it waits.
func (b *Budget) hold(ctx context.Context, n int, idle func()) (waited bool, err error) {
	p, a := b.pool, b.account
	p.mu.Lock()
	defer p.mu.Unlock()
	if need, limit := b.held+n, p.bytes/2; need > limit {
		return false, api.BadField("limit", "the request needs at least %d bytes for its results, limit %d; lower limit, offset or depth", need, limit).
			Exceeds(float64(need), float64(limit), "bytes")
	}
	if b.take(n) {
		return false, nil
	}
	if a.short >= maxShort {
		return false, &BusyError{For: "memory", Queue: maxShort}
	}
	idle()
	a.short, p.short = a.short+1, p.short+1
	defer func(start time.Time) { a.short, p.short, b.waited = a.short-1, p.short-1, b.waited+time.Since(start) }(time.Now())
	late := time.NewTimer(maxWait - b.waited)
	defer late.Stop()
	for err == nil && !b.take(n) {
		if p.freed == nil {
			p.freed = make(chan struct{})
		}
		freed := p.freed
		p.mu.Unlock()
		select {
		case <-freed:
		case <-late.C:
			err = &BusyError{For: "memory"}
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		p.mu.Lock()
	}
	return true, err
}

// take charges n bytes if they are available. A key may use half of the pool, and an eighth is reserved for
// small responses. One request at a time may exceed these limits, because requests that each hold part of
// their memory could otherwise deadlock. REQUIRES: Pool.mu held.
func (b *Budget) take(n int) bool {
	p, spare := b.pool, 0
	if b.held+n > smallBytes {
		spare = p.bytes / 8
	}
	others, own := p.held, b.account.held
	if r := p.reserve; r != nil {
		others -= r.held
		if r.account == b.account {
			own -= r.held
		}
	}
	if p.reserve != b && (own+n+spare > p.bytes/2 || others+n+spare > p.bytes) {
		if p.reserve != nil {
			return false
		}
		p.reserve = b
	}
	b.held += n
	b.account.held += n
	p.held += n
	return true
}

// release gives back n bytes. REQUIRES: Pool.mu held.
func (b *Budget) release(n int) {
	p := b.pool
	b.held -= n
	b.account.held -= n
	p.held -= n
	if p.reserve == b && b.held == 0 {
		p.reserve = nil
	}
	if p.freed != nil {
		close(p.freed)
		p.freed = nil
	}
}

// needed reports whether another request is waiting for memory that b holds.
func (b *Budget) needed() bool {
	p := b.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	return b.account.short > 0 || p.short > 0 && (p.reserve == b || p.held > p.bytes)
}

// Send writes a piece of the response. If the client stalls while its memory is needed, or after ctx has ended, Send calls abort,
// which must make the write fail. It never does that after it has returned.
func (b *Budget) Send(ctx context.Context, w io.Writer, piece []byte, abort func()) (int, error) {
	var mu sync.Mutex
	var check *time.Timer // nil once the write has finished
	mu.Lock()
	check = time.AfterFunc(stall, func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case check == nil:
		case ctx.Err() != nil || b.needed():
			abort()
		default:
			check.Reset(stall / 8)
		}
	})
	mu.Unlock()
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		check.Stop()
		check = nil
	}()
	return w.Write(piece)
}
