package httpd

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/record"
)

// putBackupPolicy sets the backup policy of one store.
func (s *Server) putBackupPolicy(w http.ResponseWriter, r *request) error {
	var change api.BackupPolicyChange
	if err := record.Object(r.body, &change); err != nil {
		return err
	}
	if s.opts.Policies == nil {
		return errNoBackupRecord()
	}

	// The backup role is enough for an agent's flags and for recording recipients, neither of which overrides an operator.
	isBackupKey := r.key.Has(auth.Backup) && !r.key.Has(auth.Operate)
	if change.IsByOperator() && isBackupKey {
		return api.NewProblem(api.CodeNotAllowed, "enabling or disabling backups needs a key with the operate role")
	}

	policy, err := s.opts.Policies.Change(r.Context(), change)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, policy)
}

// postBackupLeases responds to a backup agent's offer.
func (s *Server) postBackupLeases(w http.ResponseWriter, r *request) error {
	var offer api.BackupOffer
	if err := record.Object(r.body, &offer); err != nil {
		return err
	}
	if s.opts.Policies == nil {
		return errNoBackupRecord()
	}

	leases, err := s.opts.Policies.Lease(r.Context(), offer)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, leases)
}

func errNoBackupRecord() error {
	return api.NewProblem(api.CodeNoRoute, "this member keeps no record of backups")
}
