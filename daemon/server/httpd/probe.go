package httpd

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
)

// postProbe has the voters store an entry that has no effect. It runs on the leader.
func (s *commands) postProbe(w http.ResponseWriter, r *request) error {
	if err := record.Object(r.body, &api.ProbeRequest{}); err != nil {
		return err
	}

	probed, err := s.ops.Probe(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, probed)
}
