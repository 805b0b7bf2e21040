package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// Read returns the newest limit events from since to until inclusive, oldest first. A zero until means no upper
// limit. A journal.HistoryMissing event stands in for each part of the history that is unavailable.
func (s *Store) Read(since, until time.Time, limit int) []api.Event {
	c := collector{member: s.opts.Member, missing: api.HistoryEarlier}

	// The journal takes over from the files at its oldest event, because it also has those that were not stored.
	recent := s.opts.Journal.All()
	var oldestRecent api.Event
	if len(recent) > 0 {
		oldestRecent = recent[0].Encode(s.opts.Member)
	}

	// A file can exceed the limit by one batch.
	for _, file := range s.readFiles(4*FileBytes, s.opts.Names.OldEvents, s.opts.Names.Events) {
		if file.err != nil && !errors.Is(file.err, fs.ErrNotExist) {
			c.missing = api.HistoryUnreadable
		}
		c.addLines(file.content, oldestRecent)
	}
	if s.failing.Load() { // The previous process probably failed too.
		c.missing = api.HistoryUnreadable
	}
	for _, e := range recent {
		c.add(e.Encode(s.opts.Member))
	}

	events := slices.DeleteFunc(c.events, func(e api.Event) bool {
		return e.At.Before(since) || !until.IsZero() && e.At.After(until)
	})
	slices.SortStableFunc(events, func(a, b api.Event) int { return a.At.Compare(b.At) })
	return events[max(0, len(events)-limit):]
}

// collector puts events in a list, and marks the gaps between them.
type collector struct {
	member  string
	events  []api.Event
	missing string // why events are missing before the next one; empty if none are
}

// addLines adds a file's events, except for end and the later events of its boot.
func (c *collector) addLines(content []byte, end api.Event) {
	endID, _ := journal.ParseID(end.ID)
	for line := range bytes.Lines(content) {
		if string(line) == "\n" {
			continue
		}

		var e api.Event
		if json.Unmarshal(parseLine(line), &e) != nil {
			c.missing = api.HistoryUnreadable
			continue
		}
		if id, _ := journal.ParseID(e.ID); id.Boot == endID.Boot && !id.Less(endID) {
			return
		}
		c.add(e)
	}
}

func (c *collector) add(e api.Event) {
	if c.missing != "" {
		gap := journal.Event{At: e.At, Fact: journal.HistoryMissing{Reason: c.missing}}.Encode(c.member)
		gap.ID = ""
		c.events = append(c.events, gap)
		c.missing = ""
	}
	c.events = append(c.events, e)
}
