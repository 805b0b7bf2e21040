package changefeed

import (
	"fmt"
	"hash/fnv"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// quiet is the stretch of log before a checkpoint in which the feed had no changes. A reader can resume from
// anywhere in it.
type quiet struct {
	After string `json:"after"`
	// Selection is the selectionOf hash of the feed settings under which the stretch has no changes.
	Selection uint64 `json:"selection,string"`
}

// selectionOf hashes the settings that determine which changes a feed delivers.
func selectionOf(s api.FeedSettings) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%q %q %q %q %q %q %t", s.Collections, s.Kinds, s.Item, s.Prefix, s.User, s.Part, s.HoldOnSchema) // A hash cannot fail.
	return h.Sum64()
}

// stretch returns the checkpoint, and the start of the stretch before it in which a feed with settings s is
// known to have no changes.
func (p progress) stretch(s api.FeedSettings) (from, checkpoint change.Position) {
	checkpoint, _ = change.ParsePosition(p.After) // It was checked when it was stored.
	from, err := change.ParsePosition(p.Quiet.After)
	if err != nil || p.Quiet.Selection != selectionOf(s) {
		return checkpoint, checkpoint
	}
	return from, checkpoint
}

// moveTo sets the checkpoint to the position to, and records that the feed has no changes in (since, to]. If
// that range adjoins the previous quiet stretch, the two are merged.
func (p *progress) moveTo(to, since change.Position, s api.FeedSettings) {
	if from, checkpoint := p.stretch(s); since == checkpoint {
		since = from
	}
	p.After = to.String()
	p.Quiet = quiet{After: since.String(), Selection: selectionOf(s)}
}

// floor returns the earliest position from which l.feed can resume. It precedes the start of the log if the
// compacted entries in between are known to contain no changes for the feed.
func (l *log) floor() (change.Position, error) {
	floor := l.oldest
	last, err := apply.QuietSince(l.view, l.oldest.Index)
	if last.Index != 0 && last.Index <= floor.Index {
		floor.Index = last.Index
		floor.Record = last.Record
	}
	if err != nil || l.feed == "" || l.feed == api.DefaultFeed {
		return floor, err
	}

	f, err := find(l.view, l.feed)
	if err != nil {
		return floor, err
	}
	p, err := progressOf(l.view, l.feed)
	from, checkpoint := p.stretch(f.FeedSettings)
	reachesFloor := checkpoint.History == floor.History && checkpoint.Compare(floor) >= 0
	if reachesFloor && from.Compare(floor) < 0 {
		floor = from
	}
	return floor, err
}

// missed returns a *CompactedError if changes for l.feed after p may have been compacted away.
func (l *log) missed(p change.Position) error {
	floor, err := l.floor()
	if err == nil && p.Compare(floor) < 0 {
		return &CompactedError{After: p, Oldest: l.oldest, floor: floor}
	}
	return err
}

// skipCut returns p, or the beginning of the log if that is later. REQUIRES: l covers p.
func (l *log) skipCut(p change.Position) change.Position {
	if p.InSnapshot() || p.Next() > l.oldest.Index {
		return p
	}
	return l.oldest
}

// quietBefore returns the earliest position in [from, to] after which f has no changes up to to. It scans the
// log backwards, so it returns quickly for a busy feed.
func (l *log) quietBefore(f api.Feed, from, to change.Position) change.Position {
	if from.History != to.History || from.InSnapshot() || to.InSnapshot() || to.Compare(from) < 0 {
		return to
	}

	at := to
	for at.Compare(from) > 0 {
		if at.Index <= l.oldest.Index && l.covers(from) == nil {
			break
		}
		if at.Index <= l.oldest.Index || to.Index-at.Index > maxQuietEntries {
			return at
		}

		upTo := *l
		upTo.end.Index = at.Index
		run, err := upTo.read(at.Index, filterOf(f.FeedSettings))
		if err != nil {
			return at // The feed's status reports the error.
		}
		if lines := run[0].lines; len(lines) > 0 {
			last := lines[len(lines)-1].Position
			if last.Compare(at) > 0 {
				return at
			}
			return last
		}
		at.Index--
		at.Record = change.Whole
	}
	return from
}
