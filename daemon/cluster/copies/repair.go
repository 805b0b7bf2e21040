package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"syscall"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
)

// errDamaged: a scrub has found that a copy is no longer as it was written.
var errDamaged = errors.New("its data is damaged")

// repairs finds damaged copies, and changes copies at the request of an operator.
type repairs struct{ m *Manager }

// scrubAgain scrubs the copies again and again, until ctx ends.
func (r repairs) scrubAgain(ctx context.Context) {
	const turns = 7 // members that start together do not scrub together
	o, pace := &r.m.opts, r.m.opts.Scrub.WithDefaults()
	schedule := integrity.Schedule{Pace: pace, Nth: int(o.Self() % turns), Members: turns, Last: o.Scrubbed, Now: o.Now, Logger: o.Logger}
	schedule.Run(ctx, func() bool {
		r.Scrub(ctx, pace.Rate) // A damaged copy is replaced, and its replacement is verified.
		return ctx.Err() == nil && len(r.m.all()) > 0
	})
}

// Scrub reads the copies back from the disk, one after the other, at most rate bytes per second; below 1: no limit. A
// damaged copy serves nothing, and stays on the disk until one of another member has arrived.
func (r repairs) Scrub(ctx context.Context, rate int64) {
	for _, h := range r.m.all() {
		if !h.alive() {
			continue
		}
		pass, cancel := context.WithCancel(h.open) // its view would keep the copy from being closed
		stop := context.AfterFunc(ctx, cancel)
		err := new(integrity.Scrubber).Scrub(pass, h.store, rate, r.m.opts.Now, func(int) {})
		switch _, ofCall := errors.AsType[syscall.Errno](err); {
		case err == nil, pass.Err() != nil:
		case ofCall: // the data may be sound, and the last that there is
			r.m.opts.Logger.Error("copy of a shard not scrubbed; it serves until another one has arrived", slog.Int("shard", h.number), slog.Any("err", err))
			h.refetch.Store(true)
		default:
			r.m.fail(h, fmt.Errorf("%w: %w", errDamaged, err))
		}
		stop()
		cancel()
	}
}

// Refetch has this member's copy of a shard replaced by that of another member. It serves until that has arrived, which
// done reports. A restart ends the attempt.
func (r repairs) Refetch(number int) (done func() bool) {
	old := find(r.m.all(), number)
	if old != nil {
		old.refetch.Store(true)
	}
	return func() bool {
		h := find(r.m.all(), number)
		return h != nil && h != old && h.alive() && !h.refetch.Load()
	}
}

// Newest returns the highest index that a copy on this disk reflects; 0: there is none. The replica may be closed.
func (r repairs) Newest() (index uint64, err error) {
	r.m.turn.Lock()
	defer r.m.turn.Unlock()
	if err := r.m.load(); err != nil {
		return 0, err
	}
	for _, h := range r.m.all() {
		if h.store != nil {
			index = max(index, h.applied())
		}
	}
	return index, nil
}

// Salvage returns apply.Salvage of the sound copy that is furthest beyond the entry at index last, or nil if none is beyond it.
// REQUIRES: Newest has succeeded, and the replica is closed.
func (r repairs) Salvage(last uint64) (payloads [][]byte, err error) {
	r.m.turn.Lock()
	defer r.m.turn.Unlock()
	ahead := slices.DeleteFunc(r.m.all(), func(h *held) bool { return !h.alive() || h.applied() <= last })
	if len(ahead) == 0 {
		return nil, nil
	}

	newest := slices.MaxFunc(ahead, func(a, b *held) int { return cmp.Compare(a.applied(), b.applied()) })
	view := newest.store.NewView()
	defer closing.Into(&err, view)
	return apply.Salvage(view, last, ident.MakeStamp(r.m.opts.Now().UnixMilli()))
}

// Skip lets copies continue after the entry to, although they lack entries before it: a recovery has found that the log is
// lost up to there. Other members cannot help: their logs end earlier, so their copies cannot continue either.
// REQUIRES: Newest has succeeded, and the replica is closed.
func (r repairs) Skip(to ident.EntryID, p shard.Placement) (err error) {
	r.m.turn.Lock()
	defer r.m.turn.Unlock()
	for i, s := range p.Shards {
		h := find(r.m.all(), i+1)
		if h == nil || !h.alive() || h.applied() < s.First.Index {
			continue
		}
		if h.applied() < to.Index {
			err = cmp.Or(err, h.copy.Apply(nil, nil, to))
		}
		_, failed := h.store.Flush()
		err = cmp.Or(err, failed)
	}
	return err
}
