package space

import "testing"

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
		if r := reserveOf(c.total); r.low != c.low || r.floor >= r.low || r.high <= r.low {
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

func TestDisk_Next(t *testing.T) {
	t.Parallel()
	const total = 800 // The reserve is 100.
	for _, c := range []struct {
		wasFull         bool
		free            uint64
		full, exhausted bool
	}{
		{false, 700, false, false},
		{false, 100, false, false},
		{false, 99, true, false},
		{true, 100, true, false}, // until there is more than the reserve
		{true, 124, true, false},
		{true, 125, false, false},
		{true, 25, true, false},
		{true, 24, true, true},
		{false, 0, true, true}, // filled up at once
	} {
		if got := (Disk{Full: c.wasFull}).next(total, c.free, 0); got.Full != c.full || got.Exhausted != c.exhausted {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

// A refusal names the free space at which the same write is accepted.
func TestRoom_NamesTheNumberThatDecides(t *testing.T) {
	t.Parallel()
	const total = 128 * mib
	measured := func(was Disk, free uint64) Disk { return was.next(total, free, 0) }
	for deletes, free := range map[bool]uint64{false: 14 * mib, true: 3 * mib} {
		d := measured(Disk{}, free)
		refusal := d.Room().Refuses(deletes)
		if refusal == nil || refusal.FreeBytes != free {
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
