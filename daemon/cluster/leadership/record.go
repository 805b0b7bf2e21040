package leadership

import (
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// handovers deduplicates the leadership transfer events in a term, because a failed transfer is retried every
// few seconds. It is safe for concurrent use.
type handovers struct {
	mu   sync.Mutex
	term uint64
	to   []ident.MemberID
}

// first reports whether this is the first transfer attempt in term to the given member.
func (h *handovers) first(term uint64, to ident.MemberID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.term != term {
		h.term, h.to = term, nil
	}
	if slices.Contains(h.to, to) {
		return false
	}
	h.to = append(h.to, to)
	return true
}

// record adds the event for a leadership transfer decided by d. If to is 0, the leader steps down.
func (l *Leadership) record(d decision, term uint64, to ident.MemberID) {
	if !l.handovers.first(term, to) {
		return
	}

	fact := journal.HandedOver{Term: term, ID: to, Name: l.opts.Roster().NameOf(to), Reason: d.reason()}
	switch own := d.health.progress; fact.Reason {
	case becauseSlow:
		fact.Stage, fact.DurationMS = own.Stage, d.health.lasted.Milliseconds()
	case becauseStuck:
		fact.Stage, fact.DurationMS = own.Stage, int64(own.Of(own.Stage).LongestMS())
	case becauseDiskSlow:
		fact.DurationMS = d.unsynced.Milliseconds()
	case becauseLinks:
		fact.DurationMS = time.Since(l.blame.began).Milliseconds()
	}
	l.opts.Journal.Add(fact)
}
