package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
)

// claim checks that the snapshot's cluster may save to store, and prepares saver to make its backup the newest.
// If the cluster's log has forked from the store's, it records that in the store. accept is as in follow.Options.
func claim(ctx context.Context, members *client.Client, store backup.Store, s api.Snapshot, saver *backup.Saver, accept func(string, []backup.Backup) error) error {
	c, err := backup.Scan(ctx, store)
	if err != nil {
		return nil // The next step reports an unreadable store.
	}

	if err := follow.CheckNotAbandoned(s, c.All()); err != nil {
		return err
	}

	if err := accept(s.ClusterID, c.All()); err != nil {
		return err
	}

	saver.Supersedes = c.Takeover(s)

	// Only a backup of the same history can show a fork. One without Until is too old to be compared.
	sharesLog := func(b backup.Backup) bool { return b.History == s.History && !b.Until.IsZero() }
	if !slices.ContainsFunc(c.Backups, sharesLog) {
		return nil
	}

	err = checkFork(ctx, members, store)
	follow.RememberFork(ctx, store, err)
	return err
}

// checkFork runs follow.CheckFork, and retries it through an election.
func checkFork(ctx context.Context, members *client.Client, store backup.Store) error {
	log := clusterLog{members.LogReader()}
	retry := client.Retrier{Patience: load.DefaultPatience}
	return retry.Do(ctx, func(ctx context.Context) error { return follow.CheckFork(ctx, log, store) })
}

// clusterLog implements follow.LogSource.
type clusterLog struct{ *client.LogReader }

func (l clusterLog) Log(ctx context.Context, after uint64, maxBytes int64) (api.Snapshot, []byte, error) {
	s, file, err := l.Read(ctx, after, maxBytes)
	if errors.Is(err, client.ErrLogGone) {
		err = follow.ErrGap
	}
	return s, file, err
}

// confirmStopped returns a *cmderr.RefusedError if the cluster owner is still writing to store, which place names. No
// override lifts that refusal, because a takeover would stop a running cluster's backups.
func confirmStopped(ctx context.Context, watch *backupagent.OwnerWatch, store backup.Store, place, owner string) error {
	end := waits.Begin(ctx, "the store to show whether its owner is still running")
	defer end()

	err := watch.ConfirmStopped(ctx, store, owner)
	if running, ok := errors.AsType[*backupagent.OtherClusterError](err); ok {
		return &cmderr.RefusedError{Code: otherCluster, Detail: running.Error(), Try: ownerAdvice(place)}
	}
	return err
}

// ownerAdvice returns the commands that help an operator to decide which cluster should have the store at place.
func ownerAdvice(place string) []string {
	return []string{"tidalctl backup list " + words.Quote(place), "tidalctl status"}
}

// claimForCopy checks that b may be copied to the store to, which place names, and returns the copy's Saver.Supersedes.
//
// It is not enough that the store keeps its owner. A copy brings the deleted users of all the source's clusters, and
// every later restore from the store erases them.
func (o *backupOptions) claimForCopy(ctx context.Context, to, from backup.Store, place string, b backup.Backup) (time.Time, error) {
	target, err := backup.Scan(ctx, to)
	if err != nil {
		return b.Supersedes, nil // The next step reports an unreadable store.
	}
	owner, isOwned := target.Owner()
	if !isOwned {
		return b.Supersedes, nil
	}
	source, err := backup.Scan(ctx, from)
	if err != nil {
		return time.Time{}, err
	}

	sourceOwner, _ := source.Owner()
	nextOwner, _ := target.With(b).Owner()
	if !nextOwner.SameHistory(owner) && follow.CheckNotAbandoned(nextOwner.Snapshot, target.All()) != nil {
		return time.Time{}, &cmderr.RefusedError{
			Code: "abandoned_history", Try: []string{"tidalctl backup list " + words.Quote(place)},
			Detail: "this backup is from members that a recovery gave up, and would hide the recovered cluster's backups in " +
				place + "; choose another store",
		}
	}

	isKnown := hasBackupOf(target, sourceOwner.ClusterID) && nextOwner.ClusterID == owner.ClusterID
	switch {
	case owner.ClusterID != b.ClusterID && slices.Contains(o.Override, otherCluster):
		return target.Takeover(b.Snapshot), confirmStopped(ctx, &o.owners, to, place, owner.ClusterID)
	case isKnown, sourceOwner.ClusterID == owner.ClusterID:
		return b.Supersedes, nil
	case hasBackupOf(source, owner.ClusterID):
		// An off-site copy follows its source when a restored cluster has taken that over. It has nothing that its source
		// has not had, unlike the store from which a staging copy's was once filled.
		inSource, sourceErr := latestData(ctx, from, source, owner.ClusterID)
		inTarget, targetErr := latestData(ctx, to, target, owner.ClusterID)
		if err := errors.Join(sourceErr, targetErr); err != nil {
			return time.Time{}, err
		}
		if !inTarget.After(inSource) {
			return b.Supersedes, confirmStopped(ctx, &o.owners, to, place, owner.ClusterID)
		}
	}

	return time.Time{}, &cmderr.RefusedError{
		Code: otherCluster, Try: []string{"tidalctl backup list " + words.Quote(place)},
		Detail: fmt.Sprintf("%s belongs to cluster %s, but this backup is from cluster %s; choose another store, or pass --override=%s if that cluster replaces the owner, which a staging copy never does",
			place, owner.ClusterID, b.ClusterID, otherCluster),
	}
}

// latestData returns the time of a cluster's latest log segment or backup in store, whose backups are in catalog.
func latestData(ctx context.Context, store backup.Store, catalog backup.Catalog, cluster string) (time.Time, error) {
	latest, err := backupagent.LastWrite(ctx, store, cluster)
	for _, b := range catalog.All() {
		if b.ClusterID == cluster && b.Until.After(latest) {
			latest = b.Until
		}
	}
	return latest, err
}

// checkMayPrune returns a *cmderr.RefusedError unless the selected cluster owns the store whose backups are in catalog.
// If no cluster is selected, as on a machine that only keeps an off-site copy, any store may be pruned.
func (o *backupOptions) checkMayPrune(ctx context.Context, catalog backup.Catalog) error {
	owner, isOwned := catalog.Owner()
	if !isOwned || slices.Contains(o.Override, otherCluster) {
		return nil
	}
	c, err := o.f.Client(client.ReadTimeout)
	if err != nil {
		return err
	}
	if _, isConfigured := o.f.Selection().Endpoints(); !isConfigured && len(o.f.Selection().Flags().Endpoints) == 0 {
		return nil
	}

	s, _, err := c.Status(ctx)
	var reason string
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		reason = fmt.Sprintf("this cluster's id could not be read (%v)", err)
	case s.ClusterID != owner.ClusterID:
		reason = "this is cluster " + cmp.Or(s.ClusterID, "unknown")
	default:
		return nil
	}

	return &cmderr.RefusedError{
		Code: otherCluster, Try: ownerAdvice(o.Store),
		Detail: fmt.Sprintf("%s belongs to cluster %s, but %s; select the owner with -c, or pass --override=%s to prune the store anyway",
			o.Store, owner.ClusterID, reason, otherCluster),
	}
}

func hasBackupOf(catalog backup.Catalog, cluster string) bool {
	return slices.ContainsFunc(catalog.All(), func(b backup.Backup) bool { return b.ClusterID == cluster })
}
