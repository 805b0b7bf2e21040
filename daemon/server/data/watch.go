package data

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// A write that depends on items or collection settings, such as a patch or a write with If-Match, uses
// optimistic concurrency control on the leader.
//
// First it watches the items, to detect every later write to them that this member queues. It then commits an
// empty write as a barrier: the state at that index includes every earlier write, even from previous leaders.
// It reads the items at that index and computes ordinary records from them. Finally it queues the records,
// but only if the watch has seen no write, and only for the barrier's term.
//
// The check cannot be deferred to apply time, because the replicated state does not contain the items of
// sharded collections, and change feeds must be able to determine from the log alone whether a record took
// effect. As a result, the log needs no new record type.

// maxWatchedWrites limits the ids tracked by a collection-wide watch. Once it is exceeded, every item is
// assumed to have been written.
const maxWatchedWrites = 100_000

// watched identifies an item, or all items in a collection if id is empty.
type watched struct{ collection, id string }

// settingsID is a pseudo-id for a collection's settings. It is invalid UTF-8, so it cannot collide with an
// item id.
const settingsID = "\xff"

// TargetOf is like r.Subject, but returns a pseudo-id for the collection's settings if the record declares,
// changes or deletes a collection.
func TargetOf(r command.Records) (collection, id string) {
	switch r.Kind() {
	case command.RecordCollection, command.RecordSharded:
		return r.Collection().Name, settingsID
	case command.RecordAmend:
		return r.Amend().Collection.Name, settingsID
	case command.RecordDeleteCollection:
		return r.DeleteCollection().Name, settingsID
	}
	return r.Subject()
}

// watch records which of the watched items have been written since it started.
type watch struct {
	of      watched
	barrier ident.EntryID

	mu      sync.Mutex // serializes writers, which hold only a read lock on watches.mu
	written map[string]bool
	all     bool
}

// note records a write to item id, or to all items if id is empty.
func (w *watch) note(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = w.all || id == "" || len(w.written) >= maxWatchedWrites
	if !w.all {
		w.written[strings.Clone(id)] = true
	}
}

// watches holds a member's active watches. The zero value is ready to use.
type watches struct {
	// mu makes recording and queueing a write atomic with respect to conditional writes. Unconditional writes
	// take the read lock. Conditional writes and changes to active take the write lock.
	mu     sync.RWMutex
	active map[watched]map[*watch]bool
}

// begin queues an unconditional write.
func (ws *watches) begin(r Replica, write []byte, ack consensus.Ack) (func(context.Context) (replica.Result, error), error) {
	ws.mu.RLock()
	defer ws.mu.RUnlock()
	ws.note(write)
	return r.Begin(write, ack)
}

// note records write in every watch that it affects. REQUIRES: ws.mu is held.
func (ws *watches) note(write []byte) {
	if len(ws.active) == 0 {
		return
	}
	for records := command.MakeRecords(write); records.Next(); {
		collection, id := TargetOf(records)
		switch kind := records.Kind(); {
		case kind == command.RecordItem, kind.DeletesItem(), id == settingsID && kind != command.RecordDeleteCollection:
			for _, of := range [...]watched{{collection, id}, {collection, ""}} {
				for w := range ws.active[of] {
					w.note(id)
				}
			}
		case kind == command.RecordDeleteCollection:
			for of, all := range ws.active {
				for w := range all {
					if of.collection == collection {
						w.note("")
					}
				}
			}
		}
	}
}

func (ws *watches) add(of watched) *watch {
	w := &watch{of: of, written: map[string]bool{}}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.active == nil {
		ws.active = map[watched]map[*watch]bool{}
	}
	if ws.active[of] == nil {
		ws.active[of] = map[*watch]bool{}
	}
	ws.active[of][w] = true
	return w
}

func (ws *watches) remove(w *watch) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if delete(ws.active[w.of], w); len(ws.active[w.of]) == 0 {
		delete(ws.active, w.of)
	}
}

// watch starts a watch and commits its barrier. On success, the caller must remove the watch. An error,
// including a readTimeout, means that nothing was changed.
func (d *Data) watch(ctx context.Context, of watched) (*watch, error) {
	w, start := d.watches.add(of), time.Now()
	res, err := d.Write(ctx, proxy.Write{Data: command.EncodeWrite(command.Write{}), Ack: api.AckQuorum})
	if err != nil {
		d.watches.remove(w)
		if _, unknown := errors.AsType[*command.UnknownOutcomeError](err); unknown { // The barrier changes nothing, so report a plain timeout.
			err = readTimeout(start)
		}
		return nil, err
	}
	w.barrier = res.ID
	return w, nil
}

// errWritten means that a conditional write was not queued because of a conflicting write.
var errWritten = errors.New("the items were written meanwhile")

// beginUnwritten is like Begin, for a write with one record for each of ids that has not been written since w
// started. It returns the number of records, or errWritten if there would be none.
func (d *Data) beginUnwritten(ctx context.Context, w *watch, key *command.Key, ids []string, record func(id string) command.Record) (wait func() (proxy.Written, error), n int, err error) {
	r, err := d.opts.Replica()
	if err != nil {
		return nil, 0, err
	}
	d.watches.mu.Lock()
	defer d.watches.mu.Unlock()
	write := command.Write{Key: key}
	for _, id := range ids {
		if !w.all && !w.written[id] {
			write.Records = append(write.Records, record(id))
		}
	}
	if len(write.Records) == 0 {
		return nil, 0, errWritten
	}
	encoded := command.EncodeWrite(write)
	if err := d.admit(r, encoded, command.Inspect(encoded).Needs); err != nil {
		return nil, 0, err
	}
	d.watches.note(encoded)
	settled, err := r.BeginIn(w.barrier.Term, encoded)
	if err != nil {
		return nil, 0, err
	}
	return func() (proxy.Written, error) {
		ctx, cancel := context.WithTimeoutCause(ctx, d.opts.QuorumTimeout, ErrQuorumTimeout)
		defer cancel()
		res, err := settled(ctx)
		if err != nil {
			return proxy.Written{}, err
		}
		return d.written(res), nil
	}, len(write.Records), nil
}
