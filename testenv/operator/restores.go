package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// backups runs "backup follow".
type backups struct {
	service
	store string
	past  []string // the tags of the recoveries and resets that the store's log contains
}

// begin starts following the current cluster into a new store.
func (b *backups) begin(x *crossing) {
	b.name = "the backup follower"
	b.store = filepath.Join(x.dir, "store")
	b.past = nil
	follow := newCommand("backup follow", b.store)
	b.run = func(ctx context.Context) {
		if r := x.invoke(ctx, follow, ""); ctx.Err() == nil {
			x.record.Logf("the backup follower exits: %s", r)
		}
	}
	b.start(x)
}

// lastIndex returns the last index that the store can restore in its newest history, or 0 if it is empty.
func (b *backups) lastIndex(x *crossing) uint64 {
	store := backup.Dir{Path: b.store}
	log, errLog := archive.List(x.t.Context(), store)
	catalog, errCatalog := backup.Scan(x.t.Context(), store)
	if err := errors.Join(errLog, errCatalog); err != nil {
		x.fail("the store cannot be listed: %v", err)
	}

	newest, ok := catalog.Owner()
	if !ok {
		return 0
	}
	end, _ := archive.Furthest(newest.History, catalog.Backups, log)
	return end.Range.LastIndex
}

// checkBackedUp checks that the running follower's store reaches the checkpoint. If not, it restarts the follower.
func (x *crossing) checkBackedUp(to checkpoint) {
	var r result
	isCovered := within(catchUpLimit, 5*time.Second, func() bool {
		r = x.invoke(x.t.Context(), x.restoreCommand(to), "", "--no-read")
		return r.exit == exitcode.OK
	})
	if isCovered {
		return
	}

	tags := slices.Clone(x.recent)
	if x.backups.hasLostItsEndpoints(x) {
		tags = append(tags, tagEndpointsGone)
	}
	x.violate(NoMissedChange, x.backups.name, tags, "%s", r)

	x.backups.stop()
	x.backups.start(x)
}

func (x *crossing) restoreCommand(to checkpoint) *command {
	return newCommand("backup restore", fmt.Sprintf("%s@index=%d", x.backups.store, to.index))
}

func (x *crossing) saveBackup(*rand.Rand) *command {
	return newCommand("backup save", x.backups.store, "--timeout", "40s")
}

func (x *crossing) pruneBackups(*rand.Rand) *command {
	return newCommand("backup prune", x.backups.store, "--keep", "1", "--yes")
}

// restorePlan is the part of the output of "backup restore" that the test uses.
type restorePlan struct {
	Store     string `json:"store"`
	Target    string `json:"target"`
	ClusterID string `json:"cluster_id"`
}

func (p restorePlan) source() string { return p.Store + "@" + p.Target }

// planRestore asks for the steps that restore a checkpoint. ok is false if the store does not cover it, as after a prune.
func (x *crossing) planRestore(to checkpoint) (plan restorePlan, ok bool) {
	c := x.restoreCommand(to)
	r := x.invoke(x.t.Context(), c, "")
	x.tell("$ tidalctl %s  # %s", shorten(c.line()), r)
	if r.exit == exitcode.Differs {
		x.violate(NoSilentLoss, c.name, nil, "the store is damaged: %s", r.output)
	}
	return plan, r.exit == exitcode.OK && json.NewDecoder(strings.NewReader(r.output)).Decode(&plan) == nil
}

// startRestored starts a cluster from plan, and checks that it has the checkpoint's rows, but no user whose deletion is in
// the store.
func (x *crossing) startRestored(plan restorePlan, to checkpoint, in Incident) (*cluster, expect.Rows) {
	stored := x.storedErasures()
	in.Restore = plan.source()
	restored := x.startOther(x.t, x.site, in)

	got := x.snapshot(restored)
	want := to.rows.Only(func(row expect.Row) bool { return got[row] > 0 || !x.mayBeErased(row) })
	if differing := want.Differences(got); len(differing) > 0 {
		x.violate(TrueReports, "the restore", x.backups.past, "%s", describeDifferences(differing, got, want))
	}

	x.checkErasures(stored, restored, "the restore", nil)
	x.record.Succeeded["backup restore"]++
	return restored, got
}

// checkRestore restores the checkpoint with the given number beside the cluster.
func (x *crossing) checkRestore(number int) {
	to := x.checkpoints[number]
	plan, ok := x.planRestore(to)
	if !ok {
		return
	}

	restored, _ := x.startRestored(plan, to, Incident{Voters: 1})
	discard(restored)
}

// restoreCluster replaces the cluster with one that starts from an earlier checkpoint.
func (x *crossing) restoreCluster(r *rand.Rand) {
	x.checkpoint()
	to := x.checkpoints[r.IntN(len(x.checkpoints)-1)]
	plan, ok := x.planRestore(to)
	if !ok {
		return
	}

	x.tell("the cluster is restored on new machines")
	for _, s := range x.services() {
		s.stop()
	}
	discard(x.cluster)
	restored, _ := x.startRestored(plan, to, Incident{Voters: x.history.Voters, Keys: true, Copies: x.history.Copies})
	x.cluster = restored
	x.trackMembers()
	x.rows.Settle(x.snapshot(restored))
	x.recent = append(x.recent, tagRestored)

	// A store and a forwarder's directory belong to one cluster. The consumer and the copy get the new endpoints, and
	// have to notice the restore on their own.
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
	plan, ok := x.planRestore(to)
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
