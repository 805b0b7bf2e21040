package state

// Usage is what a Derived reports about itself.
//
// Deprecated: Use memory.Budget.Usage.
type Usage struct {
	Bytes int64 // current memory usage
	// Builds counts reads of a whole collection, and Evictions counts the times that the result was dropped
	// for lack of memory. Both are deltas since the last report.
	Builds, Evictions uint64
}

// Measured is a Derived that reports its Usage.
//
// Deprecated: Use CacheOf, whose caches report to their memory.Budget.
type Measured interface{ TakeUsage() Usage }

// TakeUsage sums the usage of the store's Derived values that implement Measured. It is safe to call on a
// closed store.
//
// Deprecated: Use memory.Budget.Usage. Caches created by CacheOf do not implement Measured.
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
