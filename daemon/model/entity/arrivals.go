package entity

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/fields"
)

// An arrival is an interaction that was appended to a user's record as a blind write. The ordered part that
// precedes the arrivals may be in any format version, or absent.
//
//	record  | ordered part | arrival … |
//	arrival | 0 u32 | interaction | time u47 | counted u1 |
//
// Item numbers are never 0, so the first 0 marks the end of the ordered part. If the ordered part has no
// timestamps, its interactions are assigned the first arrival's time field. Only counted arrivals produce
// repeats. They need the capability repeats, so they follow all others.
const (
	// ArrivalBytes is the size of an arrival.
	ArrivalBytes = numberBytes + timedBytes + timeBytes

	timeBytes  = 6
	countedBit = 0x80 // in the last byte of an arrival
)

// AppendArrival appends interaction x to the record b, which is nil if the user has no interactions yet. If b
// has no timestamps, its interactions are dated began, in Unix milliseconds. If b is nil, the result can
// later be appended to any record.
func AppendArrival(b []byte, x Interaction, began int64) []byte {
	x.At, began = min(max(x.At, 1), lastInteraction), min(max(began, 1), lastInteraction)
	b = x.append(binary.LittleEndian.AppendUint32(slices.Grow(b, ArrivalBytes), 0))
	return binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint32(b, uint32(began)), uint16(began>>32))
}

// AppendCountedArrival is like AppendArrival, but the record will count x if it repeats an earlier interest.
func AppendCountedArrival(b []byte, x Interaction, began int64) []byte {
	b = AppendArrival(b, x, began)
	b[len(b)-1] |= countedBit
	return b
}

// uncountedBytes returns the length of the arrivals that precede the first counted one.
func uncountedBytes(arrivals []byte) int {
	for at := 0; at+ArrivalBytes <= len(arrivals); at += ArrivalBytes {
		if arrivals[at+ArrivalBytes-1]&countedBit != 0 {
			return at
		}
	}
	return len(arrivals)
}

// ReadArrival decodes the arrival at the start of b, or returns false if there is none.
func ReadArrival(b []byte) (Interaction, bool) {
	if len(b) < ArrivalBytes || binary.LittleEndian.Uint32(b) != 0 {
		return Interaction{}, false
	}
	x := Interactions{b[numberBytes:], timedBytes}.First()
	return x, x.Item != 0
}

// SplitArrivals splits record b into its ordered part and its arrivals, without validating either.
func SplitArrivals(b []byte) (ordered, arrivals []byte) {
	if len(b) == 0 || b[0] == 0 {
		return nil, b
	}
	header := 1
	size := numberBytes
	switch b[0] {
	case interactionsTimed:
		size = timedBytes
	case interactionsRepeated:
		header = repeatedHeaderBytes
		size = timedBytes
	}
	for at := header; at+ArrivalBytes <= len(b); at += size {
		if binary.LittleEndian.Uint32(b[at:]) == 0 {
			return b[:at], b[at:]
		}
	}
	return b, nil
}

// MergeArrivals returns record b with its arrivals merged into the other interactions by time. On a tie, the
// later arrival comes first. At most MaxInteractions items are kept. b is not modified, and is returned as is
// if it has no arrivals. Errors are of type *FormatError.
func MergeArrivals(b []byte) ([]byte, error) { return mergeArrivals(b, true) }

// mergeArrivals implements MergeArrivals. Unless counts is set, the result may lack repeats.
func mergeArrivals(b []byte, counts bool) ([]byte, error) {
	ordered, arrivals := SplitArrivals(b)
	if len(arrivals) == 0 {
		return b, nil
	}

	// Counting starts from the record as it was when the capability became active.
	uncounted := uncountedBytes(arrivals)
	if 0 < uncounted && uncounted < len(arrivals) {
		var err error
		ordered, err = mergeArrivals(b[:len(ordered)+uncounted], counts)
		if err != nil {
			return nil, err
		}
		arrivals = arrivals[uncounted:]
		uncounted = 0
	}

	var news latest
	began, err := news.read(arrivals)
	if err != nil {
		return nil, err
	}
	olds, repeats, err := withTimes(ordered, began)
	if err != nil {
		return nil, err
	}

	merged := news.mergeInto(olds)
	switch {
	case !counts:
		return merged, nil
	case uncounted > 0:
		return withRepeats(merged, repeats.all), nil
	}

	before := Interactions{olds, timedBytes}
	after := Interactions{merged[1:], timedBytes}
	return withRepeats(merged, repeatsAfter(repeats, before, after, arrivals, &news)), nil
}

