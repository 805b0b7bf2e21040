package httpd

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

// getSetup serves this member's settings and credentials. With the check parameter, it also reports what a
// restart would find.
func (s *Server) getSetup(w http.ResponseWriter, r *request) error {
	check, err := r.params.flag("check")
	var report api.SetupReport
	if err == nil && s.opts.Setup != nil {
		report, err = s.opts.Setup(r.Context(), check)
	}
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, report)
}
