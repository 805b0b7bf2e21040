package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	files "github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// reportDelay is how old a report of copies can be when it arrives.
const reportDelay = time.Second

// maxShards is the largest number of shards in a run.
const maxShards = 4

// clips is the sharded collection of a run.
const clips = "clips"

// shards writes to a sharded collection, if Options.Shards is set, and knows what each copy must contain.
//
// Copies of a shard at the same index have the same digest, which is that of the reference. guarantee.go checks where the entries are.
type shards struct {
	c   *cluster
	rng *rand.Rand // its own, so that runs without shards stay what they were

	placement shard.Placement // in force, according to the reference
	refs      []*reference    // of shard i+1
	declared  bool
	asked     *reconfig.Request // the change that makes the shards; nil: none is under way
	at        *member           // the leader that was asked, in that life
	life      uint64

	disks map[uint64]*sharded // by machine
	guarantee
	ends []uint64 // reused by check
}

// reference is a copy of a shard on a disk without faults.
type reference struct {
	store *state.Store
	copy  *apply.Copy
	sums  []sumAt // ascending
}

// sumAt is the digest of a shard from an index on.
type sumAt struct {
	index uint64
	sum   state.Sum
}

// sharded is what the disk of a machine is known to have.
type sharded struct {
	first, last uint64                // of the log
	copies      [maxShards + 1]uint64 // up to which index each shard is stored, by number; 0: there is no copy
}

func (s *shards) diskOf(m *member) *sharded {
	if s.disks[m.id] == nil {
		s.disks[m.id] = &sharded{}
	}
	return s.disks[m.id]
}

func newShards(c *cluster) shards {
	s := shards{c: c, rng: rand.New(rand.NewPCG(c.number, 2)), disks: map[uint64]*sharded{}, guarantee: guarantee{lost: map[uint64]loss{}}}
	if c.opts.Shards {
		c.after(c.plan.election(), func() { c.shards.think() })
	}
	return s
}

// outlastCompactions changes a plan so that logs are compacted several times during an absence, and no other member takes the copies
// over meanwhile. Only the retention of the log protects the writes then.
func (p *plan) outlastCompactions() {
	p.firstSegment, p.segment = 4<<10, 4<<10
	p.retention.LogBytes, p.retention.PinBytes = 1<<10, 1<<20
	p.recopyAfter = 40 * p.election()
}

// think makes the shards, then the collection, and then writes to it.
func (s *shards) think() {
	c := s.c
	c.after(c.plan.opEvery/2+time.Duration(s.rng.Int64N(int64(c.plan.opEvery))), s.think)
	if !c.healed && s.placement.Version > 0 {
		s.fault(c.members[s.rng.IntN(len(c.members))])
	}
	m := c.leader()
	if m == nil || c.healed || c.now < m.pausedUntil || m.refuses() || len(c.oracle.chosen) == 0 {
		return
	}
	if s.placement.Version == 0 {
		s.place(m)
		return
	}
	var w command.Write
	if !s.declared {
		w.Records = append(w.Records, command.Collection{Name: clips, Schema: entity.DefaultCollection().Schema, Sharded: true})
	}
	for range 1 + s.rng.IntN(4) {
		w.Records = append(w.Records, s.record())
	}
	if _, err := m.driver.Write(command.EncodeWrite(w), consensus.AckQuorum); err == nil {
		c.note(m.id, "sharded write", uint64(len(w.Records)))
	}
	m.look()
}

// fault adds to the faults of all runs those that lose writes of shards in combination: absences during which logs could be
// compacted, lost copies and lost disks.
func (s *shards) fault(m *member) {
	c := s.c
	switch s.rng.IntN(150) {
	case 0, 1:
		s.loseCopy(m)
	case 2:
		if c.kill(m, time.Duration(5+s.rng.IntN(20))*c.plan.election()) {
			c.sometimes("long absence")
		}
	case 3, 4:
		if c.wipe(m, c.plan.election()) && slices.ContainsFunc(c.members, func(o *member) bool { return o != m && c.belongs(o) && !o.up() }) {
			c.sometimes("disk lost during an absence")
		}
	}
}

