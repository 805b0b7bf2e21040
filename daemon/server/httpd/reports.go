package httpd

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/status"
)

// reports serves what a member reports of itself and of its cluster.
type reports struct {
	self      *status.Self
	cluster   *status.Cluster
	heartbeat time.Duration // how long a stream of events is silent at most
	majority  *majority
	leaving   atomic.Bool // Server.Drain has begun
}

// ofCluster is h for a response that describes the cluster by this member's roster. A removed member refuses it,
// so that a client asks its next endpoint, and the order of its endpoints does not matter.
func (s *reports) ofCluster(h handler) handler {
	return func(w http.ResponseWriter, r *request) error {
		if err := s.self.Removed(); err != nil {
			return err
		}
		return h(w, r)
	}
}

func (s *reports) clusterStatus(w http.ResponseWriter, r *request) error {
	return writeJSON(w, http.StatusOK, s.cluster.Status(r.Context()))
}

func (s *reports) localStatus(w http.ResponseWriter, r *request) error {
	if r.key.Limited() {
		return writeJSON(w, http.StatusOK, limitedStatus(s.self.Local()))
	}
	return writeJSON(w, http.StatusOK, s.self.Local())
}

func (s *Server) members(w http.ResponseWriter, r *request) error {
	if err := s.refuseOldHook(r); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, s.opts.Self.Members())
}

func (s *reports) healthz(w http.ResponseWriter, _ *request) error {
	return writeJSON(w, http.StatusOK, api.Alive{Alive: true})
}

func (s *reports) readyz(w http.ResponseWriter, _ *request) error {
	if s.leaving.Load() {
		return writeStopping(w)
	}
	return writeReady(w, s.self.Ready())
}

// readyzWrites also needs a majority, and a member that is not stuck. It ignores full disks, because the deletions that free them are writes.
func (s *reports) readyzWrites(w http.ResponseWriter, _ *request) error {
	if s.leaving.Load() {
		return writeStopping(w)
	}

	ready := s.self.ReadyForWrites()
	if ready.Ready {
		check := api.ReadyCheck{Name: "majority", OK: !s.majority.watch()}
		if !check.OK {
			check.Detail = "this member cannot reach a leader that has a quorum; see tidalctl status"
		}
		ready.Ready, ready.Checks = check.OK, append(ready.Checks, check)
	}
	if check, failed := s.self.WritesCheck(); failed {
		ready.Ready, ready.Checks = false, append(ready.Checks, check)
	}
	if check, failed := s.self.SpareCheck(); failed && ready.Ready {
		ready.Ready, ready.Checks = false, append(ready.Checks, check)
	}
	return writeReady(w, ready)
}

func writeReady(w http.ResponseWriter, ready api.Ready) error {
	status := http.StatusOK
	if !ready.Ready {
		status = http.StatusServiceUnavailable
	}
	return writeJSON(w, status, ready)
}

// getWhy explains what holds a member back. Any member responds, with or without a leader; to another
// member, only with its own part.
func (s *reports) getWhy(w http.ResponseWriter, r *request) error {
	why, err := s.cluster.Why(r.Context(), r.PathValue("member"), r.marked)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, why)
}

// getFaults returns the faults of all members; to another member, only its own.
func (s *reports) getFaults(w http.ResponseWriter, r *request) error {
	if r.marked {
		return writeJSON(w, http.StatusOK, api.Faults{Faults: s.self.Faults(), Acked: []string{s.self.Position().Member}, Failed: []string{}, Errors: []api.MemberError{}})
	}
	return writeJSON(w, http.StatusOK, s.cluster.Faults(r.Context()))
}
