package bootstrap

import (
	"maps"
	"strings"
	"time"
	"unicode"

	"github.com/tidaldb/tidal/daemon/model/membership"
)

// waitLogInterval is the pause between two log lines about the same reason for waiting.
const waitLogInterval = time.Minute

// waitLog decides which reasons for waiting are logged: a member that waits tries again ten times a second, and gets
// the same responses in changing order. Reasons that differ in nothing but numbers, such as an age, are the same.
type waitLog struct {
	logged map[string]time.Time // by member and reason
}

// due returns the reasons to log now.
func (l *waitLog) due(waiting []membership.Waiting, now time.Time) []membership.Waiting {
	if l.logged == nil {
		l.logged = map[string]time.Time{}
	}
	maps.DeleteFunc(l.logged, func(_ string, at time.Time) bool { return now.Sub(at) >= waitLogInterval })
	var due []membership.Waiting
	for _, w := range waiting {
		key := w.Name + " " + strings.Map(func(r rune) rune {
			if unicode.IsDigit(r) {
				return -1
			}
			return r
		}, w.Reason)
		if _, recent := l.logged[key]; !recent {
			l.logged[key] = now
			due = append(due, w)
		}
	}
	return due
}
