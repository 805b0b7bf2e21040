package copies

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/feeder"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A shard copy can catch up from any member's log. Members truncate their logs at different times, so a peer
// may still have the entries that a stale copy lacks, or even the shard's entire history.

// errNoLog means that no responding member has the next entry that a copy needs.
var errNoLog = errors.New("no log reaches back to the copy")

// LongestLog returns the entry just before the start of the longest log among the responding members.
func (m *Manager) LongestLog(ctx context.Context) (base ident.EntryID, err error) {
	var errs []error
	for _, id := range m.opts.Members() {
		reply, err := m.opts.ReadLog(ctx, id, peer.LogRequest{})
		if err != nil {
			errs = append(errs, err)
		} else if base.Index == 0 || reply.Prev.Index < base.Index {
			base = reply.Prev
		}
	}
	if base.Index == 0 {
		return base, fmt.Errorf("find the longest log: %w", errors.Join(errs...))
	}
	return base, nil
}

// replay calls each with the entries in (after, upto] and their void records, in order, from whichever logs
// have them. It returns errNoLog if no log does.
func (o *Options) replay(ctx context.Context, after, upto uint64, each func([]*pb.Entry, map[uint64]entity.Void) error) error {
	read := func(from ident.MemberID, upto uint64) (peer.LogReply, bool) {
		reply, err := o.ReadLog(ctx, from, peer.LogRequest{After: after, Upto: upto})
		return reply, err == nil && reply.Prev.Index == after && len(reply.Entries) > 0
	}
	var source ident.MemberID
	for after < upto {
		var reply peer.LogReply
		found := false
		if source != 0 {
			reply, found = read(source, upto)
		}
		for members := o.Members(); !found && len(members) > 0; members = members[1:] {
			source = members[0]
			reply, found = read(source, after+1) // a log that begins later sends nothing for this range
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if !found {
			return errNoLog
		}
		voids := make(map[uint64]entity.Void, len(reply.Voids))
		for index, record := range reply.Voids {
			void, err := entity.DecodeVoid(record)
			if err != nil {
				return fmt.Errorf("read the log of member %s: %w", source, err)
			}
			voids[index] = void
		}
		if err := each(reply.Entries, voids); err != nil {
			return err
		}
		after += uint64(len(reply.Entries))
	}
	return nil
}

// behind reports whether the copy is intact, but its next entry is no longer in this member's log.
func (h *held) behind() bool {
	err := h.failed.Load()
	return err != nil && errors.Is(*err, errBehind)
}

// catchUp updates the stale copy h from other members' logs, and puts it back in service. Progress is kept
// after an error. It returns errNoLog if no log has the entries.
func (m *Manager) catchUp(ctx context.Context, h *held) error {
	was := h.applied()
	// Stop at the last entry whose placement has been checked, because a later one may reset the shard.
	err := m.opts.replay(ctx, was, m.applied.Load(), func(entries []*pb.Entry, voids map[uint64]entity.Void) error {
		return m.whileHeld(h, func() error {
			_, err := m.feeder(h).Feed(entries, voids)
			return err
		})
	})
	if err != nil {
		return err
	}
	return m.whileHeld(h, func() error {
		if _, err := h.store.Flush(); err != nil { // After a crash, the local log could not replay these entries.
			return err
		}
		h.failed.Store(nil)
		m.opts.Logger.Info("copy of a shard caught up from another log", slog.Int("shard", h.number), slog.Uint64("first", was+1), slog.Uint64("index", h.applied()))
		return nil
	})
}

// whileHeld loads the current schemas and calls change, unless h has been closed. If change fails, the copy
// is marked as failed.
func (m *Manager) whileHeld(h *held, change func() error) error {
	m.turn.Lock()
	defer m.turn.Unlock()
	r, err := m.opts.Replica()
	err = errors.Join(err, h.open.Err())
	if err != nil {
		return err
	}
	view := r.View()
	if err := errors.Join(m.loadSchemas(view), view.Close()); err != nil {
		return err
	}
	err = change()
	if err != nil {
		h.failed.Store(&err)
	}
	return err
}

// rebuild builds a copy of shard n from the logs alone, and stages it like a fetched copy. It returns
// errNoLog if no log reaches back far enough.
func (m *Manager) rebuild(ctx context.Context, r Replica, n int) error {
	view := r.View()
	now := view.Position()
	p, err := apply.Placement(view)
	var schemas apply.Schemas
	if err == nil {
		schemas, err = apply.LoadShardSchemas(view)
	}
	if err := errors.Join(err, view.Close()); err != nil {
		return err
	}
	if n > len(p.Shards) {
		return errNoLog // the state was replaced by an older one
	}
	o, begin := &m.opts, p.Shards[n-1].Begin()
	dir := o.dir(n) + replaying
	var store *state.Store
	c := &feeder.Copy{Shard: n}
	f := feeder.Feeder{Copies: []*feeder.Copy{c}, Placement: p, Schemas: schemas}
	open := func() (err error) { // Open lazily, because a lost shard is retried every second.
		if store != nil {
			return nil
		}
		if err := o.createIn(dir, state.Position{Applied: begin, Conf: now.Conf}); err != nil {
			return err
		}
		store, err = state.Open(o.store(dir))
		if err == nil {
			c.Copy, err = apply.NewCopy(store)
		}
		return err
	}
	err = o.replay(ctx, begin.Index, now.Applied.Index, func(entries []*pb.Entry, voids map[uint64]entity.Void) error {
		if o.below(1) {
			return fmt.Errorf("the disk is full: a rebuild must leave %d bytes free", o.Reserve())
		}
		if err := open(); err != nil {
			return err
		}
		_, err := f.Feed(entries, voids)
		return err
	})
	if err == nil {
		err = open()
	}
	if store == nil {
		return err
	}
	if err == nil {
		_, err = store.Flush()
	}
	err = errors.Join(err, store.Close())
	if err != nil {
		return errors.Join(err, o.FS.RemoveAll(dir))
	}
	o.Logger.Info("copy of a shard rebuilt from the log", slog.Int("shard", n), slog.Uint64("first", begin.Index+1), slog.Uint64("index", now.Applied.Index))
	return o.FS.Rename(dir, o.dir(n)+received)
}
