package feeder_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/applytest"
	"github.com/tidaldb/tidal/daemon/replication/apply/feeder"
	"github.com/tidaldb/tidal/daemon/state"
)

// fixture is a log with two shards, and a feeder of an empty copy of each.
type fixture struct {
	feeder.Feeder
	t      *testing.T
	log    *applytest.Log
	stores []*state.Store // of the copies
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, log: applytest.NewLog(t, shard.New(2, []ident.MemberID{1}, 1))}
	for _, number := range []int{1, 2} {
		c, store := f.log.EmptyCopy(number)
		f.Copies = append(f.Copies, &feeder.Copy{Copy: c, Shard: number})
		f.stores = append(f.stores, store)
	}
	f.Placement = f.log.Placement()
	return f
}

// feed feeds the entries in (after, upto].
func (f *fixture) feed(after, upto uint64) (fed int, err error) {
	f.Schemas = f.log.Schemas()
	view := f.log.State.NewView()
	defer func() { _ = view.Close() }()
	return f.FeedFrom(view, f.log.Between(after, upto))
}

func (f *fixture) mustFeed(after, upto uint64) {
	f.t.Helper()
	if fed, err := f.feed(after, upto); err != nil || fed != int(upto-after) {
		f.t.Fatalf("feed(%d, %d) = %d, %v, want %d", after, upto, fed, err, upto-after)
	}
}

// wantAt checks that the copy of a shard has exactly the writes up to index.
func (f *fixture) wantAt(number int, index uint64) {
	f.t.Helper()
	at := f.stores[number-1].Position()
	if got, want := apply.CopySum(at.Digest), f.log.Sum(number, index); at.Applied.Index != index || got != want {
		f.t.Errorf("shard %d has the digest %s at index %d, want %s at index %d", number, got, at.Applied.Index, want, index)
	}
}

func TestFeed_GivesEachCopyItsRecordsOnce(t *testing.T) {
	t.Parallel()
	for _, parallel := range []int{0, 2} {
		f := newFixture(t)
		f.Parallel = parallel
		f.log.Fill(3)
		for i := range 8 {
			f.log.Write(command.HardNeg{Collection: applytest.Collection, Item: fmt.Sprint("item", i), User: "u", Hide: true})
		}
		f.log.Write(command.DeleteUser{Collection: applytest.Collection, User: "u"}) // It changes all shards.
		both := f.Copies
		f.Copies = both[1:]
		f.mustFeed(applytest.FirstIndex, 5)

		// The second copy is beyond the first batch, and in the middle of the second.
		f.Copies = both
		f.mustFeed(applytest.FirstIndex, 4)
		f.wantAt(1, 4)
		f.wantAt(2, 5)
		f.mustFeed(4, f.log.Last())
		f.wantAt(1, f.log.Last())
		f.wantAt(2, f.log.Last())
		if one, two := f.log.Sum(1, 4), f.log.Sum(2, 4); one == two || one == (state.Sum{}) || two == (state.Sum{}) {
			t.Errorf("the shards have the digests %s and %s, want different writes in both", one, two)
		}
	}
}

func TestFeed_EndsABatchAtTheLimitOfDeletions(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.log.Fill(1)
	before := f.log.Last()
	f.mustFeed(applytest.FirstIndex, before)
	for i := range 3 {
		f.log.Write(command.Delete{Collection: applytest.Collection, ID: fmt.Sprint("item", i)})
	}
	f.MaxDeletions = 2
	if fed, err := f.feed(before, f.log.Last()); fed != 2 || err != nil {
		t.Fatalf("fed %d entries, %v, want 2", fed, err)
	}
	f.wantAt(1, before+2)
	f.wantAt(2, before+2)
}

func TestFeed_SkipsIdleCopiesOnlyIfAsked(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.log.Write(command.Signal{Collection: applytest.Collection, Item: "a", Type: "view", Milli: 1000})
	owner, last := f.Placement.Of(shard.SlotOf(applytest.Collection, "a")), f.log.Last()
	idle := 3 - owner
	f.SkipIdle = true
	f.mustFeed(applytest.FirstIndex, last)
	f.wantAt(owner, last)
	f.wantAt(idle, applytest.FirstIndex)
	f.SkipIdle = false
	f.mustFeed(applytest.FirstIndex, last)
	f.wantAt(owner, last)
	f.wantAt(idle, last)
}

func TestFeed_ContinuesWithTheOtherCopiesAfterAFailure(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.log.Fill(1)
	if err := f.stores[0].Close(); err != nil {
		t.Fatal(err)
	}
	var outcomes []string
	f.Done = func(number int, err error) error {
		outcomes = append(outcomes, fmt.Sprintf("shard %d failed: %t", number, err != nil))
		return err
	}
	if _, err := f.feed(applytest.FirstIndex, f.log.Last()); err == nil {
		t.Error("Feed returned no error for a closed copy")
	}
	if want := []string{"shard 1 failed: true", "shard 2 failed: false"}; !slices.Equal(outcomes, want) {
		t.Errorf("Done got %q, want %q", outcomes, want)
	}
	f.wantAt(2, f.log.Last())
}

// The records that precede a bad entry must not be applied twice when a later batch has them again.
func TestFeed_KeepsNothingOfABatchWithABadEntry(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.log.Fill(1)
	last := f.log.Last()
	bad := &pb.Entry{Term: new(uint64(applytest.Term)), Index: new(last + 1), Data: []byte{byte(command.KindWrites)}}
	f.Schemas = f.log.Schemas()
	_, err := f.Feed(slices.Concat(f.log.Between(applytest.FirstIndex, last), []*pb.Entry{bad}), f.log.Voids())
	if want := fmt.Sprint("read entry ", last+1); err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("Feed = %v, want an error with %q", err, want)
	}
	f.wantAt(1, applytest.FirstIndex)
	f.mustFeed(applytest.FirstIndex, last)
	f.wantAt(1, last)
	f.wantAt(2, last)
}
