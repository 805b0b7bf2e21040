package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/shard"
	"github.com/tidaldb/tidal/daemon/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
)

// The parts of a backup with shards are at different indexes, see backup.Join. A member applies the log of the backup first to
// the replicated state, which determines the void records, and then to each shard that it is to hold.

// Copies says which copies of shards a restore makes, and where. The zero value makes none.
type Copies struct {
	Of  ident.MemberID // the member that is restored
	Dir string         // gets shard N in Dir/N, as package copies expects it; what was there is deleted
}

// replay calls each with the log entries of the backup that follow the position of store.
func (b *Backup) replay(ctx context.Context, store *state.Store, each func([]*pb.Entry) error) (err error) {
	files, at := b.Part(backup.PartLog), store.Position().Applied.Index
	if len(files) != 1 {
		return fmt.Errorf("it has %d files of the log, expected 1", len(files))
	}
	log, ok := snapshot.ParseEntries(files[0].Name)
	if !ok || at < log.After || at > log.Last || log.Last != b.Index {
		return fmt.Errorf("its log, %s, does not lead from index %d to %d", files[0].Name, at, b.Index)
	}
	if err := backup.Read(ctx, b.from, files[0], io.Discard); err != nil { // no damaged entry is applied
		return err
	}
	r, err := backup.Stored(b.from).Open(ctx, files[0])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	return log.Read(r, func(entries []*pb.Entry) error {
		entries = slices.DeleteFunc(entries, func(e *pb.Entry) bool { return e.GetIndex() <= at })
		if len(entries) == 0 || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return each(entries)
	})
}

// advance brings the replicated state to the index of the backup.
func (b *Backup) advance(ctx context.Context, store *state.Store) error {
	m, err := apply.New(store)
	if err != nil {
		return err
	}
	return b.replay(ctx, store, func(entries []*pb.Entry) error { return m.Apply([]*apply.Run{{Entries: entries}}) })
}

// place returns the placement of the shards in view on the members of g; the zero Placement if there are none.
//
// Each shard keeps its first entry, which is in no log of the new cluster. So a member without a copy fetches one, and never
// begins an empty one.
func (b *Backup) place(view *state.View, g membership.Genesis) (shard.Placement, error) {
	p, err := apply.Placement(view)
	if err != nil || p.Version == 0 {
		return p, err
	}
	var members []ident.MemberID
	for _, m := range g.Members {
		members = append(members, m.ID)
	}
	p.Version++
	for i, s := range shard.New(len(p.Shards), members, shard.Wanted(b.ShardCopies, len(members))).Shards {
		if len(b.Part(shardPart(i+1))) == 0 {
			return p, fmt.Errorf("it lacks shard %d of %d", i+1, len(p.Shards))
		}
		p.Shards[i].Members = s.Members
	}
	return p, nil
}

func shardPart(number int) string { return backup.Numbered(backup.PartShard, uint64(number)) }

// shards makes the copies of one member.
type shards struct {
	from       *Backup
	replicated *state.View // at the index of the backup
	placement  shard.Placement
	at         state.Position // at which the new cluster begins
}

// create makes the copies, which are durable then. o configures their stores, except for the directory.
func (s shards) create(ctx context.Context, o state.Options, c Copies) error {
	held := s.placement.HeldBy(c.Of)
	if len(held) == 0 {
		return nil
	}
	if err := o.FS.RemoveAll(c.Dir); err != nil {
		return fmt.Errorf("remove what an earlier attempt left: %w", err)
	}
	for _, n := range held {
		o.Dir = o.FS.PathJoin(c.Dir, strconv.Itoa(n))
		if err := s.createOne(ctx, o, n); err != nil {
			return fmt.Errorf("shard %d: %w", n, err)
		}
	}
	return nil
}

func (s shards) createOne(ctx context.Context, o state.Options, number int) (err error) {
	store, err := s.from.open(ctx, o, s.from.Part(shardPart(number)))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }() // which flushes it
	if err := s.advance(ctx, store, number); err != nil {
		return err
	}
	at := store.Position()
	at.Applied, at.Conf = s.at.Applied, s.at.Conf
	batch := store.NewBatch()
	return errors.Join(batch.Commit(at), batch.Close())
}

// advance brings the copy of a shard to the index of the backup.
func (s shards) advance(ctx context.Context, store *state.Store, number int) error {
	schemas, err := apply.LoadSchemas(s.replicated)
	if err != nil {
		return err
	}
	c, err := apply.NewCopy(store)
	if err != nil {
		return err
	}
	return s.from.replay(ctx, store, func(entries []*pb.Entry) error {
		last := entries[len(entries)-1]
		voids, err := apply.Voids(s.replicated, entries[0].GetIndex(), last.GetIndex()+1)
		if err != nil {
			return err
		}
		return c.Replay(entries, voids, schemas, s.placement, number)
	})
}
