package backuplog

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// lookBack is how much of the log before Options.Since is read at first, to find the beginning of a burst.
const lookBack = time.Hour

// The causes of holes.
const (
	Missing = "missing"
	Damaged = "damaged"
	// Unknown is the cause for entries that a newer version wrote. Other entries between them were examined.
	Unknown = "unknown"
)

// Stretch is an inclusive range of entries in one history's log.
type Stretch struct {
	History    string    `json:"history"`
	FirstIndex uint64    `json:"first_index"`
	LastIndex  uint64    `json:"last_index"`
	From       time.Time `json:"from,omitzero"`
	To         time.Time `json:"to,omitzero"`
}

// Hole is a range of the log that could not be examined. Its timestamps come from the surrounding writes, if
// there are any.
type Hole struct {
	Stretch
	Cause  string `json:"cause"`
	Detail string `json:"detail"`
}

// Report is the result of a scan.
type Report struct {
	Changes []Change  `json:"changes"` // the oldest first
	Omitted int       `json:"omitted"` // older changes beyond the limit
	Read    []Stretch `json:"read"`    // one for each history, with its holes
	Holes   []Hole    `json:"holes"`

	// Others lists the collections that the scanned entries mention, in sorted order. It is set only if
	// Options.Collection is not among them.
	Others []string `json:"-"`
}

// maxSeen is the maximum number of collection names that a scan tracks.
const maxSeen = 10_000

// Scanner reads a backup store's archived log.
type Scanner struct {
	Options
	Store    backup.Store
	Place    string            // the name of the store in targets
	Backups  []backup.Backup   // the complete ones, in the order of backup.Scan
	Segments []archive.Segment // in the order of archive.List
	// Progress is called after about every megabyte, with the index that was reached in a stretch.
	Progress func(reading Stretch, index uint64)
}

// Scan lists the changes in all histories. It reports a missing or corrupt segment as a hole and continues,
// and fails only if the store returns an error.
func (s *Scanner) Scan(ctx context.Context) (Report, error) {
	p, err := s.read(ctx, !s.Since.IsZero())
	if err == nil && p.needsEarlier {
		p, err = s.read(ctx, false)
	}
	if err != nil {
		return Report{}, err
	}
	p.found.trim()
	out := Report{Changes: []Change{}, Omitted: p.found.omitted, Read: p.read, Holes: []Hole{}}
	if !p.seen[s.Collection] && len(p.seen) < maxSeen {
		for name := range p.seen {
			if !strings.HasPrefix(name, api.ReservedPrefix) {
				out.Others = append(out.Others, name)
			}
		}
		slices.Sort(out.Others)
	}
	targets := newTargets(s, p.holes)
	for _, c := range p.found.changes {
		if err := targets.set(ctx, c); err != nil {
			return Report{}, err
		}
		out.Changes = append(out.Changes, *c)
	}
	for _, h := range p.holes {
		if h.To.IsZero() || !h.To.Before(s.Since) || targets.blocking[h.Stretch] {
			out.Holes = append(out.Holes, h)
		}
	}
	return out, nil
}

// pass is the result of reading the log once.
type pass struct {
	found newest
	read  []Stretch
	holes []Hole
	seen  map[string]bool // collection names; nil unless a collection is selected
	// needsEarlier means that a change depends on a part of the log that was skipped.
	needsEarlier bool
}

// read reads every history. With skip set, it leaves out the segments that end long before Since.
func (s *Scanner) read(ctx context.Context, skip bool) (*pass, error) {
	p := &pass{found: newest{limit: s.Limit}, read: []Stretch{}}
	if s.Collection != "" {
		p.seen = map[string]bool{}
	}
	for rest := s.Segments; len(rest) > 0 && !p.needsEarlier; {
		n := 1
		for n < len(rest) && rest[n].History == rest[0].History {
			n++
		}
		h := history{Scanner: s, pass: p}
		if err := h.read(ctx, rest[:n], skip); err != nil {
			return nil, err
		}
		rest = rest[n:]
	}
	return p, nil
}

// history reads the log of one history.
type history struct {
	*Scanner
	pass *pass

	stretch Stretch
	skipped bool   // The start of the log was skipped.
	after   uint64 // the last entry that was dealt with
	finder  *finder
	dated   int  // pass.holes[:dated] need no further timestamps.
	unknown Hole // covers the undecodable entries; its Cause is empty if there are none
}

