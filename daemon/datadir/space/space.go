// Package space measures the free space of the disk that holds the data directory, and decides which writes there is
// room for. A part of the disk is reserved for what a member must always be able to write.
//
// Callers: member measures, lifecycle passes the result to the replica, and data, leadership, snapshot transfers and ops
// ask for it.
package space

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/metric"
)

// How often the free space is measured, which costs microseconds. The reserve has to last for what is written in between.
const (
	diskHurry = 20 * time.Millisecond // below twice the reserve
	diskEvery = 200 * time.Millisecond
	diskRests = time.Second // above farMore times the reserve
	farMore   = 10
)

// The search index makes the state grow by more than the entries that cause it. These estimates need not be bounds, because the state
// waits for the room that it really needs.
const (
	// growth is how many times its size an entry is expected to take in the log and in the state together.
	growth = 8
	// maxLagBytes bounds the lag of the copies of shards that counts as used space. Shards refuse writes at that distance. A longer lag
	// is that of a member that catches up, which must not seem full on a large disk.
	maxLagBytes = 64 << 20
	// itemBytes is the free space for each item that one write indexes or deletes. The terms of the largest item have 128 KiB, they are
	// written by a flush and by a compaction, and a stream has eight writes under way.
	itemBytes = 2 << 20
)

// reserve is the part of a disk that client writes may not use up: it is for votes, for deletions, for the entries
// of a leader that has room, for the flushes and compactions of state, and for the start of a member on
// a full disk, which copies the tail of its log. Running out is worse than refusing: a write of the log that fails
// closes the replica.
//
//	free space   0 ........... floor ........................... low ..... high ........... total
//	accepted     | no entries  | deletions, and the entries      | as      | everything
//	             |             | that a leader has admitted      | before  |
type reserve struct {
	low   uint64 // below it clients may only delete
	high  uint64 // from it on they may write again
	floor uint64 // below it not even deletions are taken
}

// reserveOf is 5 % of the disk, but at least 256 MiB and at most 1 GiB; of a disk below 2 GiB, an
// eighth. All groups of a member share it. It covers what the fastest disk takes in between two
// measurements, two segments of the log (segmentBytes) and three memtables of state.
func reserveOf(total uint64) reserve {
	low := min(max(total/20, 256<<20), 1<<30, total/8)
	return reserve{low: low, high: low + low/4, floor: low / 4}
}

// segmentBytes is the size of a log's segments: 64 MiB, and less on a disk of less than 8 GiB, so that
// a segment and its spare stay a small part of it.
func segmentBytes(total uint64) int64 {
	const most = 64 << 20
	return int64(min(max(total/128&^(1<<20-1), 1<<20), most))
}

// Disk is the disk that holds the data directory, as last measured.
type Disk struct {
	TotalBytes, FreeBytes uint64
	ReserveBytes          uint64 // below this much free, clients may only delete
	Full                  bool   // they may only delete
	Exhausted             bool   // not even that, and no entries are taken from a leader
	// AwaitedBytes is the free space that the state waits for to apply the next entries; 0: it does not wait.
	AwaitedBytes uint64
}

// NeedBytes returns the free space that writes of clients need now. A full disk needs more than the reserve, so that it does not
// alternate between full and not full.
func (d Disk) NeedBytes() uint64 {
	if d.Full {
		return max(reserveOf(d.TotalBytes).high, d.AwaitedBytes)
	}
	return d.ReserveBytes
}

// ShortBytes returns how much space the member should give back, of its log and of deleted data. It is above 0 well before the disk is
// full.
func (d Disk) ShortBytes() uint64 { return 2*d.ReserveBytes - min(2*d.ReserveBytes, d.FreeBytes) }

// ItemsAtOnce returns how many items one write should index or delete: api.MaxRecords, and at least 1 on a disk that is short of space.
// A deletion takes space before it frees any, because the index notes the removal of each term.
func (d Disk) ItemsAtOnce() uint64 {
	if d.ShortBytes() == 0 {
		return api.MaxRecords
	}
	return d.FreeBytes/itemBytes + 1
}

