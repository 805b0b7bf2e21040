package daemon

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/server/status/upkeep"
)

// reportUpkeep collects this member's api.Upkeep from the parts that measure it. It does not block.
func (d *Daemon) reportUpkeep() *api.Upkeep {
	u := d.upkeep.Report()
	for _, r := range d.reloader.Refused() {
		u.RefusedFiles = append(u.RefusedFiles, api.RefusedFile{What: r.What, Detail: r.Err.Error()})
	}
	if err := d.member.SnapshotFailure(); err != nil {
		u.SnapshotFailure = err.Error()
	}
	if d.tls != nil {
		u.CertificateExpiresAt = new(d.tls.Expiry().UTC())
		u.CertificateValidFrom = d.tls.ValidFrom().UTC()
	}
	if d.source != nil {
		u.HubSource = new(d.source.Status())
	}
	u.EraseWithinMS = d.opts.Config.Replication.EraseWithin.Milliseconds()
	u.OverdueErasures = d.member.OverdueErasures()
	u.Feeds = d.feedRounds.Summary()
	u.Backups = new(d.backups.Record())
	if policies := d.policies.Recent(); policies.Revision > 0 {
		u.BackupPolicies = &policies
	}
	u.BackupAgents = d.policies.Agents()
	u.ReplacedClusters = d.replaced
	u.Failing, u.Succeeded = d.self.Vitals().Failing()
	return &u
}

// sampleUpkeep starts the tasks that track disk growth, the request error rate, the usage of fixed limits,
// and read cache memory.
func (d *Daemon) sampleUpkeep() {
	d.upkeep.ExportRequests(d.registry)
	d.runUntilStopped("upkeep", func(ctx context.Context) { d.upkeep.Run(ctx, d.self.Vitals().Samples) })
	d.upkeep.ExportLimits(d.registry)
	d.runUntilStopped("limits", func(ctx context.Context) { d.upkeep.RunLimits(ctx, d.measureLimits) })
	d.upkeep.ExportMemory(d.registry)
	d.runUntilStopped("memory of reads", func(ctx context.Context) { d.upkeep.RunMemory(ctx, d.member.Budget()) })
}

func (d *Daemon) measureLimits() (_ []api.Limit, err error) {
	r, err := d.member.Replica()
	if err != nil {
		return nil, err
	}
	view := r.View()
	defer closing.Into(&err, view)
	return upkeep.Limits(view)
}
