package bootstrap

import (
	"cmp"
	"log/slog"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer"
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

// Awaited returns the id of the existing cluster that this member is waiting to join. It returns zero if
// there is none, or if the member has already been admitted.
func (s *Seeker) Awaited() ident.ClusterID {
	if s.opts.Dir.Member().ID != 0 {
		return ident.ClusterID{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.opts.Cluster, s.mu.calledBy)
}

// JoinsOnly reports whether this member would bootstrap a new cluster, but is held back because
// Options.Manual is set and no operator has given permission.
func (s *Seeker) JoinsOnly() bool {
	return s.opts.Manual && !s.joins() && !s.permitted.Load() && !s.restore.isStaged.Load()
}

// readPermission checks the data directory for the bootstrap permission file and a staged backup, and caches the result. Granting
// permission therefore needs no restart, and JoinsOnly never waits for the disk.
func (s *Seeker) readPermission() {
	s.permitted.Store(s.opts.Manual && s.opts.Dir.PermitsNewCluster())
	s.restore.isStaged.Store(s.opts.Restore.IsStaged != nil && s.opts.Restore.IsStaged())
}

// Caller returns the HTTP address of the latest caller from the awaited cluster, if there is one.
func (s *Seeker) Caller() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.caller
}
