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

// JoinsOnly reports whether this member would bootstrap a new cluster, but is held back by Options.Manual or
// Options.Marker, and no operator has given permission.
func (s *Seeker) JoinsOnly() bool {
	needsPermission := s.opts.Manual || s.Marker() != ""
	return needsPermission && !s.joins() && !s.permitted.Load() && !s.restore.isStaged.Load()
}

// Marker returns the result of Options.Marker, or "" if that is nil.
func (s *Seeker) Marker() string {
	if s.opts.Marker == nil {
		return ""
	}
	return s.opts.Marker()
}

// whyJoinsOnly explains JoinsOnly to an operator, with the way out.
func (s *Seeker) whyJoinsOnly() string {
	if marker := s.Marker(); marker != "" {
		return s.opts.DataDir + " is empty, but the ConfigMap " + marker + " shows that this cluster had data, so this member only joins; " +
			"if all volumes are lost, restore a backup as another release, or delete that ConfigMap to start with no data"
	}
	return s.opts.DataDir + " is empty and membership.bootstrap is manual, so this member only joins; " +
		"if no member has data and a new cluster is wanted, run tidalctl start --new-cluster on each host"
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
