// Package budget shares a member's CPU cores and memory fairly among client reads.
//
// A request opens one Budget when it enters a member, and carries it in its context along with its deadline.
// It only computes during a Turn (turn.go), and is charged for the data in its response until that is sent
// (memory.go). A state.View charges each read to a turn, so every loop over the store stops at the deadline
// and yields to other requests.
package budget

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// maxWait is how long a request waits for its first turn, or for memory. A burst passes within it; a longer wait means lasting overload.
const maxWait = 5 * time.Second

// Pool is the cores and the memory that the reads on a member share. It is safe for concurrent use.
type Pool struct {
	cores int
	bytes int

	mu       sync.Mutex // guards the rest, and all accounts, budgets and turns
	accounts map[string]*account

	running, waiting int           // turns
	clock            time.Duration // virtual time: the highest account.used at which a turn has started
	last             *account      // the account whose turn started last
	sharedUntil      time.Time     // until then, several keys count as active

	held, short int           // bytes charged, and requests waiting for memory
	reserve     *Budget       // the one request that may exceed its share, or nil
	freed       chan struct{} // closed when bytes are released; nil if no request is waiting
}

// account tracks the resource usage of one API key's requests.
type account struct {
	used           time.Duration // CPU time
	running, begun int           // turns
	fresh, paused  []*Turn       // FIFO queues of turns waiting to start and to resume
	held, short    int           // as in Pool
}

// NewPool returns a pool with the given number of cores, at least one. In-flight responses use at most 1.5
// times bytes.
func NewPool(cores, bytes int) *Pool {
	return &Pool{cores: cores, bytes: bytes, accounts: map[string]*account{}}
}

// Usage is a measurement of a Pool.
type Usage struct {
	Running, Waiting int // requests that hold a core, and requests waiting for one
	Bytes            int // size of the in-flight responses
}

// Usage returns the current usage.
func (p *Pool) Usage() Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Usage{p.running, p.waiting, p.held}
}

// Budget tracks one request's resource usage. It is safe for concurrent use. A nil Budget has no limits.
type Budget struct {
	pool    *Pool
	account *account
	held    int           // bytes
	waited  time.Duration // total time spent waiting for memory
}

type contextKey struct{}

// Open returns a context with a new budget for a request of the API key called key. The caller must close the budget.
func (p *Pool) Open(ctx context.Context, key string) (context.Context, *Budget) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.accounts[key] == nil {
		p.accounts[key] = &account{}
	}
	b := &Budget{pool: p, account: p.accounts[key]}
	return context.WithValue(ctx, contextKey{}, b), b
}

// Of returns the budget of a context, or nil.
func Of(ctx context.Context) *Budget {
	b, _ := ctx.Value(contextKey{}).(*Budget)
	return b
}

// Close releases the memory of the request.
func (b *Budget) Close() {
	b.pool.mu.Lock()
	defer b.pool.mu.Unlock()
	b.release(b.held)
}

// BusyError refuses a request that has waited too long, or that finds the queue of its key full.
type BusyError struct {
	For   string // "a core" or "memory"
	Queue int    // the full queue's limit, or 0 if the request timed out
}

func (e *BusyError) Error() string {
	if e.Queue == 0 {
		return fmt.Sprintf("the request has waited %v for %s of this member, which is the limit; use another member", maxWait, e.For)
	}
	return fmt.Sprintf("%d requests of this key are waiting for %s of this member, which is the limit; use another member", e.Queue, e.For)
}

// Problem implements api.ClientError.
func (e *BusyError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeOverloaded, e.Error())
	p.RetryAfterMS = time.Second.Milliseconds()
	if e.Queue == 0 {
		return p.Exceeds(float64(maxWait.Milliseconds()), float64(maxWait.Milliseconds()), "ms")
	}
	return p.Exceeds(float64(e.Queue), float64(e.Queue), "searches")
}