// LogBytes returns how much of a log of have bytes is worth keeping on this disk, at most want.
func (d Disk) LogBytes(have, want int64) int64 {
	if d.Full {
		return 0
	}
	if short := d.ShortBytes(); short > 0 {
		return min(max(have-int64(short), 0), want)
	}
	return want
}

// FeedLogBytes returns the size to which a log of have bytes can grow for change feeds before the disk is short of space, at most want.
func (d Disk) FeedLogBytes(have, want int64) int64 {
	switch {
	case d.TotalBytes == 0:
		return want
	case d.ShortBytes() > 0:
		return 0
	}
	room := min(d.FreeBytes-2*d.ReserveBytes, uint64(want))
	return min(have+int64(room), want)
}

// Options configures New. FS and Path are required.
type Options struct {
	FS      vfs.FS
	Path    string                // of the data directory
	Logger  *slog.Logger          // nil: silent
	Metrics prometheus.Registerer // nil: none are exported
}

// Space is the disk that holds the data directory. It is safe for concurrent use.
type Space struct {
	opts Options
	mu   sync.Mutex
	disk Disk // zero where the file system does not say

	awaited atomic.Uint64 // see Await
}

// New makes a Space that has measured once.
func New(o Options) *Space {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Space{opts: o}
	s.Measure()
	s.export()
	return s
}

// Run measures the free space until ctx ends, and calls measured each time after that.
func (s *Space) Run(ctx context.Context, b beat.Beat, measured func()) {
	pulse := b.Every(s.Now().pace())
	defer pulse.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-pulse.C:
			pulse.Took()
			s.Measure()
			measured()
			pulse.Every(s.Now().pace())
		}
	}
}

// Measure measures the free space now. Where the file system does not say how much is free, there is room.
func (s *Space) Measure() {
	usage, err := s.opts.FS.GetDiskUsage(s.opts.Path)
	if err != nil || usage.TotalBytes == 0 {
		return
	}
	s.mu.Lock()
	was := s.disk
	d := was.next(usage.TotalBytes, usage.AvailBytes, s.awaited.Load())
	s.disk = d
	s.mu.Unlock()
	if d.Full == was.Full && d.Exhausted == was.Exhausted {
		return
	}
	level := slog.LevelInfo
	if d.Full {
		level = slog.LevelWarn
	}
	s.opts.Logger.Log(context.Background(), level, "free disk space changed", slog.Bool("full", d.Full), slog.Bool("exhausted", d.Exhausted),
		slog.Uint64("free_bytes", d.FreeBytes), slog.Uint64("reserve_bytes", d.ReserveBytes), slog.Uint64("need_bytes", d.NeedBytes()))
}

// next returns the disk after a new measurement.
func (d Disk) next(total, free, awaited uint64) Disk {
	r := reserveOf(total)
	exhausted := free < max(r.floor, awaited)
	return Disk{
		TotalBytes: total, FreeBytes: free, ReserveBytes: r.low, AwaitedBytes: awaited,
		Full: exhausted || free < r.low || d.Full && free < r.high, Exhausted: exhausted,
	}
}

// Await notes that the state applies nothing until so many bytes are free; 0: it continues. From the next measurement on, a disk with
// less is full for all writes, whatever its reserve is.
func (s *Space) Await(needBytes uint64) { s.awaited.Store(needBytes) }

// Now returns the disk as last measured.
func (s *Space) Now() Disk {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disk
}

// pace is how soon to measure again: the reserve has to last for what is written until then.
func (d Disk) pace() time.Duration {
	switch {
	case d.FreeBytes/farMore > d.ReserveBytes:
		return diskRests
	case d.ShortBytes() > 0 && !d.Exhausted:
		return diskHurry
	}
	return diskEvery
}

// StateRoom returns the free space that the state must leave for votes and for the log. It is below the mark at which the last
// writes are refused, so that the state can apply those that were accepted.
func (s *Space) StateRoom() uint64 { return reserveOf(s.Now().TotalBytes).floor / 2 }