func (s *shards) record() command.Record {
	item := itemName(s.rng.IntN(40))
	switch n := s.rng.IntN(10); {
	case n < 5:
		return command.Signal{Collection: clips, Item: item, Type: "view", Milli: 1000 * uint64(1+n)}
	case n < 8:
		return command.Item{Collection: clips, ID: item, Attrs: fmt.Appendf(nil, `{"pad":"%*s"}`, s.rng.IntN(300), "")}
	case n < 9:
		return command.HardNeg{Collection: clips, Item: item, User: userName(s.rng.IntN(users)), Hide: true}
	}
	return command.Delete{Collection: clips, ID: item}
}

// place has the leader make the shards: first the capability, then the placement.
func (s *shards) place(m *member) {
	if s.asked != nil && s.life == s.at.life {
		select {
		case <-s.asked.Done():
		default:
			return
		}
	}
	view := s.c.oracle.store.NewView()
	features, err := apply.Features(view)
	m.close(view)
	if err != nil {
		s.c.violated("reference: %w", err)
	}
	changes := m.process.Changes()
	if features.Has(ident.CapShards) {
		s.asked, err = changes.BeginPlace(reconfig.ShardOptions{Count: 1 + s.rng.IntN(maxShards)})
	} else {
		s.asked, err = changes.BeginActivate(ident.CapShards)
	}
	if s.at, s.life = m, m.life; err != nil {
		s.asked = nil
	}
	m.reconcile()
}

// take has the reference apply an entry that the oracle's replicated state has just applied.
func (s *shards) take(e *pb.Entry) error {
	if !s.c.opts.Shards {
		return nil
	}
	view := s.c.oracle.store.NewView()
	defer view.Close()
	p, err := apply.Placement(view)
	if err != nil || p.Version == 0 {
		return err
	}
	for s.placement = p; len(s.refs) < len(p.Shards); {
		r, err := newReference(p.Shards[len(s.refs)].First, view.Position().Conf)
		if err != nil {
			return err
		}
		s.refs = append(s.refs, r)
	}
	schemas, err := apply.LoadShardSchemas(view)
	if err != nil {
		return err
	}
	s.declared = schemas[clips] != nil
	voids, err := apply.Voids(view, e.GetIndex(), e.GetIndex()+1)
	if err != nil {
		return err
	}
	effects := make([][]apply.Effect, len(s.refs))
	err = apply.Effects(e, voids[e.GetIndex()], schemas, func(slot int, x apply.Effect) {
		for i := range effects {
			if slot == apply.AllSlots || p.Of(byte(slot)) == i+1 {
				effects[i] = append(effects[i], x)
			}
		}
	})
	if err != nil {
		return err
	}
	for i, r := range s.refs {
		if len(effects[i]) == 0 {
			continue
		}
		if err := r.copy.Apply(effects[i], schemas, entryID(e)); err != nil {
			return err
		}
		r.sums = append(r.sums, sumAt{e.GetIndex(), apply.CopySum(r.store.Position().Digest)})
	}
	return nil
}

func newReference(first ident.EntryID, conf *pb.ConfState) (*reference, error) {
	o := state.Options{FS: simfs.New(), Dir: "/copy", Foreground: true, CacheBytes: 1 << 20}
	err := state.Create(o, state.Position{Applied: first, Conf: conf}, func(*state.Batch) error { return nil })
	if err != nil {
		return nil, err
	}
	r := &reference{}
	if r.store, err = state.Open(o); err == nil {
		r.copy, err = apply.NewCopy(r.store)
	}
	return r, err
}

func (s *shards) close() {
	for _, r := range s.refs {
		_ = r.store.Close()
	}
}

// sumAt returns the digest of the shard at an index.
func (r *reference) sumAt(index uint64) state.Sum {
	for _, x := range slices.Backward(r.sums) {
		if x.index <= index {
			return x.sum
		}
	}
	return state.Sum{}
}

