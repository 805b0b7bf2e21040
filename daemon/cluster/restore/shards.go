package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/feeder"
	"github.com/tidaldb/tidal/daemon/state"
)

// The parts of a backup with shards are at different indexes, see backup.Join. A member applies the log first to the
// replicated state, which determines the void records, the schemas and the placement at the target. Then it reads the log once
// more, for all shards.

// placeEverywhere returns the placement that puts each shard in view on all members of g; the zero Placement if there are none.
//
// A member fetches its shards before it first votes. So whichever majority elects the first leader has every shard on each
// of its disks. That leader then drops the surplus copies, as it would in any cluster.
//
// Each shard keeps its first entry, which is in no log of the new cluster. So a member without a copy fetches one, and never
// begins an empty one.
func placeEverywhere(view *state.View, g membership.Genesis) (shard.Placement, error) {
	p, err := apply.Placement(view)
	if err != nil || p.Version == 0 {
		return p, err
	}
	var members []ident.MemberID
	for _, m := range g.Members {
		members = append(members, m.ID)
	}
	p.Version++
	for i := range p.Shards {
		p.Shards[i].Members = members
	}
	return p, nil
}

func shardPart(number int) string { return backup.Numbered(backup.PartShard, uint64(number)) }

// lacksShardError reports that neither a full backup nor the log has the data with which a shard begins.
type lacksShardError struct {
	number, of int
	begin      uint64 // the index after which the shard was reset; 0: the backup has no copy of it
}

func (e *lacksShardError) Error() string {
	if e.begin > 0 {
		return fmt.Sprintf("shard %d was reset to the writes after index %d, which precedes this backup", e.number, e.begin)
	}
	return fmt.Sprintf("it lacks shard %d of %d", e.number, e.of)
}

// shards makes a copy of each shard.
type shards struct {
	from       attempt
	replicated *state.View     // at the target
	saved      shard.Placement // in the replicated state of the full backup
	placement  shard.Placement
	erase      command.Erase  // the user deletions that the replicated state has repeated
	at         state.Position // at which the new cluster begins
}

// beginsEmpty reports whether a shard is made from the log alone, and not from its copy in the full backup. That is so if it was
// created or reset since. One that a partial backup lacks stays empty.
func (s shards) beginsEmpty(number int, log *slog.Logger) (bool, error) {
	if slices.Contains(s.from.MissingShards, number) {
		return true, nil
	}
	begin := s.placement.Shards[number-1].Begin()
	copied := len(s.from.Part(shardPart(number))) > 0
	if copied && s.saved.Version > 0 && s.saved.Shards[number-1].Begin() == begin {
		return false, nil
	}
	voids, err := apply.VoidSpan(s.replicated)
	switch {
	case err != nil:
		return false, err
	case voids.After <= begin.Index && s.from.log.Reaches(begin.Index):
		return true, nil
	case !copied:
		return false, &lacksShardError{number: number, of: len(s.placement.Shards)}
	case slices.ContainsFunc(s.from.earlier, func(b backup.Backup) bool { return archive.StateIndex(b) <= begin.Index }):
		return false, &lacksShardError{number: number, begin: begin.Index}
	}
	// The writes that the reset dropped cannot be told from those that it kept. To refuse the restore would lose all later ones.
	log.Warn("a shard was reset to writes that precede the log in the store; it is restored with the earlier writes too", "shard", number, "reset_after", begin.Index)
	if s.placement.Shards[number-1].First.Index <= s.from.Index {
		return false, nil // The reset happened during the backup, whose copy may reflect it.
	}
	return false, errUnrepeatableReset
}

