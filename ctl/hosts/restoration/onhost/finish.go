package onhost

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
)

// ErrNotReady is returned by the step Conclude until the member has restored the backup.
var ErrNotReady = errors.New("the member has not restored the backup yet")

// conclude tidies up once the member is ready, so that this does not depend on the operator's connection. It
// succeeds if nothing is left to do. The record stays at Restored, because only the operator's run can update
// the shared settings.
func (h Host) conclude(ctx context.Context, request restoration.Request) error {
	record, err := h.load()
	if err != nil || record.Plan.ID != request.Plan.ID || record.Phase >= restoration.Restored {
		return err
	}

	status := h.Service.Status(ctx)
	if !record.Plan.IsRestoredIn(status) {
		return ErrNotReady
	}

	request.ClusterID = status.ClusterID
	_, err = h.doLocked(ctx, restoration.Tidy, request)
	return err
}

// withdraw stops a member that has not joined any cluster.
func (h Host) withdraw(ctx context.Context) error {
	if bundle.HasData(h.Disk.DataDir) {
		return errors.New(h.Disk.DataDir + " has data, so the member may have joined")
	}
	return h.Service.Stop(ctx)
}
