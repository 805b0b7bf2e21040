package journal

// All returns everything that is kept, oldest first.
func (j *Journal) All() []Event {
	j.mu.Lock()
	defer j.mu.Unlock()
	events, _ := j.after(j.floor(), Capacity) // the floor is never compacted
	return events
}
