package data

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// PatchRequest describes a read-modify-write of an item's attributes, or a conditional write of a record.
type PatchRequest struct {
	Collection, ID string
	// Change computes the new attributes from the current ones. Both are canonical JSON. It may be called
	// more than once.
	Change func(attrs []byte) ([]byte, error)
	// Record is written instead if Change is nil. Collection and ID must then come from TargetOf, and the
	// target need not exist.
	Record command.Record
	// Declare, if set, computes Record from the collection's current schema, which is zero if the collection does
	// not exist. It may be called more than once.
	Declare func(current entity.Schema) command.Record
	// Check is an optional precondition. It receives the version that the write would replace, or 0 if there
	// is none.
	Check func(version uint64) error
	// Key is an optional idempotency key. Its Body must be a hash of the request, because the result can
	// differ between retries.
	Key *command.Key
	// Hasher is the hasher that produced Key.Hash.
	Hasher *command.Hasher
}

// turns is a set of striped locks that serializes patches to an item, which would otherwise invalidate each
// other.
type turns struct {
	seed  maphash.Seed
	taken [512]chan struct{}
}

func newTurns() turns {
	t := turns{seed: maphash.MakeSeed()}
	for i := range t.taken {
		t.taken[i] = make(chan struct{}, 1)
	}
	return t
}

func (t *turns) of(item watched) chan struct{} {
	return t.taken[maphash.Comparable(t.seed, item)%uint64(len(t.taken))]
}

// Patch changes an item atomically, and must run on the leader. The result is logged as an ordinary item
// record. It returns an *api.Problem if the item is too contended, and passes on errors from Item,
// req.Change, req.Check and Write.
func (d *Data) Patch(ctx context.Context, req PatchRequest) (proxy.Written, error) {
	wait, err := d.beginPatch(ctx, req)
	if err != nil {
		return proxy.Written{}, err
	}
	return wait()
}

// beginPatch retries a patch until it is queued. It then releases the item's lock, so the next patch's
// barrier can share its log entry.
func (d *Data) beginPatch(ctx context.Context, req PatchRequest) (wait func() (proxy.Written, error), err error) {
	const tooOften = "the item or collection is written too often for the request to complete in %s"
	item := watched{req.Collection, req.ID}
	limit, turn := time.NewTimer(d.opts.QuorumTimeout), d.turns.of(item)
	defer limit.Stop()
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-limit.C:
		return nil, contended(tooOften, d.opts.QuorumTimeout)
	case <-ctx.Done():
		return nil, contended("the request ended while other changes to the item or collection were in progress")
	}
	for {
		wait, err = d.tryPatch(ctx, item, req)
		if !errors.Is(err, errWritten) {
			return wait, err
		}
		select {
		case <-limit.C:
			return nil, contended(tooOften, d.opts.QuorumTimeout)
		default:
		}
	}
}

// contended returns the error for a request that had no effect and may succeed if retried.
func contended(format string, args ...any) *api.Problem {
	p := api.NewProblem(api.CodeOverloaded, fmt.Sprintf(format, args...))
	p.RetryAfterMS = 100
	return p
}

// tryPatch makes one attempt. The caller should retry on errWritten.
func (d *Data) tryPatch(ctx context.Context, item watched, req PatchRequest) (wait func() (proxy.Written, error), err error) {
	w, err := d.watch(ctx, item)
	if err != nil {
		return nil, err
	}
	defer d.watches.remove(w)
	read := Read{MinIndex: w.barrier.Index}
	if req.Key != nil { // A retry gets the original outcome, even if the item is gone by now.
		used, err := d.usedKey(ctx, read, req)
		if err != nil {
			return nil, err
		}
		if used != nil {
			return d.Begin(ctx, proxy.Write{Data: command.EncodeWrite(command.Write{Key: used}), Ack: api.AckQuorum})
		}
	}
	version, attrs, err := d.current(ctx, req, read)
	if err == nil && req.Check != nil {
		err = req.Check(version)
	}
	if err == nil && req.Change != nil {
		attrs, err = req.Change(attrs)
		req.Record = command.Item{Collection: req.Collection, ID: req.ID, Attrs: attrs}
	}
	if err == nil && req.Declare != nil {
		req.Record, err = d.declaration(ctx, req, read)
	}
	if err != nil {
		return nil, err
	}
	wait, _, err = d.beginUnwritten(ctx, w, req.Key, []string{req.ID}, func(string) command.Record { return req.Record })
	return wait, err
}

// Declare writes the record that declare computes from a collection's current schema, atomically. It must run on the
// leader. check and the errors are those of Patch.
func (d *Data) Declare(ctx context.Context, collection string, check func(version uint64) error, declare func(current entity.Schema) command.Record) (proxy.Written, error) {
	return d.Patch(ctx, PatchRequest{Collection: collection, ID: settingsID, Check: check, Declare: declare})
}

// declaration calls req.Declare with the collection's current schema.
func (d *Data) declaration(ctx context.Context, req PatchRequest, read Read) (record command.Record, err error) {
	_, err = d.read(ctx, read, func(view *state.View, _ int64) error {
		c, err := query.Collection(view, req.Collection)
		if _, missing := errors.AsType[*query.NoCollectionError](err); err != nil && !missing {
			return err
		}
		record = req.Declare(c.Schema)
		return nil
	})
	return record, err
}

// current returns the version of req's target and, for an item, its attributes. A missing target has version
// 0, and is an error only if req.Change is set.
func (d *Data) current(ctx context.Context, req PatchRequest, read Read) (version uint64, attrs []byte, err error) {
	if req.ID == settingsID {
		c, _, err := d.Collection(ctx, req.Collection, read)
		if _, missing := errors.AsType[*query.NoCollectionError](err); missing {
			err = nil
		}
		return c.Version, nil, err
	}
	item, _, err := d.Item(ctx, req.Collection, req.ID, read)
	if _, missing := errors.AsType[*query.NoItemError](err); missing && req.Change == nil {
		err = nil
	}
	return item.Version, item.Attrs, err
}

// usedKey returns the idempotency key under which a receipt for req is stored, or nil. req's own key matches
// even if it was used for a different request, but a key hashed with another secret matches only the same
// request. The write itself needs no alternative keys, because patches to an item are serialized.
func (d *Data) usedKey(ctx context.Context, read Read, req PatchRequest) (used *command.Key, err error) {
	_, err = d.read(ctx, read, func(view *state.View, _ int64) error {
		var named []*entity.Collection
		c, err := query.Collection(view, req.Collection)
		if _, deleted := errors.AsType[*query.NoCollectionError](err); !deleted {
			if err != nil {
				return err
			}
			named = append(named, &c)
		}

		for _, hash := range append([][16]byte{req.Key.Hash}, req.Hasher.Others(req.Key.Hash)...) {
			receipt, _, err := entity.FindReceipt(view, hash)
			switch {
			case err != nil:
				return err
			case receipt == nil, named != nil && !receipt.Covers(&c):
			case receipt.Matches(req.Key.Body, named):
				// The bodies differ if the collection was restored under another name.
				used = &command.Key{Hash: hash, Body: receipt.Body}
				return nil
			case hash == req.Key.Hash:
				used = req.Key
			}
		}
		return nil
	})
	return used, err
}
