package onhost

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/daemon/base/aside"
)

// discard removes the directories that restores have left, which the member's sandbox keeps it from doing itself.
func (h Host) discard(ctx context.Context, record restoration.Record, request restoration.Request) error {
	// The operator's cluster directory may belong to another cluster than the one that they have confirmed.
	if cluster := h.Service.Status(ctx).ClusterID; cluster == "" || cluster != request.ClusterID {
		return fmt.Errorf("this host is not running a member of cluster %s", request.ClusterID)
	}
	if record.Phase > restoration.Untouched && record.Phase < restoration.Restored {
		return fmt.Errorf("the restore %s has not finished on this host", record.Plan.ID)
	}

	var failures []error
	for _, dir := range aside.Find(h.Disk.DataDir) {
		if pid := (Disk{DataDir: dir.Path}).Holder(); pid != 0 {
			failures = append(failures, fmt.Errorf("process %d is using %s", pid, dir.Path))
			continue
		}
		failures = append(failures, removeDir(dir.Path))
	}
	return errors.Join(failures...)
}

// removeDir deletes dir, a result of Disk.beside.
func removeDir(dir string) error {
	if err := refuseLinks(dir); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
