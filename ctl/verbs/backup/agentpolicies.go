package backup

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// keepPolicies keeps the store's copy of the cluster's policies current. A change to another store's policy does not
// restart the service, so it has to poll.
func (s *service) keepPolicies(ctx context.Context) error {
	for ctx.Err() == nil {
		s.mu.Lock()
		ownsStore := !s.progress.SavedAt.IsZero() && s.takesOver == ""
		stored := s.storedRevision
		s.mu.Unlock()

		if ownsStore {
			s.savePolicies(ctx, stored+1)
		}
		beat.Sleep(ctx, reportEvery)
	}
	return nil
}

// savePolicies copies the cluster's policies to the store, unless their revision is below minRevision. After a failure,
// keepPolicies tries again.
func (s *service) savePolicies(ctx context.Context, minRevision uint64) {
	revision, err := s.trySavePolicies(ctx, minRevision)
	if err != nil && ctx.Err() == nil {
		s.agent.log(s.policy.Store + ": the cluster's policies were not stored; trying again: " + err.Error())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.storedRevision = max(s.storedRevision, revision)
}

// trySavePolicies returns the revision that needs no further attempt, or 0.
func (s *service) trySavePolicies(ctx context.Context, minRevision uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()

	c, err := s.agent.connect(ctx)
	if err != nil {
		return 0, nil // The agent's loop logs that the cluster is unreachable.
	}
	status, _, err := c.Status(ctx)
	all := status.BackupPolicies()
	isCurrent := err == nil && status.ClusterID == s.cluster && all.Revision >= max(minRevision, s.policy.Version, 1)
	if !isCurrent {
		return 0, nil
	}

	// Another cluster may have taken the store over since the last backup.
	catalog, err := backup.Scan(ctx, s.store)
	if owner, _ := catalog.Owner(); err != nil || owner.ClusterID != s.cluster {
		return 0, err
	}

	err = s.checkRetention(ctx)
	if _, isLost := errors.AsType[*backupagent.LostRetentionError](err); isLost {
		return 0, nil // The store may still have the only record of that retention.
	}
	if err != nil {
		return 0, err
	}

	if err := backup.SavePolicies(ctx, s.store, backup.Policies{ClusterID: s.cluster, BackupPolicies: all}); err != nil {
		return 0, err
	}
	return all.Revision, nil
}

// checkRetention is backupagent.CheckRetention for the policies in the store. It ignores corrupt ones, which the next
// backup replaces. It gives a lost retention back to the cluster, whose new policy then restarts the service.
func (s *service) checkRetention(ctx context.Context) error {
	stored, err := backup.ReadPolicies(ctx, s.store)
	if _, isCorrupt := errors.AsType[*backup.DamagedError](err); err != nil && !isCorrupt {
		return err
	}

	err = backupagent.CheckRetention(s.policy, stored.BackupPolicies)
	if lost, ok := errors.AsType[*backupagent.LostRetentionError](err); ok {
		return errors.Join(err, s.restoreRetention(ctx, lost.Recorded))
	}
	return err
}

func (s *service) restoreRetention(ctx context.Context, recorded api.BackupPolicy) error {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()

	c, err := s.agent.connect(ctx)
	if err != nil {
		return err
	}

	retention := api.BackupPolicy{Store: s.policy.Store, SetBy: api.SetBySave, Keep: recorded.Keep, KeepWithinMS: recorded.KeepWithinMS}
	_, err = c.SetBackupPolicy(ctx, api.BackupPolicyChange{BackupPolicy: retention, SetsRetention: true})
	return err
}
