package daemon

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/server/backups"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// newBackupPolicies returns the service for the cluster's backup policies. d.data must exist before it is used.
func (d *Daemon) newBackupPolicies() *backups.Service {
	return backups.New(backups.Options{
		View:    d.replicatedView,
		CatchUp: func(ctx context.Context) error { return d.data.CatchUp(ctx) },
		Write:   d.writeBackupPolicies,
		Record:  d.backups.Record,
		Cluster: func() string { return d.dir.Member().Cluster.String() },
		Now:     d.opts.Now,
	})
}

func (d *Daemon) replicatedView() (*state.View, error) {
	r, err := d.member.Replica()
	if err != nil {
		return nil, err
	}
	return r.View(), nil
}

func (d *Daemon) writeBackupPolicies(ctx context.Context, write []byte) error {
	written, err := d.data.Write(ctx, proxy.Write{Data: write})
	if err == nil && len(written.Refused) > 0 {
		return api.NewProblem(api.Code(written.Refused[0].Code), written.Refused[0].Detail)
	}
	return err
}

// replacedClusters returns the clusters that this member belonged to until a restore set their data aside. A backup
// agent may take their stores over.
func (d *Daemon) replacedClusters() (ids []string) {
	for _, dir := range d.findAsides() {
		old, err := datadir.Examine(d.opts.FS, dir.Path)
		if err == nil && !old.Member.Cluster.IsZero() && !datadir.WasRemoved(d.opts.FS, dir.Path) {
			ids = append(ids, old.Member.Cluster.String())
		}
	}

	slices.Sort(ids)
	return slices.Compact(ids)
}
