package data

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/proxy"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// PatchRequest asks to replace the attributes of an item by a function of them, or to write a record on a condition.
type PatchRequest struct {
	Collection, ID string
	// Change returns the new attributes, in canonical form like the present ones. It may be called several times.
	Change func(attrs []byte) ([]byte, error)
	// Record is written instead if Change is nil. Collection and ID are then those of TargetOf, and their target need not exist.
	Record command.Record
	// Check refuses the request by the version that the write would replace, which is 0 if there is none. nil: there is no condition.
	Check func(version uint64) error
	// Key makes a repetition take effect once; nil: none. Its Body must be a hash of the request, because the result can differ.
	Key *command.Key
	// Hasher has made the Hash of Key.
	Hasher *command.Hasher
}

// turns let the patches of an item run one after the other, which would otherwise invalidate each other. Items share them by hash.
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

// Patch changes an item atomically, on the leader. The log gets an ordinary item record with the result. Errors: *api.Problem if the
// item is written too often, and those of Item, of req.Change, of req.Check and of Write.
func (d *Data) Patch(ctx context.Context, req PatchRequest) (proxy.Written, error) {
	wait, err := d.beginPatch(ctx, req)
	if err != nil {
		return proxy.Written{}, err
	}
	return wait()
}

// beginPatch tries a patch until it is queued. Its turn ends then, so the barrier of the next patch can share an entry with it.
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

// contended refuses a request that has had no effect, and may succeed later.
func contended(format string, args ...any) *api.Problem {
	p := api.NewProblem(api.CodeOverloaded, fmt.Sprintf(format, args...))
	p.RetryAfterMS = 100
	return p
}

// tryPatch is one attempt. Error: errWritten calls for another.
func (d *Data) tryPatch(ctx context.Context, item watched, req PatchRequest) (wait func() (proxy.Written, error), err error) {
	w, err := d.watch(ctx, item)
	if err != nil {
		return nil, err
	}
	defer d.watches.remove(w)
	read := Read{MinIndex: w.barrier.Index}
	if req.Key != nil { // a repetition gets the first outcome, even if the item is gone by now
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
	if err != nil {
		return nil, err
	}
	wait, _, err = d.beginUnwritten(ctx, w, req.Key, []string{req.ID}, func(string) command.Record { return req.Record })
	return wait, err
}

// current returns the version of the target of req, and its attributes if it is an item. The version is 0 if the target does not
// exist, which is an error only for req.Change.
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

// usedKey returns the key under which the state has a receipt for req, or nil. That is the key of req even if it was used for another
// request, but that of another secret only for the same request. The write itself needs no other keys, because the patches of an item
// take turns.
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
