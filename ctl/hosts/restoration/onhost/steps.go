package onhost

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/daemon/base/aside"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func (h Host) report(ctx context.Context) (restoration.Report, error) {
	record, err := h.load()
	if err != nil {
		return restoration.Report{}, err
	}
	variables, err := bundle.Manifest{}.Environment(h.Dir)

	return restoration.Report{
		Record: record, Status: h.Service.Status(ctx),
		DataDir: h.Disk.DataDir, HasData: h.Disk.hasData(), Asides: h.Disk.asides(),
		IsEmptied: h.isEmptied(record), IsMoving: h.isMoving(record), IsStaged: exists(h.Disk.staged()),
		PinsCluster: variables[EnvClusterID] != "", Capabilities: ident.Supported.Names(),
	}, err
}

// isEmptied reports whether everything in the data directory has come from the attempt in record.
func (h Host) isEmptied(record restoration.Record) bool {
	return record.Plan.ID != "" && h.Disk.marker() == record.Plan.ID
}

// isMoving reports whether the old data is split between the data directory and record.OldData, or is all in the latter.
func (h Host) isMoving(record restoration.Record) bool {
	return !record.Finished && !h.isEmptied(record) && exists(record.OldData) && !h.Disk.overlaps(record.OldData)
}

func (h Host) check(ctx context.Context, request restoration.Request) (response restoration.Response, err error) {
	for _, needed := range []string{h.Dir, request.Plan.Store} {
		if h.Disk.contains(needed) {
			return response, fmt.Errorf("%s is inside the data directory, so it would be moved aside too; move it elsewhere first", needed)
		}
	}
	if err := h.Disk.checkContents(); err != nil {
		return response, err
	}
	if err := h.Disk.checkRoom(ctx, request.Plan.Point.Bytes, request.Copies); err != nil {
		return response, err
	}

	response.Warnings, err = h.Service.Check(ctx, request.Bundle)
	if errors.Is(err, ErrNoCertificate) {
		return restoration.Response{LacksCertificate: true}, nil
	}
	return response, err
}

// copyBackup ensures that the host has an intact copy of the backup.
func (h Host) copyBackup(ctx context.Context, request restoration.Request) (warnings []string, _ error) {
	if err := h.Disk.makeDir(h.Disk.copy()); err != nil {
		return nil, err
	}
	lock, err := lockDir(ctx, h.Disk.copy())
	if err != nil {
		return nil, err
	}
	defer func() { _ = lock.Close() }() // Nothing was written to it.

	return h.Backups.Copy(ctx, request.Source, request.Identity, request.Plan.Point, h.Disk.copy())
}

// empty stops the member and moves its data aside, at most once for each attempt.
func (h Host) empty(ctx context.Context, former restoration.Record, request restoration.Request) error {
	p := request.Plan
	if h.isEmptied(former) && former.Plan.ID == p.ID {
		return nil
	}
	if h.isEmptied(former) && former.IsPartOf(p) {
		if err := h.supersede(ctx, former, request); err != nil {
			return err
		}
	}

	record := restoration.Record{Plan: p, OldData: h.Disk.beside(aside.OldDataPrefix + p.ID)}
	if h.isMoving(former) && former.IsPartOf(p) {
		record.OldData = former.OldData
	}
	if err := h.store(record); err != nil {
		return err
	}

	if err := h.Service.Stop(ctx); err != nil {
		return err
	}
	if err := h.removeVariables(EnvRestore, EnvClusterID); err != nil {
		return err
	}
	if err := h.Disk.moveAside(record.OldData); err != nil {
		return err
	}

	// The member reads the deleted users from the old data. A failing disk must not block the restore, and the member
	// logs a warning for what it cannot read.
	for _, dir := range h.Disk.asides() {
		if refuseLinks(dir) == nil {
			_, _ = owner.Give(dir, h.User, h.Group)
		}
	}

	if request.Member != p.Founder {
		if err := removeDir(h.Disk.copy()); err != nil {
			return err
		}
	}
	return h.Disk.mark(p.ID)
}

