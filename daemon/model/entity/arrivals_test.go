package entity

import (
	"bytes"
	"encoding/hex"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/testenv"
)

func listOf(t interface{ Fatalf(string, ...any) }, record []byte) (all []Interaction) {
	before := bytes.Clone(record)
	r, err := ReadInteractions(record)
	if err != nil || !bytes.Equal(record, before) {
		t.Fatalf("read %x: %v; now it is %x", before, err, record)
	}
	for ; !r.Empty(); r = r.Rest() {
		all = append(all, r.First())
	}
	return all
}

// withInteraction is the model of a record that is not full.
func withInteraction(all []Interaction, x Interaction) []Interaction {
	if i := slices.IndexFunc(all, func(o Interaction) bool { return o.Item == x.Item }); i >= 0 {
		was := all[i]
		if x.Meaning == Seen && was.Meaning != Seen || (x.Meaning == Seen) == (was.Meaning == Seen) && x.At < was.At {
			return all
		}
		all = slices.Delete(all, i, i+1)
	}
	at := 0
	for at < len(all) && all[at].At > x.At {
		at++
	}
	return slices.Insert(all, at, x)
}

// A record reads the same whenever its arrivals are merged, and whichever version it began with.
func TestArrivals_MatchModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		const began = 1<<40 + 3
		item := rapid.SampledFrom([]uint32{1, 2, 3, 256, 4097, 1 << 16, 1 << 24, FirstAlias})
		var record []byte
		var want []Interaction
		for range rapid.IntRange(0, 4).Draw(t, "without times") {
			n := item.Draw(t, "item")
			record, _ = Interact(record, n, MaxInteractions)
			want = withInteraction(want, Interaction{Item: n, At: began})
		}
		for range rapid.IntRange(1, 30).Draw(t, "arrivals") {
			x := Interaction{item.Draw(t, "item"), began + rapid.Int64Range(-2, 3).Draw(t, "at"), Meaning(rapid.IntRange(0, 2).Draw(t, "meaning"))}
			record, want = append(record, AppendArrival(nil, x, began)...), withInteraction(want, x)
			if rapid.IntRange(0, 5).Draw(t, "merge") == 0 {
				var err error
				record, err = MergeArrivals(record)
				if err != nil || len(record) != 1+len(want)*timedBytes {
					t.Fatalf("%d bytes for %d interactions, %v", len(record), len(want), err)
				}
			}
			if got := listOf(t, record); !slices.Equal(got, want) {
				t.Fatalf("the record has %v, want %v", got, want)
			}
		}
	})
}

func TestArrivals_FullRecordLosesTheOldest(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const half = MaxInteractions / 2
	for _, c := range []struct{ liked, seen, wantLiked, wantSeen int }{
		{MaxInteractions + 70, 0, MaxInteractions, 0},
		{0, MaxInteractions + 70, 0, MaxInteractions},
		{100, MaxInteractions, 100, MaxInteractions - 100},
		{MaxInteractions, 100, MaxInteractions - 100, 100},
		{half + 30, half + 40, half, half},
	} {
		for _, every := range []int{1, 64, 1 << 20} {
			var record []byte
			var want []Interaction
			for n := 1; n <= c.liked+c.seen; n++ {
				x, stays := Interaction{uint32(n), int64(n), Interest}, n > c.liked-c.wantLiked
				if n > c.liked {
					x.Meaning, stays = Seen, n > c.liked+c.seen-c.wantSeen
				}
				record = AppendArrival(record, x, 1)
				if n%every == 0 {
					record, _ = MergeArrivals(record) // listOf reports a failure
				}
				if stays {
					want = append(want, x)
				}
			}
			slices.Reverse(want)
			if got := listOf(t, record); !slices.Equal(got, want) {
				t.Errorf("%+v, merged after each %d: %d interactions from %v to %v", c, every, len(got), got[0], got[len(got)-1])
			}
		}
	}
}

func TestArrivals_KeepTheirFormat(t *testing.T) {
	t.Parallel()
	const want = "0107000000" + "00000000" + "2c010000" + "060000000004" + "030000000001"
	record, _ := Interact(nil, 7, MaxInteractions)
	if got := hex.EncodeToString(AppendArrival(record, Interaction{300, 1<<40 + 1, Dislike}, 1<<40+3)); got != want {
		t.Errorf("the record is %s, want %s", got, want)
	}
}

// Whatever can be merged can be read afterwards, and has no arrivals left.
func FuzzMergeArrivals(f *testing.F) {
	former, _ := Interact(nil, 7, MaxInteractions)
	one := AppendArrival(nil, Interaction{3, 5, Seen}, 1)
	merged, _ := MergeArrivals(one)
	for _, b := range [][]byte{one, one[:19], slices.Concat(former, one), slices.Concat(merged, one, one), slices.Concat(one, merged)} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := ReadInteractions(b); err != nil {
			return
		}
		merged, err := MergeArrivals(b)
		if _, arrivals := SplitArrivals(merged); err != nil || len(arrivals) > 0 {
			t.Fatalf("%x becomes %x, %v", b, merged, err)
		}
		listOf(t, merged)
	})
}
