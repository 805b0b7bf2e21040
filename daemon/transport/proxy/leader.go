package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// leaderPoll is how often a request that waits for a leader looks for one.
const leaderPoll = 10 * time.Millisecond

// leaderRetry is the pause before such a request is sent again to a leader that was not reached.
const leaderRetry = 100 * time.Millisecond

// Leader is the member that takes writes, as this member knows it.
type Leader struct {
	ID   ident.MemberID // 0: no leader is known
	Term uint64
	Self bool
	Name string // empty while the roster does not know the id
	Addr string // at which its peers reach it; likewise
}

// RouterOptions configures NewRouter. All but the durations and Metrics are required.
type RouterOptions struct {
	Client  *Client
	Leader  func() (Leader, error)
	Cluster func() string // id; empty: this member belongs to none
	// Wait is how long a request that needs the leader waits for one to be known and to accept a connection: about one
	// election. 0: 2 s.
	Wait time.Duration
	// Request is how long a forwarded request takes at most, unless it says more. 0: 5 s.
	Request time.Duration
	Metrics prometheus.Registerer // nil: kept, not exported
}

// Router finds the member that must run a request, and has it run there. Its owner stops it.
type Router struct {
	opts    RouterOptions
	metrics *metrics
	gather  gatherer
}

// NewRouter returns a router.
func NewRouter(opts RouterOptions) *Router {
	opts.Wait, opts.Request = cmp.Or(opts.Wait, 2*time.Second), cmp.Or(opts.Request, 5*time.Second)
	r := &Router{opts: opts}
	r.gather.router = r
	r.gather.far = make(chan struct{}, farRequests)
	r.gather.base, r.gather.end = context.WithCancelCause(context.Background())
	r.metrics = newMetrics(opts.Metrics, r.gather.waiting)
	return r
}

// Stop ends the gathered writes that are still on their way, with cause, and waits for them.
func (r *Router) Stop(cause error) {
	r.gather.end(cause)
	r.gather.mu.done.Wait()
}

// ErrNotLeader: the member that was asked does not lead. Nothing happened.
var ErrNotLeader = &command.NotLeaderError{}

// OnLeader does something on the leader, once: with here, if this member leads, or with there, which asks the leader.
//
// What certainly had no effect is tried again, for RouterOptions.Wait: no leader is known, it cannot be reached
// (*UnreachedError), or it does not lead (*command.NotLeaderError). So an application sees an election as a slow write.
// As soon as anything of a request was sent and no complete response came, the error is outcome_unknown. With forwarded,
// another member sent the request: it runs here or nowhere.
func (r *Router) OnLeader(ctx context.Context, forwarded bool, here func() error, there func(Leader) error) error {
	deadline := time.Now().Add(r.opts.Wait)
	var tried Leader    // did not take the request; the same view of it is not asked again before retry
	var retry time.Time // zero: never
	var refusal error   // why it did not
	for {
		l, err := r.opts.Leader()
		if err != nil {
			return err
		}
		switch {
		case l.Self:
			err := here()
			if _, moved := errors.AsType[*command.NotLeaderError](err); !moved || forwarded || mayHaveHappened(err) {
				return err
			}
			tried, refusal = l, noLeader(l)
		case forwarded:
			return &command.NotLeaderError{Term: l.Term, Leader: l.ID}
		case l.ID == 0:
			refusal = noLeader(l)
		case l == tried && (retry.IsZero() || time.Now().Before(retry)): // nothing new
		case l.Addr == "":
			refusal = api.NewProblem(api.CodeLeaderUnreached, fmt.Sprintf("the roster here does not know member %s, which leads term %d", l.ID, l.Term))
		default:
			err := there(l)
			tried, retry = l, time.Time{}
			if _, moved := errors.AsType[*command.NotLeaderError](err); moved {
				refusal = noLeader(l)
			} else if unreached, ok := errors.AsType[*UnreachedError](err); ok {
				refusal, retry = leaderUnreached(l, unreached), time.Now().Add(leaderRetry)
			} else {
				return err
			}
		}
		if !waitUntil(ctx, deadline, leaderPoll) {
			return refusal
		}
	}
}

// Patience is how long a forwarded request may take.
type Patience struct {
	Left time.Duration // of the client's time; 0: it gave none; less: it is over
	Most time.Duration // 0: RouterOptions.Request
}