// looked takes note of what a member has on its disk, and compares its copies with the reference.
func (s *shards) looked(m *member) {
	if s.placement.Version == 0 || !m.serving() || m.bereft != nil {
		return
	}
	d := s.diskOf(m)
	if m.replica.FirstIndex() > s.placement.Shards[0].First.Index+1 {
		s.c.sometimes("log compacted with shards")
	}
	copies := m.process.Copies()
	for n := range s.refs {
		if d.copies[n+1] == 0 {
			continue
		}
		_, gone := m.disk.Stat(copyDir(n + 1))
		if _, err := m.disk.Stat(copyDir(n+1) + ".next"); gone != nil && err != nil {
			d.copies[n+1] = 0
			s.c.sometimes("copy given up")
		}
	}
	for _, x := range copies.Reports() {
		if d.copies[x.Shard] == 0 && x.Durable > s.placement.Shards[x.Shard-1].First.Index {
			s.c.sometimes("copy fetched")
		}
		d.copies[x.Shard] = x.Durable
		if m.damaged || m.trouble != nil {
			continue
		}
		err := copies.Read(context.Background(), x.Shard, 0, 0, func(view *state.View) error {
			at := view.Position()
			if have, want := apply.CopySum(at.Digest), s.refs[x.Shard-1].sumAt(at.Applied.Index); have != want {
				return fmt.Errorf("it has the digest %s at %s, want %s", have, at.Applied, want)
			}
			return nil
		})
		if err != nil {
			s.c.violated("member %d, copy of shard %d: %w", m.id, x.Shard, err)
		}
		s.c.sometimes("copy compared")
	}
	s.repairs(m)
}

func copyDir(number int) string { return fmt.Sprintf("%s/shards/%d", dataDir, number) }

// loseCopy ends the process of m, and deletes or damages one of its copies, if the guarantee covers that.
func (s *shards) loseCopy(m *member) {
	d, n := s.disks[m.id], 1+s.rng.IntN(len(s.refs))
	if d == nil || d.copies[n] == 0 || !m.serving() || m.damaged || m.trouble != nil || s.c.divergence() || !s.mayLose(m) {
		return
	}
	damages := d.copies[n]%2 == 0
	d.copies[n] = 0
	if _, already := s.lost[m.id]; !already {
		s.lost[m.id] = lostCopy
	}
	s.c.note(m.id, "copy lost", uint64(n))
	s.c.sometimes("copy lost")
	disk := m.disk.Kill()
	if damages {
		s.c.sometimes("copy damaged")
		for _, f := range disk.Files(copyDir(n)) {
			_ = disk.Flip(f, 0, 0) // it fails for empty files
		}
	} else if err := errors.Join(disk.RemoveAll(copyDir(n)), files.SyncDir(disk, dataDir+"/shards")); err != nil {
		s.c.violated("delete a copy: %w", err)
	}
	m.end(disk)
	m.restartIn(s.c.plan.election())
}

// repaired reports whether each shard has all copies that it should have, as far as their members are sound.
func (s *shards) repaired(core []*member) bool {
	for _, m := range core {
		var complete []int
		for _, x := range m.process.Copies().Reports() {
			complete = append(complete, x.Shard)
		}
		if wanted := s.placement.HeldBy(m.as); !slices.Equal(complete, wanted) {
			return false
		}
	}
	return true
}

// finish: at the end, each shard has a copy with all writes.
func (s *shards) finish(core []*member) {
	for _, m := range s.c.members {
		if m.serving() {
			m.process.Copies().Round()
			s.looked(m)
		}
	}
	newest := core[0].applied.Index
	here, cancel := context.WithCancel(context.Background())
	cancel() // no copy is waited for
	for n := range s.refs {
		var errs []error
		complete, excused := false, false
		for _, id := range s.placement.Members(n + 1) {
			m := s.c.byID(id)
			// The log may have been dropped because the disk of m had everything, before that was damaged.
			if m == nil || m.damaged || m.trouble != nil || !m.serving() {
				excused = true
				continue
			}
			err := m.process.Copies().Read(here, n+1, newest, 0, func(*state.View) error { return nil })
			complete = complete || err == nil
			errs = append(errs, err)
		}
		if complete {
			s.c.sometimes("shard complete")
		} else if !excused {
			s.c.violated("no copy of shard %d, which %v hold, has all entries up to %d: %w", n+1, s.placement.Members(n+1), newest, errors.Join(errs...))
		}
	}
}

// tellCopies reports to the others how far the copies of this member are.
func (m *member) tellCopies() {
	if !m.serving() || !m.c.opts.Shards {
		return
	}
	reports, life := m.process.Copies().Reports(), m.life
	m.c.after(time.Duration(m.c.shards.rng.Int64N(int64(reportDelay))), func() {
		for _, o := range m.c.members {
			if o != m && o.serving() && m.c.net.open(m.id, o.id) && m.life == life {
				o.process.Handler().Copied(m.as, reports)
			}
		}
	})
}
