package bootstrap

import (
	"cmp"
	"log/slog"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/peer"
)

// Called records that a member of an existing cluster connected to this uninitialized member and addressed it
// by name. From then on, even after a restart, this member will not bootstrap a cluster, and it uses the
// caller as a seed.
func (s *Seeker) Called(h peer.Hello) {
	s.mu.Lock()
	s.mu.calledBy = cmp.Or(s.mu.calledBy, h.Cluster)
	first := s.mu.calledBy
	if h.Cluster == cmp.Or(s.opts.Cluster, first) {
		s.mu.caller = []string{h.HTTPAddr}
	}
	s.mu.Unlock()
	if s.opts.Dir.Awaited() == first {
		return
	}
	if err := s.opts.Dir.SetAwaited(first); err != nil { // The next call tries again.
		s.log.Warn("the cluster of a caller was not stored", slog.Any("err", err))
	}
}

// Awaited returns the existing cluster that this member waits for. It is zero if there is none, or the member was admitted.
func (s *Seeker) Awaited() ident.ClusterID {
	if s.opts.Dir.Member().ID != 0 {
		return ident.ClusterID{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.opts.Cluster, s.mu.calledBy)
}

// JoinsOnly reports whether Options.Manual keeps this declared voter, which belongs to no cluster, from creating one.
func (s *Seeker) JoinsOnly() bool {
	return s.opts.Manual && !s.joins() && !s.permitted.Load()
}

// readPermission checks the data directory for the bootstrap permission file and caches the result. Granting
// permission therefore needs no restart, and JoinsOnly never waits for the disk.
func (s *Seeker) readPermission() {
	s.permitted.Store(s.opts.Manual && s.opts.Dir.PermitsNewCluster())
}

// Caller returns the HTTP address of the latest caller from the awaited cluster, if there is one.
func (s *Seeker) Caller() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.caller
}
