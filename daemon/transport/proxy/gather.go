package proxy

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/command"
)

// Bounds of gathered writes. What is under way and what waits is bounded together.
const (
	gatherBytes    = 1 << 20 // of one request, unless one write is larger
	gatherRequests = 4       // under way to a leader that is near
	gatherQueue    = 16 << 20

	// A request to a distant leader holds up the next one only for one of so many parts of the round trip. Otherwise a write that
	// finds gatherRequests under way would take up to twice as long as the distance demands.
	partsOfRoundTrip = 8
	// farRoundTrip is the round trip from which that is worth the smaller requests.
	farRoundTrip = 20 * time.Millisecond
	// farRequests bounds the requests that are under way to a distant leader. A write takes two round trips.
	farRequests = 2 * partsOfRoundTrip * gatherRequests

	// writeOverhead is what a write takes beside its bytes in a request, at most.
	writeOverhead = 16

	// waitingBytes is what a waiting write costs beside its bytes.
	waitingBytes = 256

	gatherRetryAfter = 100 * time.Millisecond
)

// gatherer sends writes to the leader, many in one request. Writes that arrive while requests are in flight wait for
// the next one. So a single write does not wait, and many writes share a request.
//
// Each write has its own result, as if it had been sent alone. Only a failure of the request concerns all writes in
// it.
type gatherer struct {
	router *Router
	// base ends when requests are cut short; end does that.
	base context.Context
	end  context.CancelCauseFunc
	// far has an element for each request that is under way to a distant leader. Its capacity is farRequests.
	far chan struct{}

	mu struct {
		sync.Mutex
		waiting []*forwardedWrite // oldest first
		bytes   int64             // of those that wait or are under way; see gatherQueue
		sending int               // goroutines in send; at most gatherRequests
		done    sync.WaitGroup
	}
}

// forwardedWrite is one write on its way.
type forwardedWrite struct {
	Write
	leader Leader
	result Result
	done   chan struct{} // closed when result is set
	// request is nil while the write waits for one. The mutex of the gatherer guards it.
	request *sharedRequest
}

// sharedRequest is one request with the writes of several callers.
type sharedRequest struct {
	callers int // that still wait; the mutex of the gatherer guards it
	cancel  context.CancelFunc
}

func (h *forwardedWrite) size() int64 { return int64(len(h.Data)) + waitingBytes }

// WriteTo sends w to l, together with other writes, and returns its outcome. Errors after which nothing happened:
// *command.NotLeaderError (l does not lead), *UnreachedError, *command.OverloadedError. *LostError: the outcome is
// unknown. *api.Problem: the response of the leader.
func (r *Router) WriteTo(ctx context.Context, l Leader, w Write) (Written, error) {
	g := &r.gather
	h := &forwardedWrite{Write: w, leader: l, done: make(chan struct{})}
	if err := g.admit(h); err != nil {
		return Written{}, err
	}
	select {
	case <-h.done:
		return h.result.Written, h.result.Err
	case <-ctx.Done():
		g.abandon(h)
		return Written{}, &LostError{Addr: l.Addr, Err: context.Cause(ctx)}
	}
}

// admit lets h wait, and starts a request if there is room for one.
func (g *gatherer) admit(h *forwardedWrite) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.bytes+h.size() > gatherQueue {
		return &command.OverloadedError{Queue: "forwards", Bytes: g.mu.bytes, Limit: gatherQueue, RetryAfter: gatherRetryAfter}
	}
	g.mu.bytes += h.size()
	g.mu.waiting = append(g.mu.waiting, h)
	if g.mu.sending < gatherRequests {
		g.mu.sending++
		g.mu.done.Go(g.send)
	}
	return nil
}

// abandon drops h if it still waits, and else ends its request with the last of its callers. An overloaded leader would otherwise
// work on old writes long after their callers have left.
func (g *gatherer) abandon(h *forwardedWrite) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if h.request == nil {
		g.mu.waiting = slices.DeleteFunc(g.mu.waiting, func(other *forwardedWrite) bool { return other == h })
		g.mu.bytes -= h.size()
		return
	}

	h.request.callers--
	if h.request.callers == 0 {
		h.request.cancel()
	}
}

// send makes requests of what waits until nothing does.
func (g *gatherer) send() {
	for ctx, batch := g.next(); len(batch) > 0; ctx, batch = g.next() {
		roundTrip := g.router.opts.Client.opts.Distance(batch[0].leader.Addr).RoundTrip
		if roundTrip < farRoundTrip {
			g.deliver(ctx, batch)
			continue
		}

		g.far <- struct{}{}
		g.mu.done.Go(func() {
			defer func() { <-g.far }()
			g.deliver(ctx, batch)
		})

		// The context ends with the request.
		beat.Sleep(ctx, roundTrip/partsOfRoundTrip)
	}
}

// deliver makes one request, and ends the waits of its callers.
func (g *gatherer) deliver(ctx context.Context, batch []*forwardedWrite) {
	g.exchange(ctx, batch)
	batch[0].request.cancel()

	g.mu.Lock()
	for _, h := range batch {
		g.mu.bytes -= h.size()
	}
	g.mu.Unlock()

	for _, h := range batch {
		close(h.done)
	}
}

// next returns the context and the writes of the next request, all to one leader; none: this sender has ended.
func (g *gatherer) next() (context.Context, []*forwardedWrite) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n, bytes := 0, 0
	for ; n < len(g.mu.waiting); n++ {
		h := g.mu.waiting[n]
		if bytes += len(h.Data) + writeOverhead; n > 0 && (bytes > gatherBytes || h.leader != g.mu.waiting[0].leader || n == api.MaxRecords) {
			break
		}
	}
	if n == 0 {
		g.mu.sending--
		g.mu.waiting = nil
		return nil, nil
	}
	out := g.mu.waiting[:n:n]
	g.mu.waiting = g.mu.waiting[n:]

	// The callers' own deadlines end their waits, not the request that they share.
	ctx, cancel := context.WithCancel(g.base)
	request := &sharedRequest{callers: n, cancel: cancel}
	for _, h := range out {
		h.request = request
	}
	return ctx, out
}

// exchange sends one request and sets the result of every write in it.
func (g *gatherer) exchange(ctx context.Context, batch []*forwardedWrite) {
	results, err := g.ask(ctx, batch)
	for i, h := range batch {
		if err != nil {
			h.result.Err = err
		} else {
			h.result = results[i]
		}
	}
}

func (g *gatherer) ask(ctx context.Context, batch []*forwardedWrite) ([]Result, error) {
	r, l := g.router, batch[0].leader
	wait, given := times(0, r.opts.Request)
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	ctx, stop := r.Follow(ctx, l)
	defer stop()
	writes := make([]Write, len(batch))
	for i, h := range batch {
		writes[i] = h.Write
	}
	results, err := r.opts.Client.write(ctx, r.opts.Cluster(), l.Addr, writes, given)
	r.metrics.forwarded(nil, err)
	r.metrics.gathered.Observe(float64(len(batch)))
	if notLeader(err) {
		return nil, ErrNotLeader
	}
	for i := range results {
		if notLeader(results[i].Err) {
			results[i].Err = ErrNotLeader
		}
	}
	return results, err
}

// waiting returns how many writes wait for a request.
func (g *gatherer) waiting() float64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return float64(len(g.mu.waiting))
}
