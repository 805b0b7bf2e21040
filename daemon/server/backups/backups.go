// Package backups keeps a cluster's backup policies, and gives its backup agents leases on their stores.
//
// The policies are replicated; see package policyitem. The leases only avoid duplicate work, so the leader keeps them in
// memory. The agents are in tidalctl.
package backups

import (
	"context"
	"crypto/rand"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/cluster/policyitem"
	"github.com/tidaldb/tidal/daemon/state"
)

// Options configures New. Every field is required.
type Options struct {
	// View opens a view of the replicated state.
	View func() (*state.View, error)
	// CatchUp waits until that state has every committed entry.
	CatchUp func(context.Context) error
	// Write commits a write. Only the leader calls it.
	Write   func(ctx context.Context, write []byte) error
	Record  func() api.BackupRecord
	Cluster func() string // the cluster's id
	Now     func() time.Time
}

// Service is safe for concurrent use. Change and Lease are for the leader.
type Service struct {
	opts     Options
	changing chan struct{} // held during a read-modify-write of the policies
	leases   leases

	reading chan struct{} // held during Recent's read of the state
	recent  atomic.Pointer[api.BackupPolicies]
}

// New returns a Service.
func New(o Options) *Service {
	s := &Service{opts: o, changing: make(chan struct{}, 1), reading: make(chan struct{}, 1)}
	s.recent.Store(&api.BackupPolicies{})
	return s
}

// Policies returns the policies in this member's state.
func (s *Service) Policies() (all api.BackupPolicies, err error) {
	view, err := s.opts.View()
	if err != nil {
		return all, err
	}
	defer closing.Into(&err, view)
	return policyitem.Read(view)
}

// Recent is like Policies, but returns the previous result if the state cannot be read promptly. A member whose disk
// hangs must still report its status. At most one read is outstanding.
func (s *Service) Recent() api.BackupPolicies {
	const patience = 100 * time.Millisecond
	timeout := time.After(patience)

	select {
	case s.reading <- struct{}{}:
	case <-timeout:
		return *s.recent.Load()
	}

	done := make(chan struct{})
	go func() {
		if all, err := s.Policies(); err == nil {
			s.recent.Store(&all)
		}
		<-s.reading
		close(done)
	}()

	select {
	case <-done:
	case <-timeout:
	}
	return *s.recent.Load()
}

// Stores returns the enabled policies of Recent, with their progress.
func (s *Service) Stores() []api.BackupStore {
	return s.Recent().With(s.opts.Record(), s.opts.Cluster())
}

// Agents returns the offers that this member has recently received as the leader.
func (s *Service) Agents() []api.BackupOffer { return s.leases.recent(s.opts.Now()) }

// Change applies a change to one store's policy, and returns the policy that is in force afterwards. A change with
// less authority than that policy has no effect.
func (s *Service) Change(ctx context.Context, change api.BackupPolicyChange) (api.BackupPolicy, error) {
	if err := check(change); err != nil {
		return api.BackupPolicy{}, err
	}

	all, err := s.update(ctx, func(all api.BackupPolicies) (api.BackupPolicies, error) {
		return apply(all, change, occasion{cluster: s.opts.Cluster(), now: s.opts.Now().UTC(), directoryID: rand.Text()})
	})
	policy, _ := all.Find(change.Store)
	return policy, err
}

// Lease renews or grants the leases that an agent asks for, and releases its others.
func (s *Service) Lease(ctx context.Context, offer api.BackupOffer) (api.BackupLeases, error) {
	if err := checkOffer(offer); err != nil {
		return api.BackupLeases{}, err
	}
	all, err := s.Policies()
	if err != nil {
		return api.BackupLeases{}, err
	}

	cluster := s.opts.Cluster()
	granted := s.leases.grant(offer, all, s.opts.Now())
	settle := func(all api.BackupPolicies) (api.BackupPolicies, error) {
		return settled(all, offer, granted, cluster), nil
	}
	if next, _ := settle(all); next.Revision != all.Revision {
		all, err = s.update(ctx, settle)
	}

	stores := all.With(s.opts.Record(), cluster)
	return api.BackupLeases{ClusterID: cluster, Stores: append([]api.BackupStore{}, stores...), Granted: granted}, err
}

// update stores what edit returns for the current policies, unless that has the same revision.
func (s *Service) update(ctx context.Context, edit func(api.BackupPolicies) (api.BackupPolicies, error)) (api.BackupPolicies, error) {
	select {
	case s.changing <- struct{}{}:
		defer func() { <-s.changing }()
	case <-ctx.Done():
		return api.BackupPolicies{}, context.Cause(ctx)
	}

	if err := s.opts.CatchUp(ctx); err != nil {
		return api.BackupPolicies{}, err
	}
	before, err := s.Policies()
	if err != nil {
		return before, err
	}
	after, err := edit(api.BackupPolicies{Revision: before.Revision, Stores: slices.Clone(before.Stores)})
	if err != nil || after.Revision == before.Revision {
		return before, err
	}

	write, err := policyitem.Encode(after)
	if err != nil {
		return before, err
	}
	return after, s.opts.Write(ctx, write)
}
