package evaluate

import "slices"

// Latest keeps the latest events of a file in any order, in memory for a quarter more than Most.
type Latest struct {
	Most int // at least 1
	Seen int // all events that were added

	events []Event
}

// Add takes one more event.
func (l *Latest) Add(e Event) {
	l.Seen++
	l.events = append(l.events, e)
	if len(l.events) > l.Most+l.Most/4 {
		l.Events()
	}
}

// Events returns the latest events by time. Among those of one time, the later rows count as later.
func (l *Latest) Events() []Event {
	sortByTime(l.events)
	l.events = slices.Delete(l.events, 0, max(len(l.events)-l.Most, 0))
	return l.events
}

func sortByTime(events []Event) {
	slices.SortStableFunc(events, func(a, b Event) int { return a.Time.Compare(b.Time) })
}
