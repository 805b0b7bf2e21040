package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

func (x *crossing) restoreCommand(to checkpoint, from *store) *command {
	return newCommand("backup restore", append([]string{fmt.Sprintf("%s@index=%d", from.path, to.index)}, x.backups.identityFlags...)...)
}

// restorePlan is the part of the output of "backup restore" that the test uses.
type restorePlan struct {
	Store     string `json:"store"`
	Target    string `json:"target"`
	ClusterID string `json:"cluster_id"`

	stored []*erasure // the erasures that Store is known to have
}

func (p restorePlan) source() string { return p.Store + "@" + p.Target }

// planRestore prepares the restore of a checkpoint. ok is false if the store does not cover it, as after a prune.
func (x *crossing) planRestore(to checkpoint, from *store) (plan restorePlan, ok bool) {
	plan.stored = x.storedErasures(from)
	r := x.readStore(x.restoreCommand(to, from))
	if r.exit != exitcode.OK || json.NewDecoder(strings.NewReader(r.output)).Decode(&plan) != nil {
		return plan, false
	}
	if from.encryption == Plain && !from.isPruned {
		return plan, true
	}

	// Members cannot decrypt a store, and an agent could prune the target while they start.
	source := plan.source()
	plan.Store = filepath.Join(x.dir, "restore-"+x.workload.newID())
	r = x.readStore(newCommand("backup copy", append([]string{source, plan.Store, "--yes"}, x.backups.identityFlags...)...))
	if r.exit != exitcode.OK && !from.isPruned {
		x.violate(NoSilentLoss, "backup copy", nil, "a target that can be restored cannot be copied: %s", r)
	}
	return plan, r.exit == exitcode.OK
}

// readStore runs a command that reads a store, and reports a violation if it finds corruption.
func (x *crossing) readStore(c *command) result {
	r := x.invoke(x.t.Context(), c, "")
	x.tell("$ tidalctl %s  # %s", shorten(c.line()), r)
	if r.exit == exitcode.Differs {
		x.violate(NoSilentLoss, c.name, nil, "the store is damaged: %s", r.output)
	}
	return r
}

// startRestored starts a cluster from plan, and checks that it has the checkpoint's rows, but no user whose deletion is in
// the store.
func (x *crossing) startRestored(plan restorePlan, to checkpoint, in Incident) (*cluster, expect.Rows) {
	in.Restore = plan.source()
	restored := x.startOther(x.t, x.site, in)

	got := x.snapshot(restored)
	want := to.rows.Only(func(row expect.Row) bool { return got[row] > 0 || !x.mayBeErased(row) })
	if differing := want.Differences(got); len(differing) > 0 {
		x.violate(TrueReports, "the restore", x.backups.past, "%s", describeDifferences(differing, got, want))
	}

	x.checkErasures(plan.stored, restored, "the restore", nil)
	x.checkRestoredIndexes(restored, to)
	x.record.Succeeded["backup restore"]++
	return restored, got
}

// checkRestore restores a checkpoint beside the cluster.
func (x *crossing) checkRestore(to checkpoint, from *store) {
	plan, ok := x.planRestore(to, from)
	if !ok {
		return
	}

	restored, _ := x.startRestored(plan, to, Incident{Voters: 1})
	defer discard(restored)

	if x.history.hasAgents() {
		x.checkCopyLeavesStores(restored, from)
	}
}

// restoreCluster replaces the cluster with one that starts from an earlier checkpoint.
func (x *crossing) restoreCluster(r *rand.Rand) {
	x.checkpoint()
	to := x.checkpoints[r.IntN(len(x.checkpoints)-1)]
	plan, ok := x.planRestore(to, x.pickStore(r))
	if !ok {
		return
	}

	x.tell("the cluster is restored on new machines")
	x.stopServices()
	discard(x.cluster)
	restored, _ := x.startRestored(plan, to, Incident{Voters: x.history.Voters, Keys: true, Copies: x.history.Copies})
	x.cluster = restored
	x.trackMembers()
	x.rows.Settle(x.snapshot(restored))
	x.recent = append(x.recent, tagRestored)

	// A forwarder's directory belongs to one cluster. The consumer and the copy get the new endpoints, and have
	// to notice the restore on their own.
	x.checkpoints = nil
	x.backups.begin(x)
	x.forwarder.begin(x)
	x.checkpoint()
}

// restoreCollection restores a deleted collection from a checkpoint. "backup restore --collection" would start a real
// tidald, so this starts a simulated one and then calls the package that the command uses.
func (x *crossing) restoreCollection(r *rand.Rand) {
	collection := x.pickMissing(r)
	to := oneOf(r, x.checkpoints...)
	plan, ok := x.planRestore(to, x.pickStore(r))
	if !ok {
		return
	}
	if x.exists(collection) != isFalse && x.runAndCheck(x.deleteCommand(collection))[0].exit != exitcode.OK {
		return
	}

	temporary, rows := x.startRestored(plan, to, Incident{Voters: 1})
	defer discard(temporary)

	ctx, cancel := context.WithTimeout(x.t.Context(), commandLimit)
	defer cancel()

	source := &transfer.Cluster{Client: x.client(temporary.endpoints()), Patience: settleTime}
	target := &transfer.Cluster{Client: x.currentClient(), Patience: settleTime}
	origin := transfer.Origin{Collection: collection, Cluster: plan.ClusterID, Target: plan.Target, Asked: plan.Target}
	job, err := transfer.NewRestore(ctx, source, origin, target, collection, false)
	if err == nil {
		x.recent = append(x.recent, tagRefilled)
		end := x.refilling(rows.Only(expect.OfCollection(collection)))(expect.Source{Name: "backup restore --collection"})
		_, err = job.Run(ctx, transfer.Observer{Progress: func(uint64) {}, Warn: func(string) {}, Refused: func(string) {}})
		if err == nil { // Otherwise the outcome remains unknown.
			end(expect.Done)
		}
	}
	x.tell("$ tidalctl backup restore store@%s --collection %s  # error: %v", plan.Target, collection, err)
}
