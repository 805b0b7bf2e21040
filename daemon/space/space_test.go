package space

import (
	"errors"
	"testing"
)

const (
	mib = 1 << 20
	gib = 1 << 30
	tib = 1 << 40
)

func TestReserveOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ total, low uint64 }{
		{64 * mib, 8 * mib},
		{gib, 128 * mib},
		{2 * gib, 256 * mib},
		{4 * gib, 256 * mib},
		{10 * gib, 512 * mib},
		{20 * gib, gib},
		{4 * tib, gib},
	} {
		if r := reserveOf(c.total); r.low != c.low || r.last >= r.low || r.high <= r.low {
			t.Errorf("reserveOf(%d MiB) = %+v, want low %d MiB", c.total/mib, r, c.low/mib)
		}
	}
}

// Two segments of the log, the one in use and the spare, fit into what is left when clients have to
// stop.
func TestSegmentBytes_FitIntoTheReserve(t *testing.T) {
	t.Parallel()
	for total := uint64(16 * mib); total < 8*tib; total += total / 7 {
		n := segmentBytes(total)
		if n%mib != 0 || n < mib || n > 64*mib || uint64(2*n) > reserveOf(total).low {
			t.Errorf("segmentBytes(%d MiB) = %d, reserve %+v", total/mib, n, reserveOf(total))
		}
	}
	if n := segmentBytes(64 * gib); n != 64*mib {
		t.Errorf("segmentBytes(64 GiB) = %d, want 64 MiB", n)
	}
}

func TestReserve_Next(t *testing.T) {
	t.Parallel()
	r := reserve{low: 100, high: 125, last: 50}
	for _, c := range []struct {
		was  fullness
		free uint64
		want fullness
	}{
		{fullnessNone, 1000, fullnessNone},
		{fullnessNone, 100, fullnessNone},
		{fullnessNone, 99, fullnessFull},
		{fullnessFull, 100, fullnessFull}, // until there is more than the reserve
		{fullnessFull, 124, fullnessFull},
		{fullnessFull, 125, fullnessNone},
		{fullnessFull, 50, fullnessFull},
		{fullnessFull, 49, fullnessLast},
		{fullnessNone, 49, fullnessLast}, // filled up at once
		{fullnessLast, 50, fullnessLast},
		{fullnessLast, 74, fullnessLast},
		{fullnessLast, 75, fullnessFull},
		{fullnessLast, 110, fullnessFull}, // of two marks only one is passed
		{fullnessLast, 125, fullnessNone},
		{fullnessNone, 0, fullnessLast},
	} {
		if got := r.next(c.was, c.free); got != c.want {
			t.Errorf("next(%v, %d free) = %v, want %v", c.was, c.free, got, c.want)
		}
	}
}

// A refusal names the free space at which the same write is accepted.
func TestRoom_NamesTheNumberThatDecides(t *testing.T) {
	t.Parallel()
	const total = 128 * mib
	measured := func(was Disk, free uint64) Disk {
		r := reserveOf(total)
		is := r.next(was.fullness(), free)
		return Disk{TotalBytes: total, FreeBytes: free, ReserveBytes: r.low, Full: is >= fullnessFull, Exhausted: is == fullnessLast}
	}
	for deletes, free := range map[bool]uint64{false: 14 * mib, true: 3 * mib} {
		d := measured(Disk{}, free)
		refusal, ok := errors.AsType[*FullError](d.Room().Refuses(deletes))
		if !ok || refusal.FreeBytes != free {
			t.Fatalf("deletes %t, %d free: %v", deletes, free, refusal)
		}
		if err := measured(d, refusal.NeedBytes).Room().Refuses(deletes); err != nil {
			t.Errorf("after %q, and with that much: %v", refusal, err)
		}
		if measured(d, refusal.NeedBytes-1).Room().Refuses(deletes) == nil {
			t.Errorf("after %q, a byte less is enough", refusal)
		}
	}
	if err := (Disk{}).Room().Refuses(true); err != nil {
		t.Errorf("on a disk of unknown size: %v", err)
	}
}

// The log gives way as far as the disk has less than twice its reserve.
func TestDisk_LogBytes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		free       uint64
		have, keep int64
	}{{40 * mib, 50 * mib, 256 * mib}, {30 * mib, 50 * mib, 48 * mib}, {10 * mib, 5 * mib, 0}, {30 * mib, gib, 256 * mib}} {
		if got := (Disk{FreeBytes: c.free, ReserveBytes: 16 * mib}).LogBytes(c.have, 256*mib); got != c.keep {
			t.Errorf("%+v: keeps %d", c, got)
		}
	}
	if got := (Disk{FreeBytes: 15 * mib, ReserveBytes: 16 * mib, Full: true}).LogBytes(gib, 256*mib); got != 0 {
		t.Errorf("a full disk keeps %d", got)
	}
}