// ToLeader has l run q. It gives up soon after l is known to have lost leadership, unless the request says how long it takes: it
// may move leadership itself. Errors as of (*Client).Do, and ErrNotLeader.
func (r *Router) ToLeader(ctx context.Context, l Leader, q *Request, p Patience) (*Response, error) {
	if p.Most == 0 {
		followed, stop := r.Follow(ctx, l)
		defer stop()
		ctx = followed
	}
	return isLeader(r.To(ctx, l.Addr, q, p))
}

// To has the member at addr run q. Errors as of (*Client).Do.
func (r *Router) To(ctx context.Context, addr string, q *Request, p Patience) (*Response, error) {
	wait, given := times(p.Left, cmp.Or(p.Most, r.opts.Request))
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	timed := *q
	timed.Header = withGiven(q.Header, given)
	a, err := r.opts.Client.Do(ctx, addr, &timed)
	r.metrics.forwarded(a, err)
	return a, err
}

// StreamTo opens a stream to l and returns the beginning of its response, which must come before the request's body.
// Errors as of ToLeader.
func (r *Router) StreamTo(ctx context.Context, l Leader, q *Request) (*Stream, *Response, error) {
	s, err := r.opts.Client.Open(ctx, l.Addr, q)
	if err != nil {
		r.metrics.forwarded(nil, err)
		return nil, nil, err
	}
	a, err := s.Response(r.opts.Request)
	if lost, ok := errors.AsType[*LostError](err); ok { // nothing of the body was sent
		err = &UnreachedError{Addr: lost.Addr, Err: lost.Err}
	}
	r.metrics.forwarded(a, err)
	if a, err = isLeader(a, err); err != nil {
		s.Close()
		return nil, nil, err
	}
	return s, a, nil
}

func isLeader(a *Response, err error) (*Response, error) {
	if err == nil && a.Status == http.StatusMisdirectedRequest {
		return nil, ErrNotLeader
	}
	return a, err
}

// A request on its way to a former leader, which was paused or cut off, is given up early: the other members have a new
// leader.
const (
	followEvery = 100 * time.Millisecond
	// lastWord is how long a former leader may still report the outcome of the request, which may be on its way.
	lastWord = time.Second
)

// MovedError is why a request to the leader was given up.
type MovedError struct{ was, now Leader }

func (e *MovedError) Error() string {
	if e.now.ID == 0 || e.now.ID == e.was.ID {
		return fmt.Sprintf("lost contact with %s, leader of term %d", e.was.Name, e.was.Term)
	}
	return fmt.Sprintf("%s led term %d; since then %s leads, term %d", e.was.Name, e.was.Term, e.now.Name, e.now.Term)
}

// Follow returns a context that ends with a *MovedError once l has not led for lastWord. stop ends it and waits for what
// it started.
func (r *Router) Follow(ctx context.Context, l Leader) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	ended := make(chan struct{})
	first := time.AfterFunc(followEvery, func() { // few requests take that long
		defer close(ended)
		tick := time.NewTicker(followEvery)
		defer tick.Stop()
		for led := time.Now(); ; {
			now, err := r.opts.Leader()
			switch {
			case err == nil && now.ID == l.ID && now.Term == l.Term:
				led = time.Now()
			case time.Since(led) >= lastWord:
				cancel(&MovedError{was: l, now: now})
			}
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		if !first.Stop() {
			<-ended
		}
	}
}

// mayHaveHappened reports whether a request that failed here was proposed: then it is not asked again.
func mayHaveHappened(err error) bool {
	_, unknown := errors.AsType[*command.UnknownOutcomeError](err)
	return unknown
}

func noLeader(l Leader) *api.Problem {
	if l.ID == 0 {
		return api.NewProblem(api.CodeNoLeader, fmt.Sprintf("no leader is known in term %d", l.Term))
	}

	name := l.Name
	if l.Self {
		name = "this member"
	}
	return api.NewProblem(api.CodeNoLeader, fmt.Sprintf("%s, leader of term %d, no longer leads, and no other leader is known", name, l.Term))
}

func leaderUnreached(l Leader, err *UnreachedError) *api.Problem {
	p := api.NewProblem(api.CodeLeaderUnreached, fmt.Sprintf("%s leads term %d and was not reached at %s: %s", l.Name, l.Term, err.Addr, err.Reason()))
	p.Leader = l.Name
	return p
}

// waitUntil pauses for d; it reports false when deadline has passed or the caller is gone.
func waitUntil(ctx context.Context, deadline time.Time, d time.Duration) bool {
	left := time.Until(deadline)
	return left > 0 && beat.Sleep(ctx, min(d, left))
}
