package httpd

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// recoverWithin is how long a recovery may take: the lost members are asked once more, and the replica is opened
// again.
const recoverWithin = 30 * time.Second

func (s *commands) getRecover(w http.ResponseWriter, _ *request) error {
	v, err := s.ops.RecoverView()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, v)
}

func (s *commands) getRecoverErasures(w http.ResponseWriter, _ *request) error {
	erasures, err := s.ops.RecoverErasures()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, erasures)
}

// getRecoverLog returns log entries for a plan. They contain users' data, so the request is audited like a backup of the log.
func (s *Server) getRecoverLog(w http.ResponseWriter, r *request) error {
	after, err := r.params.uint("after_index", 0, 0, 1<<53)
	if err != nil {
		return err
	}
	if err := extend(w, recoverWithin); err != nil {
		return err
	}

	log, err := s.commands.ops.RecoverLog(after)
	if err != nil {
		return err
	}
	s.reads.auditBackup(r, backup.PartLog, "")
	return writeJSON(w, http.StatusOK, log)
}

// postRecover carries out a plan that a person has read. An unknown field is refused.
func (s *commands) postRecover(w http.ResponseWriter, r *request) error {
	var plan api.RecoverPlan
	d := json.NewDecoder(bytes.NewReader(r.body))
	d.DisallowUnknownFields()
	if err := d.Decode(&plan); err != nil {
		return api.BadField("", "not a plan: %v", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return api.BadField("", "unexpected data after the plan")
	}
	if err := extend(w, recoverWithin); err != nil {
		return err
	}
	answer, err := s.ops.Recover(r.Context(), plan)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, answer)
}
