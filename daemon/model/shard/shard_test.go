package shard_test

import (
	"cmp"
	"encoding/hex"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// Slots say where data is on the disks of clusters, so they never change.
func TestSlotOf_NeverChanges(t *testing.T) {
	for _, tc := range []struct {
		collection, id string
		want           byte
	}{
		{"films", "m1", 236}, {"films", "m2", 92}, {"sharded", "m1", 216}, {"a", "bc", 12}, {"ab", "c", 22},
	} {
		if got := shard.SlotOf(tc.collection, tc.id); got != tc.want {
			t.Errorf("SlotOf(%q, %q) = %d, want %d", tc.collection, tc.id, got, tc.want)
		}
	}
}

func drawMembers(t *rapid.T, least int) []ident.MemberID {
	return rapid.SliceOfNDistinct(rapid.Map(rapid.Uint64Range(1, 20), func(n uint64) ident.MemberID { return ident.MemberID(n) }), least, 9, rapid.ID[ident.MemberID]).Draw(t, "members")
}

// The record of a placement can be read forever.
func TestPlacement_MatchesItsFixture(t *testing.T) {
	t.Parallel()
	const fixture = "0101039003027f020102ff0201ac02"
	p := shard.New(2, []ident.MemberID{1, 2, 300}, 2)
	begin(p, ident.EntryID{Term: 3, Index: 400})
	if got := hex.EncodeToString(p.Encode()); got != fixture {
		t.Errorf("the record is %s, want %s", got, fixture)
	}
	const again = "0202027f020102039003ff01020000"
	emptied := p.Reset(2, 2, ident.EntryID{})
	emptied.Shards[1].From = ident.EntryID{}
	if got := hex.EncodeToString(emptied.Encode()); got != again {
		t.Errorf("with a shard that begins again, the record is %s, want %s", got, again)
	}
	const keeping = "0302027f0201020390030000ff0102000004f403"
	if got := hex.EncodeToString(p.Reset(2, 2, ident.EntryID{Term: 4, Index: 500}).Encode()); got != keeping {
		t.Errorf("with a shard that keeps the writes of the log, the record is %s, want %s", got, keeping)
	}
	if got := p.Reset(2, 2, ident.EntryID{Term: 1, Index: 1}).Shards[1].Begin(); got != p.Shards[1].First {
		t.Errorf("with a log that has everything, the shard begins at %s, want %s", got, p.Shards[1].First)
	}
}

// begin puts a placement in force with an entry.
func begin(p shard.Placement, id ident.EntryID) {
	for i := range p.Shards {
		if p.Shards[i].First == (ident.EntryID{}) {
			p.Shards[i].First = id
		}
	}
}

// Each slot is in exactly one shard, and the record of a placement holds all of it.
func TestPlacement_HasEachSlotOnce(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := shard.New(rapid.IntRange(1, shard.MaxCount).Draw(t, "count"), drawMembers(t, 1), rapid.IntRange(1, 4).Draw(t, "copies"))
		begin(p, ident.EntryID{Term: rapid.Uint64().Draw(t, "term"), Index: rapid.Uint64().Draw(t, "index")})
		if n := rapid.IntRange(0, len(p.Shards)).Draw(t, "reset"); n > 0 {
			p = p.Reset(n, 7, ident.EntryID{Term: 1, Index: rapid.Uint64().Draw(t, "base")})
		}
		next := 0
		for n := range p.Shards {
			first, last := p.Slots(n + 1)
			for slot := int(first); slot <= int(last); slot++ {
				if got := p.Of(byte(slot)); slot != next || got != n+1 {
					t.Fatalf("slot %d is in shard %d, want %d, and follows %d", slot, got, n+1, next-1)
				}
				next++
			}
		}
		if next != math.MaxUint8+1 {
			t.Fatalf("the shards end with slot %d", next-1)
		}
		back, err := shard.Decode(p.Encode())
		if err != nil || back.Version != p.Version || !slices.EqualFunc(back.Shards, p.Shards, func(a, b shard.Shard) bool {
			return a.Last == b.Last && a.First == b.First && a.From == b.From && slices.Equal(a.Members, b.Members)
		}) {
			t.Fatalf("Decode(Encode(%+v)) = %+v, %v", p, back, err)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add(shard.New(8, []ident.MemberID{1, 2, 3}, 2).Encode())
	begun := shard.New(8, []ident.MemberID{1, 2, 3}, 2)
	begin(begun, ident.EntryID{Term: 1, Index: 9})
	f.Add(begun.Reset(3, 1, ident.EntryID{Term: 2, Index: 20}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, err := shard.Decode(b); err == nil && !slices.Equal(p.Encode(), b) {
			t.Errorf("%x decodes to %+v, which is encoded as %x", b, p, p.Encode())
		}
	})
}

func held(p shard.Placement) [][]ident.MemberID {
	all := make([][]ident.MemberID, len(p.Shards))
	for i, s := range p.Shards {
		all[i] = s.Members
	}
	return all
}

func checkBalanced(t *rapid.T, placed [][]ident.MemberID, members []ident.MemberID, copies int) {
	load := map[ident.MemberID]int{}
	for i, held := range placed {
		if len(held) != min(copies, len(members)) || !slices.IsSorted(held) || len(slices.Compact(slices.Clone(held))) != len(held) {
			t.Fatalf("shard %d has copies on %v, want %d of %v", i+1, held, copies, members)
		}
		for _, m := range held {
			load[m]++
		}
	}
	least, most := math.MaxInt, 0
	for _, m := range members {
		least, most = min(least, load[m]), max(most, load[m])
	}
	if most-least > 1 {
		t.Fatalf("members have between %d and %d copies: %v", least, most, placed)
	}
}

// Whatever the members were before, a cluster comes to a balanced placement: no shard ever has fewer ready copies than
// before, unless it had more than it should; a member fetches one copy at a time; and hardly any copy is made in vain.
func TestNext_ComesToTheTargetWithoutLosingACopy(t *testing.T) {
	t.Parallel()
	type copyOf struct {
		shard  int
		member ident.MemberID
	}
	rapid.Check(t, func(t *rapid.T) {
		copies := rapid.IntRange(1, 4).Draw(t, "copies")
		before, after := drawMembers(t, 1), drawMembers(t, 1)
		p := shard.New(rapid.IntRange(1, 16).Draw(t, "count"), before, copies)
		checkBalanced(t, held(p), before, copies)
		if same := shard.Place(held(p), before, copies); !slices.EqualFunc(same, held(p), slices.Equal) {
			t.Fatalf("Place moves copies without a reason: %v, then %v", held(p), same)
		}
		checkBalanced(t, shard.Place(held(p), after, copies), after, copies)

		have := map[copyOf]bool{} // copies that are ready
		for n, s := range p.Shards {
			for _, m := range s.Members {
				have[copyOf{n + 1, m}] = true
			}
		}
		ready := func(n int, m ident.MemberID) bool { return have[copyOf{n, m}] }
		count := func(p shard.Placement, n int) (ready int) {
			for _, m := range p.Members(n) {
				if have[copyOf{n, m}] {
					ready++
				}
			}
			return ready
		}
		made, needed := 0, 0
		for i, want := range shard.Place(held(p), after, copies) {
			needed += len(slices.DeleteFunc(want, func(m ident.MemberID) bool { return slices.Contains(p.Members(i+1), m) }))
		}
		for step := 0; ; step++ {
			var fetched []copyOf
			fetching := map[ident.MemberID]int{}
			for n := range p.Shards {
				for _, m := range p.Members(n + 1) {
					if !have[copyOf{n + 1, m}] {
						fetched = append(fetched, copyOf{n + 1, m})
						if fetching[m]++; fetching[m] > 1 {
							t.Fatalf("step %d: member %d fetches %d copies at a time", step, m, fetching[m])
						}
					}
				}
			}
			next, changed := p.Next(shard.Place(held(p), after, copies), ready)
			if !changed && len(fetched) == 0 {
				break
			}
			if step > 1000 {
				t.Fatalf("it does not end: %v", held(p))
			}
			if changed {
				if next.Version != p.Version+1 {
					t.Fatalf("step %d: version %d follows %d", step, next.Version, p.Version)
				}
				for n := range p.Shards {
					if was, now := count(p, n+1), count(next, n+1); now < min(was, copies, len(after)) {
						t.Fatalf("step %d: shard %d had %d copies that were ready on %v, and has %d on %v", step, n+1, was, p.Members(n+1), now, next.Members(n+1))
					}
				}
				p = next
			}
			if len(fetched) > 0 && (!changed || rapid.Bool().Draw(t, "fetched")) { // one transfer ends
				have[rapid.SampledFrom(fetched).Draw(t, "copy")] = true
				made++
			}
		}
		checkBalanced(t, held(p), after, copies)
		if made > needed+len(after) { // the larger shares may go to other members than planned at first
			t.Fatalf("%d copies were made, and %d were missing", made, needed)
		}
	})
}

// A leader that has no reports yet, or a shard without a copy to fetch from, moves nothing.
func TestNext_WaitsForASource(t *testing.T) {
	p := shard.New(4, []ident.MemberID{1, 2, 3}, 2)
	target := shard.Place(held(p), []ident.MemberID{2, 3, 4}, 2)
	if next, changed := p.Next(target, func(int, ident.MemberID) bool { return false }); changed {
		t.Errorf("without a copy that is ready, %v becomes %v", held(p), held(next))
	}
	// Members that are gone never become ready. What is left is the source.
	next, changed := p.Next(target, func(_ int, m ident.MemberID) bool { return m != 1 && m != 4 })
	if !changed {
		t.Errorf("nothing replaces the copies of member 1 in %v", held(p))
	}
	for n := range next.Shards {
		if slices.Contains(p.Members(n+1), 1) && !slices.Contains(next.Members(n+1), 1) {
			t.Errorf("shard %d gives up a copy before another one is ready: %v", n+1, next.Members(n+1))
		}
	}
}

// A member that is lost, or joins, moves about its share of the copies.
func TestPlace_MovesOneShare(t *testing.T) {
	moved := func(a, b [][]ident.MemberID) (n int) {
		for i := range b {
			for _, m := range b[i] {
				if !slices.Contains(a[i], m) {
					n++
				}
			}
		}
		return n
	}
	three := held(shard.New(8, []ident.MemberID{1, 2, 3}, 2))
	for _, tc := range []struct {
		name    string
		members []ident.MemberID
		most    int
	}{
		{"nothing changed", []ident.MemberID{1, 2, 3}, 0},
		{"one joins", []ident.MemberID{1, 2, 3, 4}, 4},
		{"one is replaced", []ident.MemberID{1, 2, 4}, 6},
		{"one is lost", []ident.MemberID{1, 2}, 6},
	} {
		if n := moved(three, shard.Place(three, tc.members, 2)); n > tc.most {
			t.Errorf("%s: %d copies move, want at most %d", tc.name, n, tc.most)
		}
	}
}

func TestDefaultCopies(t *testing.T) {
	for voters, want := range map[int]int{1: 2, 2: 2, 3: 2, 4: 2, 5: 3, 6: 3, 7: 3, 9: 3} {
		if got := shard.DefaultCopies(voters); got != want {
			t.Errorf("DefaultCopies(%d) = %d, want %d", voters, got, want)
		}
	}
}

// Merging parts of shards, and asking for more as long as Merge wants more, gives the front of a sort of everything. It
// never asks a shard whose last item cannot be part of the result.
func TestMerge_IsTheFrontOfAFullSort(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		shards := make([][]int, rapid.IntRange(1, 8).Draw(t, "shards"))
		all := rapid.SliceOfDistinct(rapid.IntRange(0, 200), rapid.ID[int]).Draw(t, "items")
		slices.Sort(all)
		for _, x := range all {
			i := rapid.IntRange(0, len(shards)-1).Draw(t, "shard")
			shards[i] = append(shards[i], x)
		}
		limit := rapid.IntRange(1, 40).Draw(t, "limit")
		want := all[:min(limit, len(all))]
		parts := make([]shard.Part[int], len(shards))
		ask := make([]int, len(shards))
		for i := range ask {
			ask[i] = rapid.IntRange(0, 5).Draw(t, "first")
		}
		for {
			for i, s := range shards {
				parts[i] = shard.Part[int]{Items: s[:min(ask[i], len(s))], Ended: ask[i] > len(s)}
			}
			items, more := shard.Merge(parts, limit, cmp.Compare[int])
			if len(items) > len(want) || !slices.Equal(items, want[:len(items)]) {
				t.Fatalf("Merge(%+v, %d) = %v, not the front of %v", parts, limit, items, want)
			}
			if len(more) == 0 {
				if len(items) != len(want) {
					t.Fatalf("Merge(%+v, %d) = %v, want %v", parts, limit, items, want)
				}
				return
			}
			for _, i := range more {
				if n := len(parts[i].Items); parts[i].Ended || n > 0 && len(want) == limit && parts[i].Items[n-1] > want[limit-1] && len(items) == limit {
					t.Fatalf("Merge(%+v, %d) asks part %d for more in vain", parts, limit, i)
				}
				ask[i] = 2*ask[i] + 1
			}
		}
	})
}

