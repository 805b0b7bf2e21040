package stores

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
)

// Report reads what doctor and the console show of a store. An error is part of the report. An empty place is no store.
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
		report.ReadAt = time.Now() // The end of the log is compared with this time, and the descriptions may have taken long.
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
