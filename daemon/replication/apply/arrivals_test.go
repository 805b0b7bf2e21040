package apply

import (
	"fmt"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Records that are appended to, merged, deleted and expired are the same bytes however the log is batched, and match their digest.
func TestArrivals_DoNotDependOnBatches(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g, twin := newGroup(t), newGroup(t)
		defer func() { g.close(); twin.close() }()
		for _, g := range []*group{g, twin} {
			g.numbered(rt)
			before := view("a")
			before.User = "u"
			g.write(doc("a", `{}`), doc("b", `{}`), doc("c", `{}`), before) // a record without times
			g.finding(rt)
		}
		var log []*pb.Entry
		at, first := int64(now), g.store.Position().Applied.Index+1
		for i := range rapid.IntRange(1, 12).Draw(rt, "entries") {
			at += rapid.SampledFrom([]int64{0, 0, 0, 0, 60, 130}).Draw(rt, "days") * 24 * 3600_000
			var w command.Write
			for range rapid.IntRange(1, 4).Draw(rt, "runs of records") {
				user := rapid.SampledFrom([]string{"u", "v"}).Draw(rt, "user")
				n := rapid.SampledFrom([]int{0, 1, 2, 50}).Draw(rt, "signals")
				if n == 0 {
					w.Records = append(w.Records, command.DeleteUser{User: user})
				}
				for j := range n {
					s := view(string(rune('a' + (i+j)%3)))
					s.User = user
					w.Records = append(w.Records, s)
				}
			}
			log = append(log, entry(first+uint64(i), payloadAt(ident.MakeStamp(at), w)))
		}
		if err := twin.m.Apply([]*Run{{Entries: log}}); err != nil {
			rt.Fatal(err)
		}
		for len(log) > 0 {
			n := rapid.IntRange(1, min(len(log), 3)).Draw(rt, "run")
			if err := g.m.Apply([]*Run{{Entries: log[:n]}}); err != nil {
				rt.Fatal(err)
			}
			log = log[n:]
			if rapid.IntRange(0, 5).Draw(rt, "restart") == 0 {
				g.close()
				g.open()
			}
		}
		for _, g := range []*group{g, twin} {
			if err := g.scrub(); err != nil {
				rt.Fatal(err)
			}
		}
		if got, want := g.userRecords(rt), twin.userRecords(rt); !slices.Equal(got, want) {
			rt.Fatalf("in several batches: %x\nin one: %x", got, want)
		}
	})
}

func (g *group) userRecords(t fataler) (all []string) {
	v := g.store.NewView()
	defer func() { _ = v.Close() }()
	lower, upper := entity.DataInteractions.Bounds(1)
	err := v.Scan(lower, upper, func(_, record []byte) error {
		all = append(all, string(record))
		return nil
	})
	if err != nil {
		t.Fatalf("read the interactions: %v", err)
	}
	return all
}

// The same signal again and again, in one write or in many, does not let a record grow.
func TestArrivals_AreMerged(t *testing.T) {
	t.Parallel()
	for _, each := range []int{1, 500} {
		t.Run(fmt.Sprint(each), func(t *testing.T) {
			t.Parallel()
			g := newGroup(t)
			defer g.close()
			g.finding(t)
			s := view("a")
			s.User, s.At = "u", now
			longest := 0
			for range 1000 / each {
				g.write(slices.Repeat([]command.Record{s}, each)...)
				longest = max(longest, len(g.userRecords(t)[0]))
			}
			if longest < entity.ArrivalBytes || longest > 7*mergeOneIn*entity.ArrivalBytes {
				t.Errorf("the record had up to %d bytes", longest)
			}
		})
	}
}

// Members of different versions must merge at the same records.
func TestMergesAt_NeverChanges(t *testing.T) {
	t.Parallel()
	var got []uint64
	for seq := range uint64(300) {
		if mergesAt(entity.User{1, 2, 3, 4, 5, 6, 7, 8}, 1000+seq/10, seq%10) {
			got = append(got, seq)
		}
	}
	if want := []uint64{72, 117, 286}; !slices.Equal(got, want) {
		t.Errorf("merges at %v, want %v", got, want)
	}
}
