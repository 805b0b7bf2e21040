package daemon

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// keepBackupRecord starts the task that persists this member's backup record and syncs it with the other
// members' records.
func (d *Daemon) keepBackupRecord() {
	d.backups.Export(d.registry, d.policies.Stores)
	d.runUntilStopped("record of backups", func(ctx context.Context) { d.backups.Run(ctx, d.backupRecordsOfPeers) })
}

// backupRecordsOfPeers collects the backup record from each member's status. asked is false if this member
// has not joined a cluster yet, or if it has peers and none of them responds.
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