// create makes the copies, which are durable then. o configures their stores, except for the directory.
func (s shards) create(ctx context.Context, o state.Options, shardsDir string) (err error) {
	empty := make([]bool, len(s.placement.Shards))
	var unrepeatable []int
	for i := range empty {
		empty[i], err = s.beginsEmpty(i+1, o.Logger)
		if errors.Is(err, errUnrepeatableReset) {
			unrepeatable = append(unrepeatable, i+1)
		} else if err != nil {
			return err
		}
	}
	if len(unrepeatable) > 0 {
		return &unrepeatableResetsError{shards: unrepeatable}
	}

	if len(empty) == 0 {
		return nil
	}
	if err := o.FS.RemoveAll(shardsDir); err != nil {
		return fmt.Errorf("remove what an earlier attempt left: %w", err)
	}
	var stores []*state.Store // in the order of the shards
	defer func() {
		for _, store := range stores {
			err = errors.Join(err, store.Close()) // which flushes it
		}
	}()
	var copies []*feeder.Copy
	for n := 1; n <= len(empty); n++ {
		o.Dir = o.FS.PathJoin(shardsDir, strconv.Itoa(n))
		x := &feeder.Copy{Shard: n}
		store, err := s.open(ctx, o, n, empty[n-1])
		if err == nil {
			stores = append(stores, store)
			x.Copy, err = apply.NewCopy(store)
		}
		if err == nil && x.Applied() > s.from.of.Upto {
			err = fmt.Errorf("its copy is at index %d, which is beyond %d", x.Applied(), s.from.of.Upto)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", n, err)
		}
		copies = append(copies, x)
	}
	if err := s.advance(ctx, o, copies); err != nil {
		return err
	}
	for i, store := range stores {
		at := store.Position()
		at.Applied, at.Conf = s.at.Applied, s.at.Conf
		batch := store.NewBatch()
		if err := errors.Join(batch.Commit(at), batch.Close()); err != nil {
			return fmt.Errorf("shard %d: %w", i+1, err)
		}
	}
	return nil
}

// open makes the store of a shard in o.Dir, and opens it.
func (s shards) open(ctx context.Context, o state.Options, number int, empty bool) (*state.Store, error) {
	if !empty {
		return s.from.open(ctx, o, s.from.Part(shardPart(number)))
	}
	if err := durable.MkdirAll(o.FS, o.Dir, 0o700); err != nil {
		return nil, err
	}
	at := state.Position{Applied: s.placement.Shards[number-1].Begin(), Conf: s.at.Conf}
	if slices.Contains(s.from.MissingShards, number) {
		at.Applied = s.replicated.Position().Applied
	}
	if err := state.Create(o, at, func(*state.Batch) error { return nil }); err != nil {
		return nil, err
	}
	return state.Open(o)
}

// advance brings the copies to the target, and erases the users who were deleted after it.
func (s shards) advance(ctx context.Context, o state.Options, copies []*feeder.Copy) error {
	schemas, err := apply.LoadShardSchemas(s.replicated)
	if err != nil {
		return err
	}
	f := feeder.Feeder{Copies: copies, Placement: s.placement, Schemas: schemas}
	if !o.Foreground { // Otherwise file operations have a fixed order.
		f.Parallel = runtime.GOMAXPROCS(0)
	}
	f.Done = func(number int, err error) error {
		if err != nil {
			return fmt.Errorf("shard %d: %w", number, err)
		}
		return nil
	}
	upto := s.from.of.Upto
	after := upto
	for _, x := range copies {
		after = min(after, x.Applied())
	}
	err = s.from.log.Read(ctx, after, upto, withProgress(o.Logger, "shards", upto, func(entries []*pb.Entry) error {
		f.SkipIdle = entries[len(entries)-1].GetIndex() < upto // The last batch stores the schemas in any case.
		_, err := f.FeedFrom(s.replicated, entries)
		return err
	}))
	if err != nil || len(s.erase.Users) == 0 {
		return err
	}

	for _, x := range copies {
		if err := x.Erase(s.erase, schemas); err != nil {
			return fmt.Errorf("shard %d: %w", x.Shard, err)
		}
	}
	return nil
}