// beginning returns the index after which the store should contain a history's log. This precedes the
// history's first segment if there is a gap between that segment and the nearest older backup.
func beginning(first archive.Segment, backups []backup.Backup) uint64 {
	var nearest uint64
	for _, b := range backups {
		if b.History == first.History && b.Index <= first.Last {
			nearest = max(nearest, b.Index)
		}
	}
	if nearest == 0 {
		return first.After
	}
	return min(nearest, first.After)
}

func (h *history) read(ctx context.Context, segments []archive.Segment, skip bool) error {
	h.stretch.History, h.after, h.dated = segments[0].History, beginning(segments[0], h.Backups), len(h.pass.holes)
	// A restore needs all of the log after its base backup, so start no later than the newest backup before
	// Since.
	var base uint64
	early := h.Since.Add(-lookBack - h.Pause)
	for _, b := range h.Backups {
		if skip && b.History == h.stretch.History && b.Stamp.Before(early) && b.Until.Before(early) {
			base = max(base, b.Index)
		}
	}
	if base > h.after {
		h.after, h.skipped = base, true
	}
	for _, s := range segments {
		h.stretch.LastIndex = max(h.stretch.LastIndex, s.Last)
	}
	h.stretch.FirstIndex = h.after + 1
	// Set only the base's history, so that the reader also returns entries after a gap, which may be
	// unreachable from any backup.
	log := archive.LogReader{From: h.Store, Segments: segments}
	log.Base.History = h.stretch.History
	for h.after < h.stretch.LastIndex {
		h.finder = newFinder(h.Options, h.stretch.History, h.found)
		h.finder.seen = h.pass.seen
		err := log.Read(ctx, h.after, h.stretch.LastIndex, h.entries)
		h.finder.finish()
		if _, unreadable := errors.AsType[*archive.UnreadableError](err); unreadable {
			h.skipHole(log.Segments, err)
		} else if err != nil {
			return err
		}
	}
	if h.unknown.Cause != "" {
		h.pass.holes = append(h.pass.holes, h.unknown)
	}
	if h.stretch.FirstIndex <= h.stretch.LastIndex {
		h.pass.read = append(h.pass.read, h.stretch)
	}
	return nil
}

func (h *history) entries(entries []archive.Entry) error {
	for _, e := range entries {
		if stamp, _, ok := e.Stamp(); ok {
			if h.stretch.From.IsZero() {
				h.stretch.From = stamp
			}
			h.stretch.To = stamp
			for ; h.dated < len(h.pass.holes); h.dated++ {
				h.pass.holes[h.dated].To = stamp
			}
		}
		if err := h.finder.add(e); err != nil {
			if h.unknown.Cause == "" {
				h.unknown = Hole{Stretch{History: h.stretch.History, FirstIndex: e.Index, From: h.stretch.To}, Unknown, err.Error()}
			}
			h.unknown.LastIndex, h.unknown.To = e.Index, h.stretch.To
		}
		h.after = e.Index
	}
	h.Progress(h.stretch, h.after)
	return nil
}

func (h *history) found(c *Change) {
	if c.LastTime.Before(h.Since) {
		return
	}
	// The skipped part may contain the earlier settings, or the start of the burst.
	if h.skipped && (c.Kind == SettingsDeclared || c.Count > 0 && c.Time.Before(h.Since.Add(-lookBack))) {
		h.pass.needsEarlier = true
	}
	h.pass.found.add(c)
}

// skipHole records that the next entry cannot be read, and advances to the next segment.
func (h *history) skipHole(segments []archive.Segment, cause error) {
	hole := Hole{Stretch{History: h.stretch.History, FirstIndex: h.after + 1, LastIndex: h.stretch.LastIndex, From: h.stretch.To}, Missing, "no segment contains them"}
	if damage, ok := errors.AsType[*backup.DamagedError](cause); ok {
		hole.Cause, hole.Detail = Damaged, damage.Error()
	}
	for _, s := range segments {
		if s.History == hole.History && s.After > h.after {
			hole.LastIndex = min(hole.LastIndex, s.After)
		}
	}
	h.pass.holes, h.after = append(h.pass.holes, hole), hole.LastIndex
}
