package reconfig

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// maxRequests is how many requests may wait for their turn.
const maxRequests = 64

// Request is a requested change of the membership. Each Begin… method is the first half of the method with the same
// name, for callers that run a member without goroutines.
type Request struct {
	// patient: it waits for another change as long as its caller does. Other requests are refused if that change
	// takes longer than an append may.
	patient bool
	asked   time.Time
	until   time.Time // how long it waits for copies of shards to move
	unseats string    // the name of the member that loses its vote by it; empty: none does
	// succession is the reason that a leader gives when it hands over for this request. The default is a removal.
	succession string
	// decide builds the record when it is the request's turn, and again if the record was refused. It fills in the
	// Change. An empty record: nothing has to be appended.
	decide func(v membership.View, c *Change) (membership.Record, error)
	// handedOver is set once a transfer of the leadership has begun because decide returned errMustHandOver.
	handedOver bool

	done   chan struct{} // closed when the rest is set
	change Change
	admit  Admission
	err    error
}

// Done is closed when the outcome is known.
func (x *Request) Done() <-chan struct{} { return x.done }

// Change is the outcome. REQUIRES: Done is closed.
func (x *Request) Change() (Change, error) { return x.change, x.err }

// Admission is the outcome of a join. REQUIRES: Done is closed.
func (x *Request) Admission() (Admission, error) { return x.admit, x.err }

// finish ends x, once.
func (x *Request) finish(err error) {
	x.err = err
	close(x.done)
}

// errMustHandOver: this member must not be the leader when the change is made.
var errMustHandOver = errors.New("the leader must transfer its leadership first")

// finishAll ends requests with err.
func finishAll(all []*Request, err error) {
	for _, x := range all {
		x.finish(err)
	}
}

// requests are the requests that wait for their turn.
type requests struct {
	mu      sync.Mutex
	waiting []*Request // oldest first, at most maxRequests
}

// add appends a request, or says why not.
func (q *requests) add(x *Request) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= maxRequests {
		return &command.OverloadedError{Queue: "membership", RetryAfter: time.Second}
	}
	q.waiting = append(q.waiting, x)
	return nil
}

// again puts a request that was taken back in front of the others.
func (q *requests) again(x *Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.Insert(q.waiting, 0, x)
}

// drop removes a request, and reports whether it was waiting.
func (q *requests) drop(x *Request) bool {
	return len(q.take(func(o *Request) bool { return o == x })) > 0
}

// take removes some of the requests and returns them.
func (q *requests) take(which func(*Request) bool) (taken []*Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(x *Request) bool {
		if !which(x) {
			return false
		}
		taken = append(taken, x)
		return true
	})
	return taken
}

func (q *requests) all() []*Request {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.waiting)
}

func (q *requests) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}

// approvals are the members that an operator wants to replace, by name.
type approvals struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (a *approvals) approve(name string, until time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.until[name] = until
}

// withdraw ends an approval: the lost member was replaced.
func (a *approvals) withdraw(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.until, name)
}

func (a *approvals) clear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.until)
}

// at returns the approvals that are valid now.
func (a *approvals) at(now time.Time) map[string]bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := map[string]bool{}
	for name, until := range a.until {
		if now.Before(until) {
			all[name] = true
		}
	}
	return all
}
