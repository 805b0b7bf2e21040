package snapshot

import "sync"

// Released is the last log entry that no copy of a shard needs the log for, according to the leader of a term.
type Released struct {
	mu          sync.Mutex
	term, index uint64
}

// Set sets the index that the leader of a term has computed.
func (r *Released) Set(term, index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.term, r.index = term, index
}

// In returns the index; 0: the leader of this term has not computed any yet.
func (r *Released) In(term uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.term != term {
		return 0
	}
	return r.index
}
