package restore_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// The store's log does not reach back to the index after which the reset kept the writes, so the restored shard has
// the discarded signal from the backup.
func TestRestore_CountsASignalOnceIfItUndoesAReset(t *testing.T) {
	t.Parallel()
	s := newSource(t, 2)
	s.commit(pb.EntryNormal, command.EncodeFeature(ident.Supported), time.Time{})
	s.shard()
	number := s.placement.Of(shard.SlotOf("parts", "resent"))
	signal := command.Keyed{
		Key:    command.Key{Hash: [16]byte{2}},
		Record: command.Signal{Collection: "parts", Item: "resent", Type: "view", Milli: 1000},
	}
	s.write(command.Item{Collection: "parts", ID: "resent", Attrs: []byte(`{}`)})
	s.write(signal)
	signalled := s.last()
	s.writes(3)
	s.save()

	s.followed = s.last()
	want := s.past[s.last()].shards[number-1]
	s.reset(number, signalled)
	reset := s.last()
	s.write(command.Item{Collection: "parts", ID: "resent", Attrs: []byte(`{}`)})
	rewritten := s.last()
	s.write(signal)
	if s.past[s.last()].shards == s.past[rewritten].shards {
		t.Fatal("the resent signal did not count in the source")
	}
	s.follow(s.followed)

	restored := func(index uint64) (sum state.Sum, p shard.Placement) {
		fs := vfs.NewMem()
		b := s.open(fmt.Sprint("index=", index))
		_, err := b.Create(t.Context(), options(fs, "/state"), genesisOf(1), "/shards")
		s.must(err)

		errState := state.Inspect(fs, "/state", func(v *state.View) (err error) {
			p, err = apply.Placement(v)
			return errors.Join(err, apply.Scrub(v, nil))
		})
		errShard := state.Inspect(fs, fmt.Sprint("/shards/", number), func(v *state.View) error {
			sum = apply.CopySum(v.Position().Digest)
			return nil
		})
		s.must(errors.Join(errState, errShard))
		return sum, p
	}

	got, p := restored(reset)
	if got != want {
		t.Error("the shard lacks the writes from before the reset")
	}
	if p.Discarded(number, signalled) {
		t.Error("the placement says that the signal was discarded, so resending it would count it twice")
	}

	before, _ := restored(rewritten)
	if after, _ := restored(s.last()); after != before {
		t.Error("the signal that was resent before the restore counts twice")
	}
}
