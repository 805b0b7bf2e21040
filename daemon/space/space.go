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
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/beat"
)

// How often the room on the disk is measured, which costs microseconds: seldom while there is far more
// than the reserve. The reserve has to last for what is written between two measurements, and that of a
// small disk lasts only for milliseconds.
const (
	diskHurry = 10 * time.Millisecond
	diskEvery = 200 * time.Millisecond
	diskRests = time.Second
	farMore   = 10 // times the reserve

	// fastestBytes is how much a member writes in diskEvery at most.
	fastestBytes = 128 << 20
)

// reserve is the part of a disk that client writes may not use up: it is for votes, for deletions, for the entries
// of a leader that has room, for the flushes and compactions of state, and for the start of a member on
// a full disk, which copies the tail of its log. Running out is worse than refusing: a write of the log that fails
// closes the replica.
//
//	free space   0 ........... floor ........... last ........... low ..... high ........... total
//	accepted     | no entries  | only deletions  | deletions,     | as      | everything
//	             |             |                 | and all entries| before  |
//	             |             |                 | of a leader    |         |
type reserve struct {
	low   uint64 // below it clients may only delete
	high  uint64 // from it on they may write again
	last  uint64 // below it only deletions are taken from a leader either; from 3/2 of it on everything is again
	floor uint64 // below it not even deletions are taken
}

// reserveOf is 5 % of the disk, but at least 256 MiB and at most 1 GiB; of a disk below 2 GiB, an
// eighth. All groups of a member share it. It covers what the fastest disk takes in between two
// measurements, two segments of the log (segmentBytes) and three memtables of state.
func reserveOf(total uint64) reserve {
	low := min(max(total/20, 256<<20), 1<<30, total/8)
	return reserve{low: low, high: low + low/4, last: low / 2, floor: low / 4}
}

// segmentBytes is the size of a log's segments: 64 MiB, and less on a disk of less than 4 GiB, so that
// a segment and its spare stay a small part of it.
func segmentBytes(total uint64) int64 {
	const most = 64 << 20
	return int64(min(max(total/64&^(1<<20-1), 1<<20), most))
}

// fullness is what a disk has room for.
type fullness int

const (
	fullnessNone fullness = iota // everything
	fullnessFull                 // of clients, only deletions
	fullnessLast                 // of a leader too
)

// next says how full a disk is that has free bytes left and was as full as was says. Between two marks
// it stays what it was.
func (r reserve) next(was fullness, free uint64) fullness {
	switch {
	case free < r.last:
		return fullnessLast
	case was == fullnessLast && free < r.last+r.last/2:
		return fullnessLast
	case free < r.low:
		return fullnessFull
	case was != fullnessNone && free < r.high:
		return fullnessFull
	}
	return fullnessNone
}

// Disk is the disk that holds the data directory, as last measured.
type Disk struct {
	TotalBytes, FreeBytes uint64
	ReserveBytes          uint64 // below this much free, clients may only delete
	Full                  bool   // they may only delete
	Exhausted             bool   // nothing else is taken from a leader either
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
	r := reserveOf(usage.TotalBytes)
	s.mu.Lock()
	was := s.disk.fullness()
	is, awaited := r.next(was, usage.AvailBytes), s.awaited.Load()
	if usage.AvailBytes < awaited {
		is = fullnessLast
	}
	d := Disk{
		TotalBytes: usage.TotalBytes, FreeBytes: usage.AvailBytes, ReserveBytes: r.low,
		Full: is >= fullnessFull, Exhausted: is == fullnessLast, AwaitedBytes: awaited,
	}
	s.disk = d
	s.mu.Unlock()
	if is == was {
		return
	}
	level := slog.LevelInfo
	if is != fullnessNone {
		level = slog.LevelWarn
	}
	s.opts.Logger.Log(context.Background(), level, "free disk space changed", slog.Bool("full", d.Full), slog.Bool("exhausted", d.Exhausted),
		slog.Uint64("free_bytes", d.FreeBytes), slog.Uint64("reserve_bytes", d.ReserveBytes), slog.Uint64("need_bytes", d.NeedBytes()))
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
	if d.TotalBytes == 0 {
		return diskEvery
	}
	usable := d.above(reserveOf(d.TotalBytes).last)
	switch {
	case d.FreeBytes/farMore > d.ReserveBytes:
		return diskRests
	case usable >= fastestBytes || d.Room().Spent != nil: // in the second case nothing is written
		return diskEvery
	}
	return max((diskEvery * time.Duration(usable) / fastestBytes).Truncate(diskHurry), diskHurry)
}