// mergeInto returns a timestamped record with the interactions in olds and the winning arrivals.
func (l *latest) mergeInto(olds []byte) []byte {
	// Merge in place: copy the surviving interactions to the end of the buffer, then move them forward while
	// interleaving the new ones.
	gap := 1 + len(l.all)*timedBytes
	merged := l.appendUnreplaced(make([]byte, gap, gap+len(olds)), olds)
	rest := Interactions{merged[gap:], timedBytes}
	merged = append(merged[:0], interactionsTimed)
	slices.Reverse(l.all)
	slices.SortStableFunc(l.all, func(a, b Interaction) int { return cmp.Compare(b.At, a.At) })
	for _, x := range l.all {
		for ; !rest.Empty() && rest.First().At > x.At; rest = rest.Rest() {
			merged = append(merged, rest.all[:timedBytes]...)
		}
		merged = x.append(merged)
	}
	merged = append(merged, rest.all...)
	return merged[:1+len(trim(merged[1:]))]
}

// replaces reports whether x replaces was, an interaction with the same item that arrived earlier. Any other
// meaning takes precedence over Seen. Otherwise the later interaction wins.
func (x Interaction) replaces(was Interaction) bool {
	if (x.Meaning == Seen) != (was.Meaning == Seen) {
		return was.Meaning == Seen
	}
	return x.At >= was.At
}

// latest holds the winning arrival for each item, in arrival order.
type latest struct {
	all    []Interaction
	filter [64]uint64 // bit n%4096 is set for each item n, which avoids most searches
}

// mayHave reports true for the item of every arrival, even one that has lost, and for few others.
func (l *latest) mayHave(item uint32) bool { return l.filter[item>>6&63]&(1<<(item&63)) != 0 }

// index returns the position of an item in l.all, or -1.
func (l *latest) index(item uint32) int {
	if !l.mayHave(item) {
		return -1
	}
	return slices.IndexFunc(l.all, func(x Interaction) bool { return x.Item == item })
}

// read decodes arrivals into l and returns the first arrival's time field.
func (l *latest) read(arrivals []byte) (began int64, err error) {
	l.all = make([]Interaction, 0, len(arrivals)/ArrivalBytes)
	for a := range slices.Chunk(arrivals, ArrivalBytes) {
		x, ok := ReadArrival(a)
		if !ok {
			d := fields.MakeReader(nil)
			d.Failf("%x is no arrival", a)
			return 0, finish(&d, "interactions")
		}
		if i := l.index(x.Item); i >= 0 {
			if !x.replaces(l.all[i]) {
				continue
			}
			l.all = slices.Delete(l.all, i, i+1)
		}
		l.all = append(l.all, x)
		l.filter[x.Item>>6&63] |= 1 << (x.Item & 63)
	}
	field := binary.LittleEndian.Uint64(arrivals[ArrivalBytes-8:]) >> (64 - 8*timeBytes)
	return int64(field & lastInteraction), nil
}

// appendUnreplaced appends to b the interactions in olds that no arrival replaces, and removes the arrivals
// that lose to one of them.
func (l *latest) appendUnreplaced(b, olds []byte) []byte {
	from := 0
	for at := 0; at < len(olds); at += timedBytes {
		switch i := l.index(binary.LittleEndian.Uint32(olds[at:])); {
		case i < 0:
		case l.all[i].replaces(Interactions{olds[at:], timedBytes}.First()):
			b, from = append(b, olds[from:at]...), at+timedBytes
		default:
			l.all = slices.Delete(l.all, i, i+1)
		}
	}
	return append(b, olds[from:]...)
}

// withTimes returns the interactions of an ordered part in the timestamped format, and its repeats.
func withTimes(ordered []byte, began int64) (all []byte, repeats Interactions, err error) {
	if len(ordered) == 0 {
		return nil, repeats, nil
	}
	r, repeats, err := readOrdered(ordered)
	if err != nil || r.size == timedBytes {
		return r.all, repeats, err
	}
	for x := range r.All() {
		all = Interaction{Item: x.Item, At: began}.append(all)
	}
	return all, repeats, nil
}

// trim drops the oldest interactions in place until MaxInteractions remain. Seen interactions are dropped
// first while they fill more than half the record, so that impressions do not push out a user's interests.
func trim(all []byte) []byte {
	const most = MaxInteractions * timedBytes
	if len(all) <= most {
		return all
	}
	isSeen := func(at int) bool { return Meaning(all[at+numberBytes]&3) == Seen }
	seen := 0
	for at := 0; at < len(all); at += timedBytes {
		if isSeen(at) {
			seen++
		}
	}
	keep := max(seen-(len(all)-most)/timedBytes, MaxInteractions/2) // number of Seen interactions to keep
	if seen <= keep {
		return all[:most]
	}
	kept := all[:0]
	for at := 0; at < len(all); at += timedBytes {
		if isSeen(at) {
			keep--
			if keep < 0 {
				continue
			}
		}
		kept = append(kept, all[at:at+timedBytes]...)
	}
	return kept[:most]
}
