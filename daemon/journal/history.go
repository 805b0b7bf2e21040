package journal

// Historic reports whether GET /cluster/history has events of this kind: changes of leadership and membership.
func Historic(k Kind) bool {
	switch k {
	case KindInitialized, KindJoined, KindRosterApplied, KindLeaderElected, KindHandedOver:
		return true
	}
	return false
}

// All returns everything that is kept, oldest first.
func (j *Journal) All() []Event {
	j.mu.Lock()
	defer j.mu.Unlock()
	events, _ := j.after(j.floor(), Capacity) // the floor is never compacted
	return events
}