// StateRoom returns the free space that the state must leave for votes and for the log. It is below the mark at which the last
// writes are refused, so that the state can apply those that were accepted.
func (s *Space) StateRoom() uint64 { return reserveOf(s.Now().TotalBytes).floor / 2 }

// FollowingRoom returns the free space that this member needs to accept entries from a leader.
func (s *Space) FollowingRoom() uint64 { return reserveOf(s.Now().TotalBytes).last }

// SegmentBytes is the size of the log's segments on this disk.
func (s *Space) SegmentBytes() int64 { return segmentBytes(cmp.Or(s.Now().TotalBytes, math.MaxUint64)) }

func (d Disk) fullness() fullness {
	switch {
	case d.Exhausted:
		return fullnessLast
	case d.Full:
		return fullnessFull
	}
	return fullnessNone
}

// Room says which writes there is room for.
type Room struct {
	// Full is why clients may not write; nil: they may. Deletions, votes, entries from the leader and flushes of the state
	// continue, and use the reserve.
	Full *FullError
	// BacklogBytes is the size of the entries that are not applied yet above which the replica adds none to its log; 0: any.
	BacklogBytes uint64
	// Exhausted: half of the reserve is used up as well. The replica drops new entries of the leader, except for deletions,
	// so it falls behind rather than fail closed. It still takes part in elections.
	Exhausted bool
	// Spent is why even deletions are refused, and all entries of the leader are dropped; nil: they are not.
	Spent *FullError
}

// Refuses returns why there is no room for a write of a client, which only deletes or not; nil: there is room.
func (r Room) Refuses(deletes bool) error {
	switch {
	case deletes && r.Spent != nil:
		return r.Spent
	case !deletes && r.Full != nil:
		return r.Full
	}
	return nil
}

// Room returns which writes the disk has room for.
func (d Disk) Room() Room { return d.RoomBeside(0) }

// RoomBeside returns which writes the disk has room for beside entries of lagBytes that the copies of shards have yet to store.
func (d Disk) RoomBeside(lagBytes uint64) Room {
	if d.TotalBytes == 0 {
		return Room{}
	}
	r, owed := reserveOf(d.TotalBytes), growth*min(lagBytes, maxLagBytes)
	room := Room{Exhausted: d.Exhausted || d.FreeBytes < r.last+owed, BacklogBytes: max(d.above(r.last+owed)/growth, 1)}
	if need := d.NeedBytes() + owed; d.Full || d.FreeBytes < need {
		room.Full = &FullError{FreeBytes: d.FreeBytes, NeedBytes: need}
	}
	if need := max(r.floor, d.AwaitedBytes); d.FreeBytes < need {
		room.Spent = &FullError{FreeBytes: d.FreeBytes, NeedBytes: need, Deletion: true}
	}
	return room
}

// FullError refuses a write because the disk is almost full. Nothing happened.
type FullError struct {
	FreeBytes uint64
	NeedBytes uint64 // with this much free, the write is accepted
	Deletion  bool   // the write only deletes
	TooMany   bool   // the same deletions are accepted in smaller writes
}

func (e *FullError) Error() string {
	if e.TooMany {
		return fmt.Sprintf("the disk is almost full: %d bytes are free, and deleting these items at once needs %d; delete fewer in each request", e.FreeBytes, e.NeedBytes)
	}
	if e.Deletion {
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
	if s.opts.Metrics == nil {
		return
	}
	gauge := func(name, help string, value func(Disk) float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return value(s.Now()) })
	}
	s.opts.Metrics.MustRegister(
		gauge("tidal_member_disk_free_bytes", "Free space on the disk of the data directory.", func(d Disk) float64 { return float64(d.FreeBytes) }),
		gauge("tidal_member_disk_reserve_bytes", "Writes of clients are refused below this free space.", func(d Disk) float64 { return float64(d.ReserveBytes) }),
		gauge("tidal_member_disk_full", "1 while writes of clients are refused because of the disk.", func(d Disk) float64 {
			if d.Full {
				return 1
			}
			return 0
		}))
}
