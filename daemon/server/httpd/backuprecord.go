package httpd

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/status/upkeep"
)

// pathBackups is where backup commands report what their store has accepted.
const pathBackups = "/cluster/backups"

// maxStorePathBytes is the longest path that Linux accepts.
const maxStorePathBytes = 4096

func decodeBackupReport(body []byte) (report api.BackupReport, err error) {
	if err := record.Object(body, &report); err != nil {
		return report, err
	}

	longest := api.MaxBackupPeriod.Milliseconds()
	switch every := report.EveryMS; {
	case every != nil && (*every < 0 || *every > longest):
		return report, api.BadField("every_ms", "is %d; expected 0 to %d", *every, longest)
	case len(report.Directory) > maxStorePathBytes:
		return report, api.BadField("directory", "has %d bytes; expected at most %d", len(report.Directory), maxStorePathBytes)
	case len(report.Store) > maxStorePathBytes:
		return report, api.BadField("store", "has %d bytes; expected at most %d", len(report.Store), maxStorePathBytes)
	case len(report.Agent)+len(report.Failure) > maxStorePathBytes:
		return report, api.BadField("failure", "and agent have %d bytes; expected at most %d", len(report.Agent)+len(report.Failure), maxStorePathBytes)
	case len(report.SavedIn) > maxStorePathBytes:
		return report, api.BadField("saved_in", "has %d bytes; expected at most %d", len(report.SavedIn), maxStorePathBytes)
	case len(report.MountPoint) > maxStorePathBytes:
		return report, api.BadField("mount_point", "has %d bytes; expected at most %d", len(report.MountPoint), maxStorePathBytes)
	}
	return report, nil
}

// postBackups merges a report into this member's backup record.
func (s *Server) postBackups(w http.ResponseWriter, r *request) error {
	report, err := decodeBackupReport(r.body)
	if err != nil {
		return err
	}
	if s.opts.Backups == nil {
		return errNoBackupRecord()
	}

	s.opts.Backups.Report(report)
	return writeJSON(w, http.StatusOK, s.opts.Backups.Record())
}

// recordServed records a snapshot for a client that sends no reports, such as a script. The member cannot learn whether the
// store of such a client has accepted the data.
func recordServed(to *upkeep.Backups, r *request, served api.Snapshot) {
	if to == nil || r.Header.Get(api.HeaderBackupReports) != "" {
		return
	}

	query := r.URL.Query()
	part := query.Get("of")
	_, isLog := backup.NumberOf(part, backup.PartLog)
	switch {
	case isLog && query.Has("max_bytes"):
		to.ServedLog(served.Until)
	case part == "", isLog: // The log is the last part of a backup with shards.
		to.Report(api.BackupReport{Saved: true})
	}
}
