package backup

import (
	"context"
	"errors"
	"maps"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// keepPolicies keeps the store's copy of the cluster's policies and voters current. A change to another store's policy
// does not restart the service, so it has to poll.
func (s *service) keepPolicies(ctx context.Context) error {
	for ctx.Err() == nil {
		s.mu.Lock()
		ownsStore := !s.progress.SavedAt.IsZero() && s.takesOver == ""
		stored := s.storedPolicies
		s.mu.Unlock()

		if ownsStore {
			s.savePolicies(ctx, stored)
		}
		beat.Sleep(ctx, reportEvery)
	}
	return nil
}

// savePolicies copies the cluster's policies to the store, if they supersede stored. After a failure, keepPolicies tries
// again.
func (s *service) savePolicies(ctx context.Context, stored backup.Policies) {
	saved, err := s.trySavePolicies(ctx, stored)
	if err != nil && ctx.Err() == nil {
		s.agent.log(s.policy.Store + ": the cluster's policies were not stored; trying again: " + err.Error())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if supersedes(saved, s.storedPolicies) {
		s.storedPolicies = saved
	}
}

// policiesOf returns what a store records about the cluster that status describes.
func policiesOf(status api.Status) backup.Policies {
	p := backup.Policies{ClusterID: status.ClusterID, BackupPolicies: status.BackupPolicies(), Voters: map[string]string{}}
	for _, r := range status.Regions {
		if r.Role == api.RoleVoter {
			p.Voters[r.Name] = r.HTTPAddr
		}
	}
	return p
}

// supersedes reports whether p has newer policies than stored, or the same policies and other voters.
func supersedes(p, stored backup.Policies) bool {
	if p.Revision != stored.Revision {
		return p.Revision > stored.Revision
	}
	return !maps.Equal(p.Voters, stored.Voters)
}

// trySavePolicies returns the policies that it has saved, or the zero value.
func (s *service) trySavePolicies(ctx context.Context, stored backup.Policies) (none backup.Policies, _ error) {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()

	c, err := s.agent.connect(ctx)
	if err != nil {
		return none, nil // The agent's loop logs that the cluster is unreachable.
	}
	status, _, err := c.Status(ctx)
	all := policiesOf(status)
	isCurrent := err == nil && all.ClusterID == s.cluster && all.Revision >= max(s.policy.Version, 1)
	if !isCurrent || !supersedes(all, stored) {
		return none, nil
	}

	// Another cluster may have taken the store over since the last backup.
	catalog, err := backup.Scan(ctx, s.store)
	if owner, _ := catalog.Owner(); err != nil || owner.ClusterID != s.cluster {
		return none, err
	}

	err = s.checkRetention(ctx)
	if _, isLost := errors.AsType[*backupagent.LostRetentionError](err); isLost {
		return none, nil // The store may still have the only record of that retention.
	}
	if err != nil {
		return none, err
	}

	if err := backup.SavePolicies(ctx, s.store, all); err != nil {
		return none, err
	}
	return all, nil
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
