package panel

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// panelOf returns the panel for the first user, in a store that has the items whose number modulo shards is shard.
func panelOf(t *testing.T, users [][]uint32, shard, shards uint32) *Panel {
	o, salt := state.Options{FS: vfs.NewMem(), Dir: "/state"}, entity.Salt{1}
	at := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	check(t, state.Create(o, at, func(b *state.Batch) error {
		b.Set(entity.SaltKey(), salt[:])
		b.Set(entity.GenerationsKey(1), (&entity.Generations{Current: 7}).Append(nil))
		for u, items := range users {
			var record []byte
			for _, n := range slices.Backward(items) {
				if n%shards == shard {
					record, _ = entity.Interact(record, n, entity.MaxInteractions)
				}
			}
			if record != nil {
				b.Set(entity.AppendInteractionsKey(nil, 1, 7-uint32(u%2), salt.User(fmt.Sprint(u))), record)
			}
		}
		return nil
	}))
	store, err := state.Open(o)
	check(t, err)
	view := store.NewView()
	t.Cleanup(func() {
		view.Close()
		store.Close()
	})
	p, err := Read(view, 1, "0")
	check(t, err)
	return p
}

// With more users than are sampled, and more similar ones than count, shards give each item the score and the reasons that one
// store gives it, although the first users of each shard are other ones.
func TestRankShard_EqualsRank(t *testing.T) {
	t.Parallel()
	const shards = 4
	rng := rand.New(rand.NewPCG(1, 2))
	users := make([][]uint32, 3000)
	for n := range uint32(24) { // in each shard in turn, so that equally strong reasons have the same order
		users[0] = append(users[0], shards+n)
	}
	for u := 1; u < len(users); u++ {
		for _, n := range rng.Perm(150)[:1+rng.IntN(12)] {
			users[u] = append(users[u], uint32(n+1))
		}
	}
	whole := panelOf(t, users, 0, 1)
	var parts []*Panel
	for s := range uint32(shards) {
		parts = append(parts, panelOf(t, users, s, shards))
	}
	for _, like := range []bool{false, true} {
		var overlaps []recommend.Overlap
		for _, p := range parts {
			if like {
				p.Like(p.Items)
				whole.Like(whole.Items)
			}
			o, err := p.Overlap()
			check(t, err)
			for i := range o.Items {
				o.Items[i] = fmt.Sprint(p.Items[i])
			}
			overlaps = append(overlaps, o)
		}
		n := recommend.Combine(overlaps)
		got, want := map[recommend.Scored]string{}, map[recommend.Scored]string{}
		for range 2 { // the first round finds Best
			clear(got)
			for _, p := range parts {
				r, err := p.RankShard(&n)
				check(t, err)
				n.Best = max(n.Best, r.Best)
				for x := range r.All() {
					got[x] = fmt.Sprint(n.Because(fmt.Sprint(x.Number), r.UsersOf(x.Number)))
				}
			}
		}
		r, err := whole.Rank()
		check(t, err)
		for x := range r.All() {
			want[x] = fmt.Sprint(r.Because(x.Number))
		}
		if len(n.Users) != recommend.MaxSimilar || !maps.Equal(got, want) {
			t.Errorf("like %t: %d neighbours give\n%v\nwant\n%v", like, len(n.Users), got, want)
		}
	}
}