// Member 3 has room and holds the last shard already. It takes a copy that was planned for another member, not one that exists.
func TestPlace_MovesPlannedCopiesFirst(t *testing.T) {
	now := [][]ident.MemberID{{1, 2}, {9}, {9}}
	if target := shard.Place(now, []ident.MemberID{1, 2, 3}, 2); !slices.Equal(target[0], now[0]) {
		t.Errorf("%v becomes %v: the first shard moves without a reason", now, target)
	}
}

func TestPlacement_LastLoss(t *testing.T) {
	at := func(index uint64) ident.EntryID { return ident.EntryID{Term: 1, Index: index} }
	intact := shard.Shard{First: at(5)}
	for name, c := range map[string]struct {
		shards        []shard.Shard
		created, want uint64
	}{
		"no reset":                  {[]shard.Shard{intact, intact}, 0, 0},
		"the logs had all writes":   {[]shard.Shard{intact, {First: at(90), From: at(5)}}, 0, 0},
		"writes were given up":      {[]shard.Shard{intact, {First: at(90), From: at(50)}}, 10, 90},
		"the creation is unknown":   {[]shard.Shard{intact, {First: at(90), From: at(50)}}, 0, 90},
		"the collection is younger": {[]shard.Shard{intact, {First: at(90), From: at(50)}}, 60, 0},
		"the last of two":           {[]shard.Shard{{First: at(95), From: at(50)}, {First: at(90), From: at(50)}}, 10, 95},
	} {
		if got := (shard.Placement{Version: 1, Shards: c.shards}).LastLoss(c.created); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
