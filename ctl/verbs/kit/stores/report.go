package stores

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
)

// Report summarizes the store at place for doctor and the console. Errors are recorded in the report. An
// empty place means that no store is configured.
func Report(ctx context.Context, place string) checks.BackupsReport {
	report := checks.BackupsReport{Store: place, ReadAt: time.Now()}
	if place == "" {
		return report
	}
	var c backup.Catalog
	var segments []archive.Segment
	store, err := Open(place)
	if err == nil {
		c, err = backup.Scan(ctx, store)
	}
	if err == nil {
		report.ReadAt = time.Now() // The log's age is measured from ReadAt, and the scan may have been slow.
		segments, err = archive.List(ctx, store)
	}
	if err != nil {
		report.Error = err.Error()
		return report
	}
	for _, b := range c.Backups {
		report.Backups = append(report.Backups, checks.BackupSummary{
			ID: b.ID, ClusterID: b.ClusterID, TakenAt: b.TakenAt, Until: b.Until, Index: b.Index, Bytes: b.Bytes, NewBytes: b.NewBytes,
		})
	}
	for _, r := range archive.Ranges(c.Backups, segments) {
		report.Logs = append(report.Logs, checks.LogSummary{ClusterID: r.ClusterID, From: r.From, To: r.To, LastIndex: r.LastIndex})
	}
	for _, d := range c.Damaged {
		report.Damaged = append(report.Damaged, d.Name)
	}
	return report
}
