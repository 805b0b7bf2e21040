package restore

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/cluster/policyitem"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// The backup policies do not go back to the target with the data: an earlier retention would prune the backups that a
// later one was meant to keep. A restore takes the latest policies from the store and from the old data.
//
// The restored cluster continues from the highest revision among them, so a successor's revision is never below its
// predecessor's.

// readPolicies reads the store's policies.
func (b *Backup) readPolicies(ctx context.Context) (err error) {
	b.storedPolicies, err = backup.ReadPolicies(ctx, b.from)
	if damage, isCorrupt := errors.AsType[*backup.DamagedError](err); isCorrupt {
		b.warnings = append(b.warnings, backup.PoliciesMayRevert(damage))
		return nil
	}
	return err
}

// latestPolicies returns the policies for the new cluster, given those at the target.
func (b *Backup) latestPolicies(atTarget api.BackupPolicies) api.BackupPolicies {
	hasUsedStore := func(cluster string) bool { return cluster == b.storedPolicies.ClusterID || b.storeHas(cluster) }

	latest := atTarget
	if b.storedPolicies.Revision >= latest.Revision {
		latest = b.storedPolicies.BackupPolicies
	}
	for _, old := range b.oldData {
		if hasUsedStore(old.Cluster) && old.Policies.Revision > latest.Revision {
			latest = old.Policies
		}
	}

	// The hosts may have run a staging copy, or a successor that was backed up elsewhere.
	var replaced OldData
	for _, old := range b.oldData {
		isRelated := b.storeHas(old.RestoredFrom) || shareStore(old.Policies, latest)
		if isRelated && !hasUsedStore(old.Cluster) && old.Policies.Revision > replaced.Policies.Revision {
			replaced = old
		}
	}
	return withOwnPolicies(latest, replaced)
}

func shareStore(a, b api.BackupPolicies) bool {
	return slices.ContainsFunc(a.Stores, func(p api.BackupPolicy) bool {
		_, found := b.Find(p.Store)
		return found
	})
}

// withOwnPolicies adds to all the policies that a replaced cluster had for stores of its own. It ignores the changes to
// inherited ones, because a staging copy disables those without any effect on production.
func withOwnPolicies(all api.BackupPolicies, replaced OldData) api.BackupPolicies {
	stores := slices.Clone(all.Stores)
	for _, p := range replaced.Policies.Stores {
		i := slices.IndexFunc(stores, func(other api.BackupPolicy) bool { return other.Store == p.Store })
		switch {
		case i < 0:
			stores = append(stores, p)
		case p.ClusterID == replaced.Cluster && p.SetAt.After(stores[i].SetAt):
			stores[i] = p
		}
	}
	if reflect.DeepEqual(stores, all.Stores) && replaced.Policies.Revision <= all.Revision {
		return all
	}
	return api.BackupPolicies{Revision: max(all.Revision, replaced.Policies.Revision) + 1, Stores: withinLimits(stores)}
}

// withinLimits orders policies by store. If two clusters together have too many, it disables or forgets the oldest.
func withinLimits(policies []api.BackupPolicy) []api.BackupPolicy {
	slices.SortStableFunc(policies, func(a, b api.BackupPolicy) int { return b.SetAt.Compare(a.SetAt) })

	var enabled, disabled []api.BackupPolicy
	for _, p := range policies {
		p.Enabled = p.Enabled && len(enabled) < api.MaxFollowedStores
		if p.Enabled {
			enabled = append(enabled, p)
		} else {
			disabled = append(disabled, p)
		}
	}

	kept := slices.Concat(enabled, disabled)[:min(len(policies), api.MaxBackupPolicies)]
	slices.SortFunc(kept, func(a, b api.BackupPolicy) int { return strings.Compare(a.Store, b.Store) })
	return kept
}

// keepPolicies replaces the policies in the replicated state with the latest ones. That takes one more entry, so the
// shards must have been created already.
func (b *Backup) keepPolicies(store *state.Store, log *slog.Logger) error {
	view := store.NewView()
	atTarget, err := policyitem.Read(view)
	if err := errors.Join(err, view.Close()); err != nil {
		return err
	}
	latest := b.latestPolicies(atTarget)
	if reflect.DeepEqual(latest, atTarget) {
		return nil
	}

	log.Info("restore is keeping the backup policies that were set after its target", "stores", len(latest.Stores))
	write, err := policyitem.Encode(latest)
	if err != nil {
		return err
	}
	m, err := apply.New(store)
	if err != nil {
		return err
	}

	at := store.Position()
	data := command.EncodeWrites(cmp.Or(at.Stamp, 1), [][]byte{write})
	run := &apply.Run{Entries: []*pb.Entry{{Term: new(at.Applied.Term), Index: new(at.Applied.Index + 1), Data: data}}}
	if err := m.Apply([]*apply.Run{run}); err != nil {
		return err
	}

	// The data may have the maximum number of collections, which is no reason to withhold it.
	if refused := run.Outcomes[0][0].Refused; len(refused) > 0 {
		log.Warn("the backup policies were not restored; run tidalctl backup enable for each store", "error", refused[0].Detail)
	}
	return nil
}
