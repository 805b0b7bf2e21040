package entity

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func interestsOf(t interface{ Fatalf(string, ...any) }, records ...[]byte) Interests {
	all, err := ReadInterests(records...)
	if err != nil {
		t.Fatalf("read %x: %v", records, err)
	}
	return all
}

// A record counts each day with an interest once, whenever its arrivals are merged. Before counting begins, it
// remembers only each item's interaction.
func TestRepeats_MatchModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		const began = 20_000 * millisPerDay
		draw := func() Interaction {
			return Interaction{
				Item:    rapid.SampledFrom([]uint32{1, 2, 4097, FirstAlias}).Draw(t, "item"),
				At:      began + rapid.Int64Range(0, 9).Draw(t, "half days")*millisPerDay/2 - rapid.Int64Range(0, 1).Draw(t, "ms"),
				Meaning: rapid.SampledFrom([]Meaning{Interest, Interest, Interest, Seen, Dislike}).Draw(t, "meaning"),
			}
		}
		var record []byte
		mayMerge := func() {
			if rapid.IntRange(0, 4).Draw(t, "merge") > 0 {
				return
			}
			merged, err := MergeArrivals(record)
			if err != nil {
				t.Fatal(err)
			}
			record = merged
		}

		var want []Interaction
		for range rapid.IntRange(0, 6).Draw(t, "uncounted") {
			x := draw()
			record = AppendArrival(record, x, began)
			want = withInteraction(want, x)
			mayMerge()
		}

		latest := map[ItemDay]int64{}
		count := func(x Interaction) {
			if x.Meaning == Interest {
				latest[x.itemDay()] = max(latest[x.itemDay()], x.At)
			}
		}
		for _, x := range want {
			count(x)
		}
		for range rapid.IntRange(1, 30).Draw(t, "counted") {
			x := draw()
			record = AppendCountedArrival(record, x, began)
			want = withInteraction(want, x)
			count(x)
			mayMerge()
		}

		if got := listOf(t, record); !slices.Equal(got, want) {
			t.Fatalf("interactions %v, want %v", got, want)
		}
		if got, want := interestsOf(t, record), slices.Sorted(maps.Keys(latest)); !slices.Equal(got, want) {
			t.Fatalf("interests %x, want %x", got, want)
		}

		deleted := began + rapid.Int64Range(0, 9).Draw(t, "deleted")*millisPerDay/2
		later, err := InteractionsAfter(record, deleted)
		if err != nil {
			t.Fatal(err)
		}
		maps.DeleteFunc(latest, func(_ ItemDay, at int64) bool { return at <= deleted })
		var got Interests
		if later != nil {
			got = interestsOf(t, later)
		}
		if want := slices.Sorted(maps.Keys(latest)); !slices.Equal(got, want) {
			t.Fatalf("interests after %d are %x, want %x", deleted, got, want)
		}
	})
}

func TestRepeats_NeedNoNewFormatUntilThereAreAny(t *testing.T) {
	var counted, uncounted []byte
	for ms := range int64(3) {
		counted = AppendCountedArrival(counted, Interaction{Item: 7, At: 1000 + ms}, 1)
		uncounted = AppendArrival(uncounted, Interaction{Item: 7, At: 1000 + ms}, 1)
	}

	got, _ := MergeArrivals(counted)
	want, _ := MergeArrivals(uncounted)
	if len(got) == 0 || !bytes.Equal(got, want) {
		t.Errorf("three interests on one day are stored as %x, want %x", got, want)
	}
}

func TestRepeats_AreBounded(t *testing.T) {
	const items, days = MaxInteractions + 10, 4
	var record []byte
	for day := range int64(days) {
		for item := range uint32(items) {
			record = AppendCountedArrival(record, Interaction{Item: item + 1, At: (day+1)*millisPerDay + int64(item)}, 1)
		}
	}

	interactions, repeats, err := ReadWithRepeats(record)
	if err != nil || interactions.Len() != MaxInteractions || repeats.Len() != MaxRepeats {
		t.Fatalf("%d interactions and %d repeats: %v", interactions.Len(), repeats.Len(), err)
	}
	interests := interestsOf(t, record)
	if dropped, kept := interests.In(1), interests.In(items); len(dropped) != 0 || len(kept) != days-1 || kept[0].Day() != 2 {
		t.Errorf("the oldest item has the interests %x, and the newest %x", dropped, kept)
	}
}

func TestInterests_CountADayInBothGenerationsOnce(t *testing.T) {
	on := func(days ...int64) (record []byte) {
		for _, day := range days {
			record = AppendCountedArrival(record, Interaction{Item: 7, At: day * millisPerDay}, 1)
		}
		return record
	}
	if got := interestsOf(t, on(3, 4), on(1, 2, 3)).In(7); len(got) != 4 {
		t.Errorf("%d days, want 4", len(got))
	}
}

func FuzzReadInterests(f *testing.F) {
	record := AppendCountedArrival(AppendCountedArrival(nil, Interaction{Item: 7, At: 1}, 1), Interaction{Item: 7, At: millisPerDay}, 1)
	merged, _ := MergeArrivals(record)
	f.Add(record)
	f.Add(merged)
	f.Add(append(merged, record...))
	f.Add([]byte{interactionsRepeated, 0xff, 0xff, 1})

	f.Fuzz(func(t *testing.T, record []byte) {
		interests, err := ReadInterests(record)
		if err == nil && !slices.IsSorted(interests) {
			t.Errorf("%x has the interests %x", record, interests)
		}
	})
}
