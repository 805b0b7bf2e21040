package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// checkWithin limits an agent's examination of a store.
const checkWithin = time.Minute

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
		return e, backupagent.MayServe(s, found) // Whatever else this directory may hold does not matter.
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

	record, _ := status.BackupRecord()
	if _, err := e.destination.Check(record.Store); err != nil {
		return e, err
	}
	if e.destination.IsNew() && place.ReadMounts().InMemory(place.RealPath(e.destination.Dir)) && policy.Host != o.name {
		return e, fmt.Errorf("%s is in memory, so a restart would lose its backups", e.destination.Dir)
	}
	return e, stores.Probe(ctx, policy.Store, e.store, stores.WriteLog)
}

// findingsIn returns what the cluster's status tells an agent.
func findingsIn(status api.Status, agent string) backupagent.Findings {
	record, _ := status.BackupRecord()
	found := backupagent.Findings{Agent: agent, Cluster: status.ClusterID, Now: status.At, RestoredAt: record.RestoredAt}
	for _, r := range status.Regions {
		if r.Upkeep != nil {
			found.Replaced = append(found.Replaced, r.Upkeep.ReplacedClusters...)
		}
	}
	return found
}

// findOwner adds to found whom the store belongs to, and when another cluster has last written to it.
func findOwner(ctx context.Context, e examined, found *backupagent.Findings) error {
	owner, isOwned := e.catalog.Owner()
	found.Owner = owner.ClusterID
	found.HasOwnBackup = slices.ContainsFunc(e.catalog.All(), func(b backup.Backup) bool { return b.ClusterID == e.cluster })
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