// supersede removes what an attempt that has never served has put in the data directory.
func (h Host) supersede(ctx context.Context, former restoration.Record, request restoration.Request) error {
	if err := h.Service.Stop(ctx); err != nil {
		return err
	}

	if h.Disk.hasData() && !request.HadData {
		_, err := h.Service.Start(ctx, nil)
		return errors.Join(errors.New("the member has received the data of the restore "+former.Plan.ID+" in the meantime"), err)
	}
	if err := h.Disk.unstage(); err != nil {
		return err
	}

	// Data is kept even here, in case somebody has put it there by hand.
	if h.Disk.hasData() {
		return h.Disk.moveAside(h.Disk.beside(aside.OldDataPrefix + former.Plan.ID + ".unfinished"))
	}
	return h.Disk.clear()
}

// stage gives the copy to the member, which then creates the new cluster from it.
func (h Host) stage(ctx context.Context, record restoration.Record) error {
	switch {
	case !h.isEmptied(record):
		return h.errNotEmptied()
	case exists(h.Disk.staged()) || h.Disk.hasData():
		return nil
	}

	lock, err := lockDir(ctx, h.Disk.copy())
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // Nothing was written to it.

	if h.Disk.targetOfCopy() != record.Plan.Point.InCopy() {
		return errors.New("another operator has replaced the copy of the backup in the meantime")
	}
	if _, err := owner.Give(h.Disk.copy(), h.User, h.Group); err != nil {
		return err
	}
	return rename(h.Disk.copy(), h.Disk.staged())
}

func (h Host) errNotEmptied() error {
	return errors.New(h.Disk.DataDir + " has been replaced since the restore emptied it")
}

func (h Host) start(ctx context.Context, record restoration.Record, request restoration.Request) (warnings []string, _ error) {
	switch {
	case !h.isEmptied(record):
		return nil, h.errNotEmptied()
	case h.Disk.hasData():
		return h.Service.Start(ctx, nil)
	}
	return h.Service.Start(ctx, request.Bundle)
}

// afterAwait returns exited, which is nil unless the member has exited. If that has happened before the founder has restored the
// backup, its copy may be to blame, so afterAwait moves that back to where the next attempt verifies and repairs it.
func (h Host) afterAwait(ctx context.Context, record restoration.Record, request restoration.Request, exited error) error {
	if record.Plan.ID != request.Plan.ID {
		return errOvertaken
	}
	if exited == nil || ctx.Err() != nil || h.Disk.hasData() || !exists(h.Disk.staged()) {
		return exited
	}

	if err := h.Service.Stop(ctx); err != nil {
		return errors.Join(exited, err)
	}
	return errors.Join(exited, h.Disk.unstage())
}

// putBack undoes empty, and starts the member if it has data.
func (h Host) putBack(ctx context.Context, record restoration.Record, request restoration.Request) (warnings []string, _ error) {
	// The restore has not reached this host, and the record now keeps it from doing so.
	if !record.IsPartOf(request.Plan) {
		return nil, errors.Join(h.store(restoration.Record{Plan: request.Plan}), removeDir(h.Disk.copy()))
	}

	if h.isEmptied(record) {
		if record.Plan.ID != request.Plan.ID { // Its member may be running, and only Empty deals with that.
			return nil, errOvertaken
		}
		if err := h.Disk.clear(); err != nil {
			return nil, err
		}
	}

	record.Plan = request.Plan
	if err := h.store(record); err != nil {
		return nil, err
	}
	if h.isMoving(record) {
		if err := h.Service.Stop(ctx); err != nil {
			return nil, err
		}
		if err := h.Disk.moveBack(record.OldData); err != nil {
			return nil, err
		}
	}

	if err := removeDir(h.Disk.copy()); err != nil || !h.Disk.hasData() {
		return nil, err
	}

	// The old data may be corrupt, which is no reason to keep the restore unfinished.
	warnings, err := h.Service.Start(ctx, nil)
	if err != nil && ctx.Err() == nil {
		return append(warnings, "the member has its old data back, but has not started: "+err.Error()), nil
	}
	return warnings, err
}

// discard removes the directories that restores have left, which the member's sandbox keeps it from doing itself.
func (h Host) discard(ctx context.Context, record restoration.Record, request restoration.Request) error {
	// The operator's cluster directory may belong to another cluster than the one that they have confirmed.
	status := h.Service.Status(ctx)
	if status.ClusterID == "" || status.ClusterID != request.ClusterID {
		return fmt.Errorf("this host is not running a member of cluster %s", request.ClusterID)
	}
	if h.isEmptied(record) && !record.Finished && !status.Ready {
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
