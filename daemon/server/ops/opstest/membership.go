package opstest

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// Membership is what a test has the verbs of membership do; nil: nothing is refused and nothing happens.
type Membership struct {
	Join    func(context.Context, membership.Candidate) (reconfig.Admission, error)
	Promote func(name string, p reconfig.Plan) (reconfig.Change, error)
	Demote  func(name string, o reconfig.DemoteOptions) (reconfig.Change, error)
	Remove  func(name string, o reconfig.RemoveOptions) (reconfig.Change, error)
	Replace func(name string, o reconfig.ReplaceOptions) (reconfig.Change, error)
	Gates   []membership.Check
	Invited func(seeds []string, rejoin bool) bool

	Known      reconfig.MembershipStatus // what the leader knows
	Tombstones []membership.Tombstone
}

// OnMembership has the verbs of membership do what f says.
func (m *Member) OnMembership(f Membership) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.membership = f
}

// verbs returns the functions that OnMembership set, or the refusal of a member that does not lead.
func (m *Member) verbs() (Membership, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.mu.role; r.Leader != m.mu.status.ID {
		return Membership{}, &command.NotLeaderError{Term: r.Term, Leader: r.Leader}
	}
	return m.mu.membership, nil
}

// Join implements ops.Membership.
func (m *Member) Join(ctx context.Context, c membership.Candidate) (reconfig.Admission, error) {
	v, err := m.verbs()
	if err != nil || v.Join == nil {
		return reconfig.Admission{}, err
	}
	return v.Join(ctx, c)
}

// Promote implements ops.Membership.
func (m *Member) Promote(_ context.Context, name string, p reconfig.Plan) (reconfig.Change, error) {
	v, err := m.verbs()
	if err != nil || v.Promote == nil {
		return reconfig.Change{}, err
	}
	return v.Promote(name, p)
}

// Demote implements ops.Membership.
func (m *Member) Demote(_ context.Context, name string, o reconfig.DemoteOptions) (reconfig.Change, error) {
	v, err := m.verbs()
	if err != nil || v.Demote == nil {
		return reconfig.Change{}, err
	}
	return v.Demote(name, o)
}

// Remove implements ops.Membership.
func (m *Member) Remove(_ context.Context, name string, o reconfig.RemoveOptions) (reconfig.Change, error) {
	v, err := m.verbs()
	if err != nil || v.Remove == nil {
		return reconfig.Change{}, err
	}
	return v.Remove(name, o)
}

// Replace implements ops.Membership.
func (m *Member) Replace(_ context.Context, name string, o reconfig.ReplaceOptions) (reconfig.Change, error) {
	v, err := m.verbs()
	if err != nil || v.Replace == nil {
		return reconfig.Change{}, err
	}
	return v.Replace(name, o)
}

// Drain implements ops.Changes.
func (m *Member) Drain(context.Context, string, reconfig.DrainOptions) (reconfig.Change, error) {
	_, err := m.verbs()
	return reconfig.Change{}, err
}

// Undrain implements ops.Changes.
func (m *Member) Undrain(context.Context, string, reconfig.UndrainOptions) (reconfig.Change, error) {
	_, err := m.verbs()
	return reconfig.Change{}, err
}

// ResetShard implements ops.Changes.
func (m *Member) ResetShard(context.Context, int, bool) (reconfig.Change, error) {
	_, err := m.verbs()
	return reconfig.Change{}, err
}

// Place implements ops.Changes.
func (m *Member) Place(context.Context, reconfig.ShardOptions) error { return nil }

// Gates implements ops.Changes.
func (m *Member) Gates(string) []membership.Check {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.mu.membership.Gates)
}

// Membership implements ops.Membership.
func (m *Member) Membership() (reconfig.MembershipStatus, bool) {
	v, err := m.verbs()
	return v.Known, err == nil
}

// Invite implements ops.Membership.
func (m *Member) Invite(req api.SeedRequest) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.membership.Invited != nil && m.mu.membership.Invited(req.Seeds, req.Rejoin), nil
}
