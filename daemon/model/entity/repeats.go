package entity

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// A history counts the days on which the user showed interest in each item, so reloading a page, retrying a
// signal or importing it twice counts once. An item's interaction accounts for one day. Each of its other days is
// stored as a repeat: the last interest of that day. A record that has repeats needs the capability repeats.
//
//	| 3 u8 | number of interactions u16 | interaction … | repeat … |
//
// A repeat is encoded like an interaction, and repeats are ordered newest first too. They form a set, which does
// not depend on the order in which the signals arrive.
const (
	interactionsRepeated = 3
	repeatedHeaderBytes  = 3

	// MaxRepeats is the number of a user's repeats in one generation. The oldest ones are dropped first.
	MaxRepeats = 4096

	millisPerDay = 24 * 60 * 60 * 1000
)

// Day is a calendar day in UTC, counted from 1970.
type Day uint32

// DayOf returns the day of a Unix time in milliseconds.
func DayOf(ms int64) Day { return Day(max(ms, 0) / millisPerDay) }

// ReadWithRepeats is like ReadInteractions, but also returns the record's repeats.
func ReadWithRepeats(b []byte) (interactions, repeats Interactions, err error) {
	b, err = MergeArrivals(b)
	if err != nil {
		return Interactions{}, Interactions{}, err
	}
	return readOrdered(b)
}

// withRepeats adds repeats to merged, a timestamped record without any.
func withRepeats(merged, repeats []byte) []byte {
	if len(repeats) == 0 {
		return merged
	}

	interactions := merged[1:]
	count := uint16(len(interactions) / timedBytes)
	header := binary.LittleEndian.AppendUint16([]byte{interactionsRepeated}, count)
	return slices.Concat(header, interactions, repeats)
}

// repeatsAfter returns a record's repeats after counted arrivals have been merged into it. before and after are its
// interactions, and touched has the arrivals' items.
func repeatsAfter(repeats, before, after Interactions, arrivals []byte, touched *latest) []byte {
	// Only the touched items can gain or lose repeats. Gather all their interests, and choose among them afresh.
	var interests, others []Interaction
	for x := range repeats.All() {
		if touched.mayHave(x.Item) {
			interests = append(interests, x)
		} else {
			others = append(others, x)
		}
	}
	for x := range before.All() {
		if x.Meaning == Interest && touched.mayHave(x.Item) {
			interests = append(interests, x)
		}
	}
	for a := range slices.Chunk(arrivals, ArrivalBytes) {
		if x, _ := ReadArrival(a); x.Meaning == Interest {
			interests = append(interests, x)
		}
	}

	all := append(repeatsAmong(interests, after, touched), others...)
	if after.Len() == MaxInteractions && len(all) > 0 {
		all = withoutOrphans(all, after)
	}
	slices.SortFunc(all, func(a, b Interaction) int {
		return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(a.Item, b.Item))
	})

	all = all[:min(len(all), MaxRepeats)]
	encoded := make([]byte, 0, len(all)*timedBytes)
	for _, x := range all {
		encoded = x.append(encoded)
	}
	return encoded
}

// repeatsAmong returns the last of interests for each item and day, except for the days that the items' own
// interactions account for. It reuses the memory of interests.
func repeatsAmong(interests []Interaction, interactions Interactions, touched *latest) []Interaction {
	slices.SortFunc(interests, func(a, b Interaction) int {
		return cmp.Or(cmp.Compare(a.Item, b.Item), cmp.Compare(b.At, a.At))
	})
	interests = slices.CompactFunc(interests, func(a, b Interaction) bool { return a.itemDay() == b.itemDay() })

	var accounted Interests
	for x := range interactions.All() {
		if x.Meaning == Interest && touched.mayHave(x.Item) {
			accounted = append(accounted, x.itemDay())
		}
	}
	slices.Sort(accounted)

	return slices.DeleteFunc(interests, func(x Interaction) bool {
		_, isAccounted := slices.BinarySearch(accounted, x.itemDay())
		return isAccounted
	})
}

// withoutOrphans removes, in place, the repeats of items that a full record has dropped.
func withoutOrphans(repeats []Interaction, interactions Interactions) []Interaction {
	kept := make(map[uint32]bool, interactions.Len())
	for x := range interactions.All() {
		kept[x.Item] = true
	}
	return slices.DeleteFunc(repeats, func(x Interaction) bool { return !kept[x.Item] })
}

// ItemDay is an item's number or alias, and a day on which a user showed interest in it. It sorts by item.
type ItemDay uint64

func (x Interaction) itemDay() ItemDay { return ItemDay(x.Item)<<32 | ItemDay(DayOf(x.At)) }

// Day returns the day of the interest.
func (x ItemDay) Day() Day { return Day(x) }

// Interests is the sorted set of the days on which a user showed interest in each item.
type Interests []ItemDay

// ReadInterests returns the interests in a user's records, one from each generation. Errors are of type *FormatError.
func ReadInterests(records ...[]byte) (Interests, error) {
	var all Interests
	for _, record := range records {
		interactions, repeats, err := ReadWithRepeats(record)
		if err != nil {
			return nil, err
		}

		all = slices.Grow(all, interactions.Len()+repeats.Len())
		for x := range interactions.All() {
			if x.Meaning == Interest {
				all = append(all, x.itemDay())
			}
		}
		for x := range repeats.All() {
			all = append(all, x.itemDay())
		}
	}

	slices.Sort(all)
	return slices.Compact(all), nil
}

// In returns the interests in one item, oldest first.
func (all Interests) In(item uint32) Interests {
	first := ItemDay(item) << 32
	from, _ := slices.BinarySearch(all, first)

	to := from
	for to < len(all) && uint32(all[to]>>32) == item {
		to++
	}
	return all[from:to]
}

// InteractionsAfter returns a record with the interactions and repeats in record that are later than ms, or nil if
// there are none. Interactions without a timestamp count as earlier. Errors are of type *FormatError.
func InteractionsAfter(record []byte, ms int64) ([]byte, error) {
	interactions, repeats, err := ReadWithRepeats(record)
	if err != nil {
		return nil, err
	}

	// A repeat is never later than its item's interaction, so none is orphaned.
	later := interactions.after(ms)
	if len(later) == 0 {
		return nil, nil
	}
	return withRepeats(slices.Concat([]byte{interactionsTimed}, later), repeats.after(ms)), nil
}

// after returns the encoding of the interactions in r that are later than ms.
func (r Interactions) after(ms int64) (later []byte) {
	for x := range r.All() {
		if x.At > ms {
			later = x.append(later)
		}
	}
	return later
}
