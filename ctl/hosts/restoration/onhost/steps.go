package onhost

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func (h Host) inspect(ctx context.Context, record restoration.Record) restoration.Report {
	return restoration.Report{
		Record: record, Status: h.Service.Status(ctx),
		DataDir: h.Disk.DataDir, HasData: bundle.HasData(h.Disk.DataDir), Asides: h.Disk.asides(),
		Capabilities: ident.Supported.Names(),
	}
}

func (h Host) check(ctx context.Context, request restoration.Request) (warnings []string, _ error) {
	for _, needed := range []string{h.Dir, request.Plan.Store} {
		if h.Disk.contains(needed) {
			return nil, fmt.Errorf("%s is inside the data directory, so it would be moved aside too; move it elsewhere first", needed)
		}
	}
	if err := h.Disk.checkContents(); err != nil {
		return nil, err
	}
	if err := h.Disk.checkRoom(ctx, request.Plan, request.Copies); err != nil {
		return nil, err
	}
	return h.Service.Check(ctx, request.Bundle)
}

// stop stops the member and moves its data aside, at most once for each plan.
func (h Host) stop(ctx context.Context, record restoration.Record, request restoration.Request) (_ restoration.Record, err error) {
	if record.Plan.ID != request.Plan.ID {
		record, err = h.begin(ctx, record, request)
	}
	if err != nil || record.Phase >= restoration.Emptied {
		return record, err
	}

	if err := h.Service.Stop(ctx); err != nil {
		return record, err
	}
	record.Aside, err = h.Disk.moveAside(record.Plan)
	if err != nil {
		return record, err
	}

	// The member reads the deleted users from the old data, including that of earlier attempts. A failing disk must not
	// block the restore, and the member logs a warning for what it cannot read.
	for _, dir := range h.Disk.asides() {
		if refuseLinks(dir) == nil {
			_, _ = owner.Give(dir, h.User, h.Group)
		}
	}

	err = h.advance(&record, restoration.Emptied)
	return record, err
}

// begin replaces the former record with one for the requested plan. This is a compare-and-swap, so two
// operators cannot both stop all hosts.
func (h Host) begin(ctx context.Context, former restoration.Record, request restoration.Request) (restoration.Record, error) {
	if former.Plan.ID != request.Former {
		return former, errOvertaken
	}
	variables, err := h.variables()
	if err != nil {
		return former, err
	}

	record := restoration.Record{Plan: request.Plan, HoldsShards: h.Service.Status(ctx).HoldsShards, PinsCluster: variables[EnvClusterID] != ""}
	if former.Phase < restoration.Restored { // The former restore has not put these back.
		record.HoldsShards = record.HoldsShards || former.HoldsShards
		record.PinsCluster = record.PinsCluster || former.PinsCluster
	}

	err = h.advance(&record, restoration.Stopping)
	return record, err
}

func (h Host) start(ctx context.Context, record restoration.Record, request restoration.Request) (warnings []string, _ error) {
	if request.Unformed && record.Phase == restoration.Starting {
		if err := h.forgetCaller(ctx); err != nil {
			return nil, err
		}
	}

	hasData := bundle.HasData(h.Disk.DataDir)
	switch {
	case record.Phase >= restoration.Restored, record.Phase == restoration.Starting && hasData:
		return nil, h.Service.Start(ctx)
	case hasData:
		return nil, errors.New(h.Disk.DataDir + " contains data that does not come from this restore")
	}

	source := ""
	if record.Plan.Votes(request.Member) {
		source = h.Disk.copyOf(record.Plan) + "@" + record.Plan.Point.InCopy()
	}
	if err := h.setVariables(map[string]string{EnvRestore: source, EnvClusterID: ""}); err != nil {
		return nil, err
	}
	if err := h.advance(&record, restoration.Starting); err != nil {
		return nil, err
	}
	return h.Service.Create(ctx, request.Bundle)
}

// forgetCaller stops an empty member that an old cluster has called, and deletes its record of that call, so that
// it can take part in creating the new cluster.
func (h Host) forgetCaller(ctx context.Context) error {
	path := filepath.Join(h.Disk.DataDir, awaitedFile)
	if bundle.HasData(h.Disk.DataDir) || !exists(path) {
		return nil
	}

	if err := h.Service.Stop(ctx); err != nil {
		return err
	}
	return os.Remove(path)
}

func (h Host) tidy(ctx context.Context, record restoration.Record, request restoration.Request) error {
	// Without the setting, a member that later loses its disk joins the others instead of looking for the copy.
	variables := map[string]string{EnvRestore: ""}
	if record.PinsCluster {
		variables[EnvClusterID] = request.ClusterID
	}
	if err := h.setVariables(variables); err != nil {
		return err
	}
	if err := os.RemoveAll(h.Disk.copies()); err != nil {
		return err
	}

	heldShards := record.HoldsShards && !record.Plan.Votes(request.Member)
	if heldShards && !h.Service.Status(ctx).HoldsShards {
		if err := h.Service.HoldShards(ctx, request.Member); err != nil {
			return err
		}
	}
	return h.advance(&record, restoration.Restored)
}
