package httpd

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
)

// finalizeUpgrade runs on the leader. It is idempotent, so it needs no operation id.
func (s *Server) finalizeUpgrade(w http.ResponseWriter, r *request) error {
	if err := record.Object(r.body, &api.FinalizeRequest{}); err != nil {
		return err
	}
	if err := s.opts.Finalize(r.Context()); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, s.opts.Self.Local().Upgrade)
}
