package archive

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// Ambiguity returns a warning if l's target is an index that another history in the store has too, with different writes,
// or if it is the latest point and another history's log goes on for longer. It returns "" otherwise.
func (l Location) Ambiguity() string {
	if l.Target.Latest {
		return l.laterRival()
	}

	index := l.Target.Index
	if index == 0 {
		return ""
	}

	var others []string
	for _, b := range l.Backups {
		p, continued := Continue(b, l.Log)
		hasIndex := b.Index == index || continued && p.Range.covers(l.Target)
		isRival := hasIndex && b.History != "" && b.History != l.Backup.History && l.Target.allows(b.History)
		if other := "@" + InHistory(index, b.History).String(); isRival && !slices.Contains(others, other) {
			others = append(others, other)
		}
	}
	if len(others) == 0 {
		return ""
	}

	return fmt.Sprintf("index %d exists in several of the store's histories, because a recovery or a restore has reused it; this is the newest, @%s, and the earlier ones are %s",
		index, InHistory(index, l.Backup.History), strings.Join(others, ", "))
}

// laterRival returns a warning if the log of a superseded history ends after l does.
func (l Location) laterRival() string {
	for _, r := range Ranges(l.Backups, l.Log) {
		if r.History != l.Backup.History && r.To.After(l.end()) {
			return fmt.Sprintf("@latest is the end of the newest history, but the cluster that it replaced was still followed until %s; to restore that one, use @%s",
				r.To.UTC().Format(time.RFC3339), InHistory(r.LastIndex, r.History))
		}
	}
	return ""
}

// InHistory returns the target for an index in one history.
func InHistory(index uint64, history string) Target {
	return Target{Index: index, History: api.ShortHistory(history)}
}

// Pinned returns the target for an index in history, given a store's backups, newest first. It names the history only
// if the store has a newer one, which may reach the same index later. Version 0.7.0 understands only a bare index.
func Pinned(index uint64, history string, backups []backup.Backup) Target {
	isSuperseded := len(backups) > 0 && backups[0].History != history
	if history != "" && isSuperseded {
		return InHistory(index, history)
	}
	return Target{Index: index}
}

// allows reports whether t may refer to history.
func (t Target) allows(history string) bool {
	return history == t.History || strings.HasPrefix(api.HistoryKey(history), t.History)
}
