package daemon

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// keepBackupRecord saves this member's record of backups, and keeps it in step with those of the other members.
func (d *Daemon) keepBackupRecord() {
	d.backups.Export(d.registry)
	d.runUntilStopped("record of backups", func(ctx context.Context) { d.backups.Run(ctx, d.backupRecordsOfPeers) })
}

// backupRecordsOfPeers returns the records in the status of each member. The result is false if this member is in no cluster yet, or
// if it has peers and none of them responds.
func (d *Daemon) backupRecordsOfPeers(ctx context.Context) (records []api.BackupRecord, asked bool) {
	if d.member.Roster().Version == 0 {
		return nil, false
	}

	reports := d.cluster.Reports(ctx)
	responding := 0
	for _, r := range reports {
		if r.Local == nil {
			continue
		}
		responding++
		if r.Local.Upkeep != nil && r.Local.Upkeep.Backups != nil {
			records = append(records, *r.Local.Upkeep.Backups)
		}
	}
	return records, responding > 1 || len(reports) == 1
}
