package client

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// maxInFlight is the number of requests of a lane at which further calls wait, to be sent as one array.
	maxInFlight = 2

	// maxJoined is the number of waiting calls that are sent at once. So many of the largest signals fit into api.MaxBodyBytes.
	maxJoined = 128

	// slowRequest is how long a request counts as in flight, so that a dead connection does not hold up other calls.
	slowRequest = 250 * time.Millisecond
)

// lane identifies the calls that may share a request.
type lane struct {
	path, collection string
	keyed            bool
}

// joiner sends concurrent writes of one record each as arrays.
type joiner struct {
	mu     sync.Mutex
	queues map[lane]*queue // of the lanes that have a request in flight
}

type queue struct {
	inFlight int
	next     *array // collects the waiting calls; nil: there are none
}

// array is a request that calls share. It has one idempotency key, because a key costs a member more than a signal does.
type array struct {
	calls   []*call
	waiting int // the number of calls that were sent and have not given up
	cancel  context.CancelFunc
	key     string

	done  chan struct{} // closed when write and err are final
	write write
	err   error
}

type call struct {
	ctx      context.Context
	write    *write
	position int // in the array, from 1; 0: it was not sent
}

// round is the first round of w. If the lane is busy, w waits and is sent in an array.
func (j *joiner) round(ctx context.Context, w *write) error {
	l := w.req.lane
	l.keyed = w.req.repeatable
	j.mu.Lock()
	q := j.queues[l]
	if q == nil {
		q = &queue{}
		j.queues[l] = q
	}
	if q.inFlight < maxInFlight {
		defer j.occupy(l, q)()
		j.mu.Unlock()
		return w.round(ctx)
	}
	if q.next == nil {
		q.next = &array{done: make(chan struct{})}
	}
	a, c := q.next, &call{ctx: ctx, write: w}
	a.calls = append(a.calls, c)
	if len(a.calls) == maxJoined {
		j.dispatch(l, q)
	}
	j.mu.Unlock()

	select {
	case <-a.done:
		return a.finish(c)
	case <-ctx.Done():
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if c.position > 0 {
		w.lostAt = w.client.preferredAddress()
		a.bind(c)
		a.waiting--
		if a.waiting == 0 {
			a.cancel()
		}
	}
	return context.Cause(ctx)
}

// occupy counts a request as in flight until release is called or the request is slow. The caller holds j.mu.
func (j *joiner) occupy(l lane, q *queue) (release func()) {
	q.inFlight++
	free := sync.OnceFunc(func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		q.inFlight--
		if q.inFlight < maxInFlight && q.next != nil {
			j.dispatch(l, q)
		}
		if q.inFlight == 0 {
			delete(j.queues, l)
		}
	})
	timer := time.AfterFunc(slowRequest, free)
	return func() {
		timer.Stop()
		free()
	}
}

// dispatch sends the waiting calls whose contexts have not ended. The last call that gives up cancels the request. The caller
// holds j.mu.
func (j *joiner) dispatch(l lane, q *queue) {
	a := q.next
	q.next = nil
	var records [][]byte
	for _, c := range a.calls {
		if c.ctx.Err() == nil {
			body := c.write.req.body
			records = append(records, body[1:len(body)-1])
			c.position = len(records)
			a.write = *c.write
		}
	}
	a.waiting = len(records)
	if a.waiting == 0 {
		return
	}
	if l.keyed {
		a.key = NewOperationID()
	}
	a.write.req.key = a.key
	a.write.req.body = append(append([]byte("["), bytes.Join(records, []byte(","))...), ']')
	ctx, cancel := context.WithTimeout(context.Background(), keyLifetime)
	a.cancel = cancel
	release := j.occupy(l, q)
	go func() {
		a.err = Retry(ctx, a.round)
		cancel()
		release()
		close(a.done)
	}()
}

// round sends the array. It is repeated only if it may have been applied, since only the same array gets the first response again.
func (a *array) round(ctx context.Context) error {
	err := a.write.round(ctx)
	if err != nil && a.write.lostAt == "" {
		return Permanent(err)
	}
	return err
}

// finish ends the round of a call with the result of its array.
func (a *array) finish(c *call) error {
	w := c.write
	switch {
	case c.position == 0:
		return context.Cause(c.ctx)
	case a.err == nil:
		a.bind(c)
		w.response, w.position = a.write.response, c.position
		return nil
	case a.write.lostAt != "":
		a.bind(c)
		w.lostAt, w.req.token = a.write.lostAt, a.write.req.token
		if !w.req.repeatable {
			return Permanent(a.err)
		}
	}
	// The record of another call may have caused the failure, even one that is retryable, such as that of a full shard.
	return w.alone(c.ctx)
}

// refusalsOf returns the refusal of one record of an array, if there is one, as a write of that record alone would.
func refusalsOf(record int, all []api.Refusal) []api.Refusal {
	for _, r := range all {
		if r.Record == record {
			r.Record = 0
			return []api.Refusal{r}
		}
	}
	return nil
}

// preferredAddress returns the endpoint that a request in flight has most likely gone to.
func (c *Client) preferredAddress() string { return addressOf(c.endpoints[c.order()[0]]) }
