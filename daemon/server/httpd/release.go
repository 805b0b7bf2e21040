package httpd

import (
	"errors"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// releaseClient closes the connection after the response if another member would serve the client better. A
// TCP load balancer only picks a member for new connections, so a failing readiness probe does not move a
// client that uses keep-alive.
//
// refusal is the request's error, or nil before its handler runs. Stop and Dismiss close all connections
// themselves.
func (s *Server) releaseClient(w http.ResponseWriter, r *request, refusal error) {
	if _, ofMember := proxy.CallerOf(r.Context()); ofMember || r.marked {
		return // Another member has chosen this one, and would only connect again.
	}

	serves := s.opts.Serves == nil || s.opts.Serves()
	if !serves || s.reports.leaving.Load() || refusal != nil && dependsOnMember(refusal) {
		w.Header().Set("Connection", "close")
	}
}

// dependsOnMember reports whether another member might accept a request that this member has refused with err. Overload does
// not count, because new connections would add to it.
func dependsOnMember(err error) bool {
	if _, overdue := errors.AsType[*overdueError](err); overdue {
		return false // The client has chosen the deadline, which may be too short for any member.
	}

	switch api.ProblemOf(err).Code {
	case api.CodeNoLeader, api.CodeNoQuorum, api.CodeLeaderUnreached, api.CodeCutOff,
		api.CodeNotReady, api.CodeQuarantined, api.CodeOutboxFailed,
		api.CodeReadTimeout, api.CodeIndexTimeout, api.CodeTooStale:
		return true
	case api.CodeOutcomeUnknown:
		// A local timeout has its own error type. A bare problem is the leader's response or a command's
		// result.
		_, bare := errors.AsType[*api.Problem](err)
		return !bare
	}
	return false
}
