package replay

import (
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// shards has one copy of each shard, from the first placement on.
type shards []*apply.Copy

// follow applies an entry, which the replicated state has applied, to every copy.
func (s *shards) follow(p *player, e *pb.Entry) (err error) {
	view := p.stores[0].NewView()
	defer func() { err = errors.Join(err, view.Close()) }()
	placement, err := apply.Placement(view)
	if err != nil {
		return err
	}
	at := ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()}
	if len(*s) < len(placement.Shards) {
		return s.create(p, len(placement.Shards), at)
	}
	schemas, err := shardSchemas(view)
	if err != nil {
		return err
	}
	voids, err := apply.Voids(view, at.Index, at.Index+1)
	if err != nil {
		return err
	}
	for i, c := range *s {
		var effects []apply.Effect
		err := apply.Effects(e, voids[at.Index], schemas, func(slot int, x apply.Effect) {
			if slot == apply.AllSlots || placement.Of(byte(slot)) == i+1 {
				effects = append(effects, x)
			}
		})
		if err == nil {
			err = c.Apply(effects, schemas, at)
		}
		for behind := true; behind && err == nil; {
			behind, err = c.Index(schemas)
		}
		if err == nil {
			err = describeCopy(p, i+1)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", i+1, err)
		}
	}
	return nil
}

func (s *shards) create(p *player, count int, at ident.EntryID) error {
	for range count {
		store, err := p.create(state.Position{Applied: at, Conf: &pb.ConfState{Voters: []uint64{1}}}, func(*state.Batch) error { return nil })
		if err != nil {
			return err
		}
		c, err := apply.NewCopy(store)
		if err != nil {
			return err
		}
		*s = append(*s, c)
	}
	return nil
}

func describeCopy(p *player, number int) error {
	store := p.stores[number]
	digest := store.Position().Digest
	derived, err := derivedSums(store)
	p.fact(fmt.Sprint("shard ", number), "%.16s interactions %.8s %s", apply.CopySum(digest), digest.Sums[entity.SumInteractions], derived)
	return err
}
