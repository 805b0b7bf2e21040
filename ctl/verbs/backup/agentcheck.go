package backup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// checkWithin limits an agent's examination of a store.
	checkWithin = time.Minute
	// markedWithin is how long the agent on a directory's host may need to get the lease and write the marker.
	markedWithin = 4 * api.BackupOfferEvery
	// markerPoll is how often the other agents look for the marker during that time.
	markerPoll = 250 * time.Millisecond
)

// examined is a store that an agent may write to.
type examined struct {
	store       backup.Store
	destination stores.Destination
	catalog     backup.Catalog
	cluster     string
}

// check implements backupagent.Options.Check.
func (o *agentOptions) check(ctx context.Context, s api.BackupStore) (isEmpty bool, _ error) {
	e, err := o.examine(ctx, s)
	return s.Policy.IsDirectory() && len(e.catalog.All()) == 0, err
}

// examine opens a store, and returns an error unless this agent may serve it.
func (o *agentOptions) examine(ctx context.Context, s api.BackupStore) (e examined, err error) {
	if err := o.pod.mayServe(s.Policy, o.Store != "" && !o.noStore); err != nil {
		return e, err
	}

	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()

	c, err := o.connect(ctx)
	if err != nil {
		return e, err
	}
	status, _, err := c.Status(ctx)
	if err != nil {
		return e, err
	}
	e.cluster = status.ClusterID

	policy := s.Policy
	e.destination, err = stores.Locate(policy.Store)
	if err != nil {
		return e, err
	}
	found := findingsIn(status, o.name)
	found.HasDirectoryID = policy.IsDirectory() && onDisk(directoryMarker(policy))
	if backupagent.IsElsewhere(policy, found) {
		if err := checkUnmarked(ctx, s, found); err != nil {
			return e, err
		}
		found.HasDirectoryID = true
	}

	e.store, err = new(stores.Keys).OpenFor(o.f, policy.Store, policy.Recipients)
	if err != nil {
		return e, err
	}
	e.catalog, err = backup.Scan(ctx, e.store)
	if err != nil {
		return e, err
	}
	if err := findOwner(ctx, e, &found); err != nil {
		return e, err
	}
	if err := backupagent.MayServe(s, found); err != nil {
		return e, err
	}

	if found.Owner != "" && found.Owner != e.cluster {
		confirm := backupagent.ConfirmReplaced
		if backupagent.IsOverridden(s) {
			confirm = o.owners.ConfirmStopped
		}
		if err := confirm(ctx, e.store, found.Owner); err != nil {
			return e, err
		}
	}

	record, _ := status.BackupRecord()
	if _, err := e.destination.Check(record.Store); err != nil {
		return e, err
	}
	if e.destination.IsNew() && place.ReadMounts().InMemory(place.RealPath(e.destination.Dir)) && policy.Host != o.name {
		return e, fmt.Errorf("%s is in memory, so a restart would lose its backups", e.destination.Dir)
	}
	return e, stores.Probe(ctx, policy.Store, e.store, stores.WriteLog)
}

// checkUnmarked examines a directory that lacks the policy's marker. It returns nil if the marker appears, and otherwise
// the reason why this agent cannot serve the store.
//
// A missing marker does not prove that the directory is not shared, because only an agent that serves the store writes it.
func checkUnmarked(ctx context.Context, s api.BackupStore, found backupagent.Findings) error {
	elsewhere := backupagent.MayServe(s, found)
	if !onDisk(s.Policy.Store) {
		return elsewhere
	}
	if err := checkSharedOwner(ctx, s, found); err != nil {
		return err
	}

	for began := time.Now(); !onDisk(directoryMarker(s.Policy)); beat.Sleep(ctx, markerPoll) {
		if ctx.Err() != nil || time.Since(began) > markedWithin {
			return elsewhere
		}
	}
	return nil
}

// checkSharedOwner returns an error if an unmarked directory has the backups that its policy was made for, but belongs to
// another cluster. It ignores a directory that is unreadable or unrelated.
func checkSharedOwner(ctx context.Context, s api.BackupStore, found backupagent.Findings) error {
	store, err := stores.Open(s.Policy.Store)
	if err != nil {
		return nil
	}
	catalog, err := backup.Scan(ctx, store)
	if err != nil {
		return nil
	}

	if !hasBackupOf(catalog, s.Policy.ClusterID) {
		return nil
	}
	if err := findOwner(ctx, examined{store: store, catalog: catalog, cluster: found.Cluster}, &found); err != nil {
		return nil
	}

	found.HasDirectoryID = true
	return backupagent.MayServe(s, found)
}

// findingsIn returns what the cluster's status tells an agent.
func findingsIn(status api.Status, agent string) backupagent.Findings {
	record, _ := status.BackupRecord()
	return backupagent.Findings{Agent: agent, Cluster: status.ClusterID, RestoredAt: record.RestoredAt, Replaced: status.ReplacedClusters()}
}

// findOwner adds to found whom the store belongs to, and when another cluster has last written to it.
func findOwner(ctx context.Context, e examined, found *backupagent.Findings) error {
	owner, isOwned := e.catalog.Owner()
	found.Owner = owner.ClusterID
	found.HasOwnBackup = hasBackupOf(e.catalog, e.cluster)
	if !isOwned || owner.ClusterID == e.cluster {
		return nil
	}

	segments, err := archive.List(ctx, e.store)
	found.LastWrite = owner.Until
	for _, s := range segments {
		if s.History == owner.History && s.Until.After(found.LastWrite) {
			found.LastWrite = s.Until
		}
	}
	return err
}

// markerName returns the name of the empty file by which agents on other hosts recognize a shared directory.
func markerName(p api.BackupPolicy) string {
	return "backups/directory-" + strings.ToLower(p.DirectoryID)
}

func directoryMarker(p api.BackupPolicy) string { return p.Store + "/" + markerName(p) }

// markDirectory writes the marker of a directory store, unless it is there.
func markDirectory(ctx context.Context, p api.BackupPolicy) error {
	if p.DirectoryID == "" || onDisk(directoryMarker(p)) {
		return nil
	}

	dir := backup.Dir{Path: p.Store}
	if err := dir.Put(ctx, markerName(p), strings.NewReader(""), 0); err != nil {
		return err
	}
	return dir.Sync(ctx, []string{markerName(p)})
}