// FollowingRoom returns the free space that a transfer must leave, so that this member still accepts entries from a leader.
func (s *Space) FollowingRoom() uint64 { return s.Now().ReserveBytes / 2 }

// EntryRoom returns how many bytes of entries fit into FollowingRoom before the disk is exhausted.
func (s *Space) EntryRoom() uint64 { return s.FollowingRoom() - reserveOf(s.Now().TotalBytes).floor }

// SegmentBytes is the size of the log's segments on this disk.
func (s *Space) SegmentBytes() int64 { return segmentBytes(cmp.Or(s.Now().TotalBytes, math.MaxUint64)) }

// Room says which writes there is room for.
type Room struct {
	// Full is why clients may not write; nil: they may. Deletions, votes, entries from the leader and flushes of the state
	// continue, and use the reserve.
	Full *FullError
	// Spent is why even deletions are refused; nil: they are not. The replica then drops the entries of a leader, so it falls
	// behind rather than fail closed. One mark decides both, so that no entry which a member refuses can block a deletion which
	// it would accept.
	Spent *FullError
}

// Refuses returns why there is no room for a write of a client, which only deletes or not; nil: there is room.
func (r Room) Refuses(deletes bool) *FullError {
	if deletes {
		return r.Spent
	}
	return r.Full
}

// Room returns which writes the disk has room for.
func (d Disk) Room() Room { return d.RoomBeside(0) }

// RoomBeside returns which writes the disk has room for beside entries of lagBytes that the copies of shards have yet to store.
func (d Disk) RoomBeside(lagBytes uint64) (room Room) {
	if d.TotalBytes == 0 {
		return room
	}
	owed := growth * min(lagBytes, maxLagBytes)
	if need := d.NeedBytes() + owed; d.Full || d.FreeBytes < need {
		room.Full = &FullError{FreeBytes: d.FreeBytes, NeedBytes: need}
	}
	if need := max(d.ReserveBytes/4+owed, d.AwaitedBytes); d.FreeBytes < need {
		room.Spent = &FullError{FreeBytes: d.FreeBytes, NeedBytes: need, Deletion: true}
	}
	return room
}

// FullError refuses a write because the disk is almost full. Nothing happened.
type FullError struct {
	FreeBytes uint64
	NeedBytes uint64 // with this much free, the write is accepted
	Deletion  bool   // the write only deletes
	// Members has the name and the bytes of each member without room, if the leader refuses on their behalf. The numbers above are
	// then those of the last one.
	Members []string
}

func (e *FullError) Error() string {
	switch {
	case e.Members != nil:
		return "too few of the members that must store this write have enough disk space: " + strings.Join(e.Members, "; ")
	case e.Deletion:
		return fmt.Sprintf("the disk is full: %d bytes are free, even deletions need %d", e.FreeBytes, e.NeedBytes)
	}
	return fmt.Sprintf("the disk is almost full: %d bytes are free, writes need %d", e.FreeBytes, e.NeedBytes)
}

// retryAfter is when another member may lead, or there may be space again.
const retryAfter = 2 * time.Second

// Problem implements api.ClientError.
func (e *FullError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeDiskFull, e.Error())
	p.RetryAfterMS = retryAfter.Milliseconds()
	return p.Exceeds(float64(e.FreeBytes), float64(e.NeedBytes), "bytes")
}

// export registers the metrics of the disk.
func (s *Space) export() {
	set := metric.Set{Registerer: s.opts.Metrics}
	set.GaugeFunc("tidal_member_disk_free_bytes", "Free space on the data directory's disk.", func() float64 { return float64(s.Now().FreeBytes) })
	set.GaugeFunc("tidal_member_disk_reserve_bytes", "Free space below which client writes are rejected.", func() float64 { return float64(s.Now().ReserveBytes) })
	set.GaugeFunc("tidal_member_disk_full", "1 while client writes are rejected for lack of disk space.", func() float64 { return metric.Truth(s.Now().Full) })
}
