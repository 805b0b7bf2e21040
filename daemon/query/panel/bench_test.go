package panel

import (
	"encoding/binary"
	"flag"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

var benchUsers = flag.Int("panel.users", 300_000, "the number of users, and of items, in BenchmarkShop")

// shop writes the histories of users to a store on disk, without applying a log.
type shop struct {
	b            *testing.B
	store        *state.Store
	rng          *rand.Rand
	users, items int
	now          int64 // Unix ms
}

// newShop returns a shop whose users have sent so many signals each during a week.
func newShop(b *testing.B, users, items, signals int) *shop {
	opts := state.Options{FS: vfs.Default, Dir: b.TempDir() + "/state"}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	check(b, state.Create(opts, pos, func(batch *state.Batch) error {
		batch.Set(entity.GenerationsKey(collection(0).ID), new(entity.Generations).Append(nil))
		return nil
	}))
	store, err := state.Open(opts)
	check(b, err)

	s := &shop{b: b, store: store, rng: rand.New(rand.NewPCG(1, 2)), users: users, items: items, now: 1_760_000_000_000}
	for first := 0; first < users; first += 1000 {
		s.commit(func(batch *state.Batch) {
			for n := first; n < min(first+1000, users); n++ {
				var record []byte
				for range signals {
					record = s.appendSignal(record, s.now-s.rng.Int64N(7*24*time.Hour.Milliseconds()))
				}
				if signals > 16 {
					record, err = entity.MergeArrivals(record)
					check(b, err)
				}
				batch.Set(s.key(n), record)
			}
		})
	}

	// After a restart, the histories are on disk.
	check(b, store.Close())
	s.store, err = state.Open(opts)
	check(b, err)
	b.Cleanup(func() { check(b, s.store.Close()) })
	return s
}

func (s *shop) commit(fill func(*state.Batch)) {
	batch := s.store.NewBatch()
	fill(batch)
	pos := s.store.Position()
	pos.Applied.Index++
	check(s.b, batch.Commit(pos))
	check(s.b, batch.Close())
}

// user returns the hash of user n. The hashes ascend, so that the store is quick to write.
func (s *shop) user(n int) (user entity.User) {
	step := math.MaxUint64 / uint64(s.users)
	binary.BigEndian.PutUint64(user[:], uint64(n)*step+uint64(n)*0x9e3779b97f4a7c15%step)
	return user
}

func (s *shop) key(n int) []byte {
	return entity.AppendInteractionsKey(nil, collection(0).ID, 0, s.user(n))
}

// popularItem draws an item by Zipf's law.
func (s *shop) popularItem() uint32 {
	rank := int(10 * (math.Pow(float64(s.items)/10+1, s.rng.Float64()) - 1))
	return uint32(1 + rank*1_000_003%s.items)
}

func (s *shop) appendSignal(record []byte, at int64) []byte {
	return entity.AppendArrival(record, entity.Interaction{Item: s.popularItem(), At: at, Meaning: entity.Interest}, at)
}

func (s *shop) shape() shape { return shapeOf(entity.DefaultPanelEntries, 0, math.MaxInt64) }

func (s *shop) build() *recommend.Panel {
	view := s.store.NewView()
	p, err := build(view, collection(0).ID, s.shape(), math.MaxInt)
	check(s.b, err)
	check(s.b, view.Close())
	return p
}

// benchmarkUpdate measures the update of one user, among 2,000 that have sent a signal.
func (s *shop) benchmarkUpdate(b *testing.B, p *recommend.Panel) {
	const users = 2000
	for b.Loop() {
		b.StopTimer()
		var changes []change
		s.commit(func(batch *state.Batch) {
			for range users {
				n := s.rng.IntN(s.users)
				s.now++
				write := state.Write{Op: state.OpAppend, Key: s.key(n), Value: s.appendSignal(nil, s.now)}
				batch.Append(write.Key, write.Value)
				changes = appendChanges(changes, 0, write)
			}
		})
		view := s.store.NewView()
		b.StartTimer()

		check(b, update(view, collection(0).ID, s.shape(), changes, p, new(sync.Mutex)))
		check(b, view.Close())
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*users), "µs/user")
}

func memoryStats() (stats runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats
}

// BenchmarkShop has many users with three interests each.
func BenchmarkShop(b *testing.B) {
	s := newShop(b, *benchUsers, *benchUsers, 3)
	var p *recommend.Panel
	b.Run("build", func(b *testing.B) {
		before := memoryStats()
		for b.Loop() {
			p = s.build()
		}
		after := memoryStats()
		b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/float64(b.N)/1e6, "allocated-MB")
		b.ReportMetric(float64(int64(after.HeapAlloc-before.HeapAlloc))/1e6, "kept-MB")
		b.ReportMetric(float64(p.Bytes())/1e6, "counted-MB")
	})
	if p == nil {
		p = s.build()
	}

	for _, given := range []struct {
		name  string
		items int
	}{{"like", 1}, {"personal", 3}} {
		b.Run(given.name, func(b *testing.B) {
			for b.Loop() {
				r := recommend.Request{Like: given.items == 1}
				for range given.items {
					r.Given = append(r.Given, recommend.Given{Item: s.popularItem()})
				}
				ranking := p.Rank(r, &recommend.Neighbours{})
				_ = slices.Collect(ranking.All())
				ranking.Release()
			}
		})
	}
	b.Run("update", func(b *testing.B) { s.benchmarkUpdate(b, p) })
}

// BenchmarkBusy has few users with long histories.
func BenchmarkBusy(b *testing.B) {
	s := newShop(b, 20_000, 5000, 400)
	s.benchmarkUpdate(b, s.build())
}
