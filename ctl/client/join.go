package client

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// maxInFlight is how many requests a lane can have in flight before further calls are queued and batched.
	maxInFlight = 2

	// maxJoined is the maximum number of calls in a batch. Even with the largest signals, a full batch fits
	// in api.MaxBodyBytes.
	maxJoined = 128

	// slowRequest is how long a request counts as in flight, so that a dead connection does not hold up other calls.
	slowRequest = 250 * time.Millisecond
)

// lane identifies the calls that may share a request.
type lane struct {
	path, collection string
	keyed            bool
}

// joiner coalesces concurrent single-record writes into batches.
type joiner struct {
	mu     sync.Mutex
	queues map[lane]*queue // one for each lane with a request in flight
}

type queue struct {
	inFlight int
	next     *array // the batch being collected, or nil if no calls are waiting
}

// array is a batch of calls sent as one request. They share an idempotency key, because a key is more
// expensive for the server than a signal.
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
	position int // the 1-based position in the batch, or 0 if not sent
}

// round runs w's first round of attempts. If the lane is busy, w is queued and sent as part of a batch.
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

// round sends the batch. The batch is only retried as a whole if it may have been applied, because only an
// identical request gets the original response back.
func (a *array) round(ctx context.Context) error {
	err := a.write.round(ctx)
	if err != nil && a.write.lostAt == "" {
		return Permanent(err)
	}
	return err
}

// finish completes c's round using the batch's result.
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
	// Retry alone, because another call's record may have caused the failure, even a retryable one such as a
	// full shard.
	return w.alone(c.ctx)
}

// refusalsOf extracts one record's refusal, if any, from a batch's refusals, renumbered as if the record had
// been sent alone.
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
