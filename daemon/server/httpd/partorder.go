package httpd

import (
	"context"
	"sync"
	"time"
)

// predecessorWait is how long a part waits for the part before it.
const predecessorWait = 2 * time.Second

// partOrder proposes a source's parts in order, even though they arrive on several connections and are
// decoded concurrently. It is only an optimization that avoids retries, because the state machine rejects
// out-of-order parts anyway. The zero value is ready to use.
type partOrder struct {
	mu     sync.Mutex
	active map[[2]string]*partTurn // by collection and source; only while a request is running
}

// partTurn is shared by the running requests of one source. partOrder.mu guards its fields.
type partTurn struct {
	order    *partOrder
	key      [2]string
	requests int
	passed   uint64        // the parts up to this line have been proposed
	changed  chan struct{} // closed and replaced when passed grows
}

// join registers a request for a source. The caller must call leave.
func (o *partOrder) join(collection, source string) *partTurn {
	o.mu.Lock()
	defer o.mu.Unlock()
	key := [2]string{collection, source}
	t := o.active[key]
	if t == nil {
		if o.active == nil {
			o.active = map[[2]string]*partTurn{}
		}
		t = &partTurn{order: o, key: key, changed: make(chan struct{})}
		o.active[key] = t
	}
	t.requests++
	return t
}

func (t *partTurn) leave() {
	t.order.mu.Lock()
	defer t.order.mu.Unlock()
	t.requests--
	if t.requests == 0 {
		delete(t.order.active, t.key)
	}
}

// await blocks until the parts up to line from have been proposed, ctx ends, or predecessorWait has passed.
func (t *partTurn) await(ctx context.Context, from uint64) {
	ctx, cancel := context.WithTimeout(ctx, predecessorWait)
	defer cancel()
	for {
		t.order.mu.Lock()
		passed, changed := t.passed, t.changed
		t.order.mu.Unlock()
		if passed >= from {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// pass records that the lines up to the given one have been proposed, which unblocks the next part.
func (t *partTurn) pass(to uint64) {
	t.order.mu.Lock()
	defer t.order.mu.Unlock()
	if to > t.passed {
		close(t.changed)
		t.passed, t.changed = to, make(chan struct{})
	}
}
