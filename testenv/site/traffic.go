package site

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// These intervals limit the visitors' combined rate during the chores. Otherwise they would use up the day's
// signals during the first chore.
const (
	visitEvery  = 25 * time.Millisecond
	signalEvery = time.Second / 200
)

// traffic holds the counters shared by all visitors.
type traffic struct {
	signals  atomic.Int64 // acknowledged signals
	requests atomic.Int64 // raw HTTP requests and tidalctl commands
	retried  atomic.Int64 // requests that needed a retry although no fault was active
	faults   atomic.Int64 // grows when a fault begins or ends, so it is odd during a fault

	doingChores atomic.Bool
}

// A visitor is one of the concurrent clients.
type visitor struct {
	*site
	ctx    context.Context // the current visit's context
	random *rand.Rand
}

// serveVisitors runs one day's traffic, and starts the chores once half of the day's signals have been sent.
func (s *site) serveVisitors(chores func()) {
	var visits []visit
	for _, f := range features() {
		for _, v := range f.visits {
			visits = append(visits, slices.Repeat([]visit{v}, v.share)...)
		}
	}

	ctx, fail := context.WithCancelCause(s.t.Context())
	var visitors sync.WaitGroup
	defer visitors.Wait()
	defer fail(nil)

	startHalf := func(half int) {
		goal := s.signals.Load() + int64(s.plan.Signals/2)
		for i := range s.plan.Clients {
			v := &visitor{site: s, random: rand.New(rand.NewPCG(uint64(2*s.day+half), uint64(i)))}
			visitors.Go(func() {
				if err := v.visitUntil(ctx, goal, visits); err != nil {
					fail(fmt.Errorf("after %d signals: %w", s.signals.Load(), err))
				}
			})
		}
	}
	finishHalf := func() {
		visitors.Wait()
		s.step = "visits"
		s.must(context.Cause(ctx))
	}

	startHalf(0)
	finishHalf()

	s.doingChores.Store(true)
	startHalf(1)
	chores()
	s.doingChores.Store(false)
	finishHalf()
}

// visitUntil performs random visits until the site's signal count reaches goal and the chores are done. It
// only continues past the goal during a fault, so that the data volume is largely independent of machine
// speed and days are comparable.
func (v *visitor) visitUntil(ctx context.Context, goal int64, visits []visit) error {
	pause := time.Duration(v.plan.Clients) * max(visitEvery, time.Duration(v.plan.Batch)*signalEvery)
	for v.signals.Load() < goal || v.doingChores.Load() {
		if v.signals.Load() < goal || v.faults.Load()%2 == 1 {
			if err := v.visit(ctx, pick(v, visits...)); err != nil {
				return err
			}
		}
		if v.doingChores.Load() {
			if err := client.Sleep(ctx, pause); err != nil {
				return err
			}
		}
	}
	return nil
}

func (v *visitor) visit(ctx context.Context, visit visit) error {
	ctx, cancel := context.WithTimeout(ctx, v.patience())
	defer cancel()
	v.ctx = ctx
	return visit.do(v)
}

// duringFault runs a chore that takes members offline, during which retries are expected.
func (s *site) duringFault(chore func()) {
	s.faults.Add(1)
	chore()
	s.awaitMembers()
	s.faults.Add(1)
}

// request is a raw HTTP request, sent without the Go client.
type request struct {
	method, path string
	token        string
	body         any    // sent as JSON, if not nil
	result       any    // if not nil, a successful response is decoded into it
	repeated     func() // called before each retry; nil if the request is idempotent
}

// send sends r to the next member in round-robin order, as a load balancer would. It only retries if that
// member was unavailable.
func (s *site) send(ctx context.Context, r request) error {
	turn := int(s.requests.Add(1))
	faults := s.faults.Load()

	for attempt := 0; ; attempt++ {
		status, err := s.sendTo(ctx, s.members[(turn+attempt)%len(s.members)], r)
		unavailable := status == 0 || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
		if !unavailable {
			return err
		}

		calm := faults%2 == 0 && faults == s.faults.Load()
		if calm && attempt == 0 && ctx.Err() == nil {
			s.countRetry(err)
		}
		if client.Sleep(ctx, pollEvery) != nil {
			return err
		}
		if r.repeated != nil {
			r.repeated()
		}
	}
}

// sendTo sends r to m without retrying. status is 0 if there was no response. A rejected record counts as an
// error.
func (s *site) sendTo(ctx context.Context, m *member, r request) (status int, err error) {
	var body bytes.Buffer
	if r.body != nil {
		if err := json.NewEncoder(&body).Encode(r.body); err != nil {
			return 0, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, r.method, m.url+r.path, &body)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", "Bearer "+r.token)

	status, text, err := roundTrip(&s.transport, req)
	if err != nil || status == http.StatusNoContent {
		return status, err
	}

	var result struct{ Refused []json.RawMessage }
	err = json.Unmarshal(text, &result)
	if err != nil || status >= http.StatusMultipleChoices || len(result.Refused) > 0 {
		return status, fmt.Errorf("%s %s on %s: status %d: %.500s", r.method, r.path, m.name, status, text)
	}
	if r.result != nil {
		return status, json.Unmarshal(text, r.result)
	}
	return status, nil
}

func roundTrip(transport http.RoundTripper, req *http.Request) (status int, body []byte, err error) {
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return 0, nil, err
	}
	body, err = io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return 0, nil, err
	}
	return resp.StatusCode, body, nil
}

// mustSend is like send, but fails the test on error. It is for chores and checks.
func (s *site) mustSend(r request) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience())
	defer cancel()
	s.must(s.send(ctx, r))
}

func (s *site) countRetry(cause error) {
	s.retried.Add(1)
	s.t.Logf("day %d: a request is repeated without a fault: %v", s.day, cause)
}

// checkRetries limits how many requests needed a retry while no fault was injected. It must allow a few,
// because a stall on the test machine can trigger an election with the default timeouts.
func (s *site) checkRetries() {
	retried := s.retried.Load()
	requests := s.requests.Load()
	s.t.Logf("%d signals; %d of %d requests and commands were repeated without a fault", s.signals.Load(), retried, requests)
	if retried > requests/100 {
		s.fatalf("more than 1 %% of the requests were repeated")
	}
}
