package changefeed

import (
	"errors"
	"fmt"
	"sync"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// entry is a log entry as lines.
type entry struct {
	index uint64
	lines []*change.Line
	bytes int // about the memory that they need

	placesShards bool // It may reset a shard.
}

const (
	// recentBytes bounds the memory of recent.
	recentBytes = 16 << 20
	// lineBytes is about the memory of a line besides its text.
	lineBytes = 384
)

// recent has the newest entries of the log as lines, so that each entry is read and decoded once, however many readers
// follow. It is empty while there are none.
type recent struct {
	mu      sync.Mutex
	replica Replica // whose log it is
	history change.History
	entries []entry // without a gap
	bytes   int

	lastPlacement uint64 // index of the last entry that was added with placesShards
}

// get returns the entries after a position. If there are none, older reports that they precede those that there are.
func (r *recent) get(replica Replica, after change.Position) (run []entry, older bool) {
	if r.replica != replica || r.history != after.History || len(r.entries) == 0 {
		return nil, false
	}
	lo, first := after.Next(), r.entries[0].index
	if lo < first {
		return nil, true
	}
	return r.entries[min(lo-first, uint64(len(r.entries))):], false
}

// add adds entries that were read because get had none.
func (r *recent) add(l log, run []entry) {
	if n := len(r.entries); r.replica != l.replica || r.history != l.end.History || n > 0 && r.entries[n-1].index+1 != run[0].index {
		r.replica, r.history, r.entries, r.bytes = l.replica, l.end.History, nil, 0
		r.lastPlacement = 0
	}
	r.entries = append(r.entries, run...)
	for _, e := range run {
		r.bytes += e.bytes
		if e.placesShards {
			r.lastPlacement = e.index
		}
	}
	if r.bytes <= recentBytes {
		return
	}
	drop := 0
	for ; r.bytes > recentBytes/2; drop++ { // half, so that it is seldom
		r.bytes -= r.entries[drop].bytes
	}
	r.entries = append([]entry(nil), r.entries[drop:]...) // readers have the old ones
}

func (r *recent) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replica, r.entries, r.bytes = nil, nil, 0
}

// entries returns the log entries after a position as lines: at least one. Those that are read for a single reader have
// only the lines that match all filters. Errors: raft.ErrCompacted, those of the replica and of the log.
func (s *Source) entries(l log, after change.Position, filters ...change.Filter) ([]entry, error) {
	shared, cache := s.streams.any(), &s.recent
	if l.behind {
		if run := s.newest(after); len(run) > 0 {
			return run, nil
		}
		cache = &s.past
	}
	cache.mu.Lock()
	run, older := cache.get(l.replica, after)
	if len(run) > 0 || older || !shared {
		cache.mu.Unlock()
		if len(run) > 0 {
			return run, nil
		}
		return l.read(after.Next(), filters...)
	}
	defer cache.mu.Unlock() // others that want the same entries wait for them
	run, err := l.read(after.Next())
	if err == nil {
		cache.add(l, run)
	}
	return run, err
}

// newest returns entries after a position without a look at the state; nil: they are not in memory.
func (s *Source) newest(after change.Position) []entry {
	replica, err := s.Replica()
	if err != nil || after.Next() < replica.FirstIndex() { // The memory may still have the entries of an erased user.
		return nil
	}
	s.recent.mu.Lock()
	defer s.recent.mu.Unlock()
	if after.Index < s.recent.lastPlacement { // Only the state shows whether it was a reset.
		return nil
	}
	run, _ := s.recent.get(replica, after)
	return run
}

// read reads entries of the log from index lo on: at least one, up to about scanBytes or catchUpBytes.
func (l *log) read(lo uint64, filters ...change.Filter) ([]entry, error) {
	quota := uint64(scanBytes)
	if l.behind {
		quota = catchUpBytes
	}
	entries, err := l.replica.Entries(lo, l.end.Index+1, quota)
	if errors.Is(err, raft.ErrCompacted) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("read the log from index %d on: %w", lo, err)
	}
	voids, err := apply.Voids(l.view, lo, lo+uint64(len(entries)))
	if err != nil {
		return nil, err
	}
	salt, _, err := apply.Salt(l.view)
	if err != nil {
		return nil, err
	}
	run := make([]entry, len(entries))
	for i, e := range entries {
		run[i].index = e.GetIndex()
		run[i].placesShards = isPlacement(e)
		before := change.Position{History: l.end.History}
		if run[i].lines, err = change.Append(nil, change.Entry{Entry: e, Void: voids[e.GetIndex()], Salt: salt}, before, filters...); err != nil {
			return nil, err
		}
		run[i].bytes = lineBytes
		for _, line := range run[i].lines {
			run[i].bytes += lineBytes + len(line.Text)
		}
	}
	return run, nil
}

func isPlacement(e *pb.Entry) bool {
	payload := e.GetData()
	return e.GetType() == pb.EntryNormal && len(payload) > 0 && command.Kind(payload[0]) == command.KindPlacement
}
