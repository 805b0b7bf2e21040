package state

// Usage is what a Derived reports about itself.
//
// Deprecated: Use memory.Budget.Usage.
type Usage struct {
	Bytes int64 // of memory, now
	// Builds counts the times that it has read a whole collection, and Evictions the times that it has dropped the result for lack
	// of memory, both since it reported last.
	Builds, Evictions uint64
}

// Measured is a Derived that reports its Usage.
//
// Deprecated: Use CacheOf, whose caches report to their memory.Budget.
type Measured interface{ TakeUsage() Usage }

// TakeUsage returns the sum over the Derived values of the store that are Measured. It does not read the store, which may be closed.
//
// Deprecated: Use memory.Budget.Usage. The caches of CacheOf are not Measured.
func (s *Store) TakeUsage() (sum Usage) {
	s.derived.mu.Lock()
	values := s.derived.values
	s.derived.mu.Unlock()
	for _, x := range values {
		if m, ok := x.value.(Measured); ok {
			u := m.TakeUsage()
			sum = Usage{sum.Bytes + u.Bytes, sum.Builds + u.Builds, sum.Evictions + u.Evictions}
		}
	}
	return sum
}
