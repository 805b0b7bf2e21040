package history

import (
	"context"
	"sync"
	"time"
)

const (
	// registerOps is the number of operations after which a register is retired. Operations still in flight
	// are added to its history.
	registerOps = 200
	// checkWithin is the timeout for checking one register, which usually takes less than a millisecond.
	checkWithin = 10 * time.Second
	// rest is how long a client waits between two requests.
	rest = 15 * time.Millisecond
	// overtake is how long a reader waits for a response before it also sends its next request. A read can only be stale if it began
	// after the newer write, so a member that responds slowly has to receive reads all the time.
	overtake = 300 * time.Millisecond
)

// Outcome is the result of a write, as seen by the client.
type Outcome int

// The outcomes.
const (
	Unknown Outcome = iota
	Acknowledged
	Refused // the write will never take effect
)

// Key names a register.
type Key struct {
	Space  string // one of the spaces passed to Start
	Number int    // zero-based
}

// Store holds the registers. Its methods are called concurrently and must return within a bounded time.
type Store interface {
	// Write sets a register through a member.
	Write(ctx context.Context, member string, k Key, value uint64) Outcome
	// Read returns the value of register k through member, or 0 if it was never written.
	Read(ctx context.Context, member string, k Key) (uint64, error)
}

// Summary aggregates the results of all checks.
type Summary struct {
	Reads, Writes uint64 // successful operations
	Unknown       uint64 // indeterminate writes
	Undecided     int    // registers whose check took too long
	// Violation is the earliest violation found, or nil.
	Violation *Violation
	// Registers is how many registers of each space were used.
	Registers map[string]int
}

// Clients read and write until they are stopped.
type Clients struct {
	store   Store
	start   time.Time
	stop    context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	current map[string]*register // by space
	value   uint64               // last value written
	summary Summary
}

// register is the history of one key. It is guarded by Clients.mu.
type register struct {
	key     Key
	ops     []Op
	pending int // requests in flight
}

// Start launches a reader and a writer for each member and space. They never fail over, because a failing
// member is the one most likely to return a wrong result. They run until Stop is called, even if ctx is
// cancelled.
func Start(ctx context.Context, store Store, members, spaces []string) *Clients {
	c := &Clients{store: store, start: time.Now(), current: map[string]*register{}}
	ctx, c.stop = context.WithCancel(context.WithoutCancel(ctx))
	for _, space := range spaces {
		c.current[space] = &register{key: Key{Space: space}}
	}
	for _, space := range spaces {
		for _, member := range members {
			c.running.Go(func() { c.run(ctx, space, Op{Member: member}) })
			c.running.Go(func() { c.run(ctx, space, Op{Member: member, Write: true}) })
		}
	}
	return c
}

// run repeats op until ctx is done. The store's timeout bounds the number of reads in flight.
func (c *Clients) run(ctx context.Context, space string, op Op) {
	for {
		done := make(chan struct{})
		c.running.Go(func() {
			defer close(done)
			c.do(context.WithoutCancel(ctx), space, op) // Always wait for a request that has been sent.
		})
		var late <-chan time.Time
		if !op.Write {
			late = time.After(overtake)
		}
		select {
		case <-done:
		case <-late:
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(rest):
		}
	}
}

// do sends one request and records it. The last request to finish on a retired register checks that
// register's history.
func (c *Clients) do(ctx context.Context, space string, op Op) {
	c.mu.Lock()
	r := c.current[space]
	r.pending++
	if op.Write {
		c.value++
		op.Value = c.value
	}
	c.mu.Unlock()

	var counts bool
	op.Call = time.Since(c.start)
	if op.Write {
		outcome := c.store.Write(ctx, op.Member, r.key, op.Value)
		counts, op.Unknown = outcome != Refused, outcome == Unknown
	} else {
		value, err := c.store.Read(ctx, op.Member, r.key)
		counts, op.Value = err == nil, value
	}
	op.Return = time.Since(c.start)

	c.mu.Lock()
	r.pending--
	if counts {
		r.ops = append(r.ops, op)
	}
	if c.current[space] == r && len(r.ops) >= registerOps {
		c.current[space] = &register{key: Key{space, r.key.Number + 1}}
	}
	complete := c.current[space] != r && r.pending == 0
	c.mu.Unlock()
	if complete {
		c.check(r.ops)
	}
}

// check adds the complete history of a register to the summary.
func (c *Clients) check(ops []Op) {
	v, decided := Check(ops, checkWithin)
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.summary
	for _, op := range ops {
		switch {
		case op.Unknown:
			s.Unknown++
		case op.Write:
			s.Writes++
		default:
			s.Reads++
		}
	}
	if !decided {
		s.Undecided++
	}
	if v != nil && (s.Violation == nil || v.At < s.Violation.At) {
		s.Violation = v
	}
}

// Violated reports whether a check has found a violation so far.
func (c *Clients) Violated() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.summary.Violation != nil
}

// Stop ends the clients, checks the last registers and returns the result. It may be called once.
func (c *Clients) Stop() Summary {
	c.stop()
	c.running.Wait()
	c.summary.Registers = map[string]int{}
	for space, r := range c.current {
		c.check(r.ops)
		c.summary.Registers[space] = r.key.Number + 1
	}
	return c.summary
}
