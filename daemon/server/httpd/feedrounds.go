package httpd

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/server/status"
)

// getFeedReport serves this member's change feed report to a peer.
func (s *Server) getFeedReport(w http.ResponseWriter, r *request) error {
	if !r.marked {
		return noRoute(r)
	}
	report, err := status.Feeds{Cluster: s.opts.Cluster, Measure: s.opts.Feeds.Report}.Report()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, report)
}

// getFeedRound serves the round of reports that this member has gathered to a peer.
func (s *Server) getFeedRound(w http.ResponseWriter, r *request) error {
	if !r.marked || s.opts.Feeds.Rounds == nil {
		return noRoute(r)
	}
	return writeJSON(w, http.StatusOK, s.opts.Feeds.Rounds.Gather(r.Context()))
}
