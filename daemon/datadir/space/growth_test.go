package space

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// diskOf returns a disk that had room before it was measured.
func diskOf(total, free uint64) Disk { return Disk{}.next(total, free, 0) }

func TestRoomBeside_CountsWhatEntriesWillTake(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name             string
		total, free, lag uint64
		need, spent      uint64 // the free space that writes and deletions need; 0: they are accepted
	}{
		{"an unknown disk", 0, 0, gib, 0, 0},
		{"no lag", 64 * mib, 20 * mib, 0, 0, 0},
		{"a lag that fits", 64 * mib, 20 * mib, mib, 0, 0},
		{"a lag that takes a part of the reserve", 64 * mib, 20 * mib, 2 * mib, 24 * mib, 0},
		{"a lag that takes all of it", 64 * mib, 20 * mib, 3 * mib, 32 * mib, 26 * mib},
		{"a long lag on a large disk", tib, 9 * gib, 10 * gib, 0, 0},
	} {
		room := diskOf(c.total, c.free).RoomBeside(c.lag)
		var need, spent uint64
		if room.Full != nil {
			need = room.Full.NeedBytes
		}
		if room.Spent != nil {
			spent = room.Spent.NeedBytes
		}
		if need != c.need || spent != c.spent {
			t.Errorf("%s: writes need %d and deletions %d, want %d and %d", c.name, need, spent, c.need, c.spent)
		}
	}
}

func TestPace_LastsForTheReserve(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		total, free uint64
		want        time.Duration
	}{
		{0, 0, diskEvery},
		{tib, 100 * gib, diskRests},
		{tib, 2 * gib, diskEvery},
		{tib, gib, diskHurry},
		{64 * mib, 9 * mib, diskHurry},
		{64 * mib, mib, diskEvery},
	} {
		if got := diskOf(c.total, c.free).pace(); got != c.want {
			t.Errorf("%d of %d MiB free: measured every %s, want %s", c.free/mib, c.total/mib, got, c.want)
		}
	}
}

func TestDisk_ItemsAtOnce(t *testing.T) {
	t.Parallel()
	for d, want := range map[Disk]uint64{{}: api.MaxRecords, diskOf(4*gib, gib): api.MaxRecords, diskOf(4*gib, 200*mib): 101, diskOf(gib, 0): 1} {
		if got := d.ItemsAtOnce(); got != want {
			t.Errorf("on %+v: %d items, want %d", d, got, want)
		}
	}
}

// While the state waits for more space than is free, writes would only time out.
func TestSpace_IsFullWhileTheStateWaits(t *testing.T) {
	t.Parallel()
	fs := simfs.New()
	fs.SetQuota(64 * mib)
	s := New(Options{FS: fs})
	s.Await(65 * mib)
	s.Measure()
	for _, deletes := range []bool{false, true} {
		if refusal := s.Now().Room().Refuses(deletes); refusal == nil || refusal.NeedBytes != 65*mib {
			t.Errorf("deletes %t: %v, want a refusal that names 65 MiB", deletes, refusal)
		}
	}
	s.Await(0)
	s.Measure()
	if err := s.Now().Room().Refuses(false); err != nil {
		t.Errorf("after the wait: %v", err)
	}
}
