package evaluate

import "slices"

// Latest keeps the newest Most events from an unordered input. It buffers up to 25% more than that between
// sorts.
type Latest struct {
	Most int // at least 1
	Seen int // total number of events added

	events []Event
}

// Add adds an event.
func (l *Latest) Add(e Event) {
	l.Seen++
	l.events = append(l.events, e)
	if len(l.events) > l.Most+l.Most/4 {
		l.Events()
	}
}

// Events returns the retained events in chronological order. Events with equal timestamps keep their input
// order.
func (l *Latest) Events() []Event {
	sortByTime(l.events)
	l.events = slices.Delete(l.events, 0, max(len(l.events)-l.Most, 0))
	return l.events
}

func sortByTime(events []Event) {
	slices.SortStableFunc(events, func(a, b Event) int { return a.Time.Compare(b.Time) })
}
