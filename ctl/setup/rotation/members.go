package rotation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Cluster is what a rotation reads from the members. A *client.Client implements it.
type Cluster interface {
	Status(ctx context.Context) (api.Status, client.Source, error)
	Setups(ctx context.Context) ([]client.MemberSetup, error)
	FleetStatus(ctx context.Context, q client.FleetQuery) (api.FleetStatus, client.Source, error)
}

// Lag is a member that does not report the credential of the directory.
type Lag struct {
	Member string `json:"member"`
	Reason string `json:"reason"`
	// Host and Bundle are empty if the directory has no bundle for the member.
	Host   string `json:"host,omitempty"`
	Bundle string `json:"bundle,omitempty"` // an absolute path

	// unknown is set if the member has not reported its credentials at all.
	unknown bool
}

// Lags are the members that a step waits for.
type Lags []Lag

// Members returns the names of the members.
func (lags Lags) Members() (names []string) {
	for _, lag := range lags {
		names = append(names, lag.Member)
	}
	return names
}

// String returns the members with their reasons. Members with the same reason share it.
func (lags Lags) String() string {
	var reasons []string
	members := map[string][]string{}
	for _, lag := range lags {
		if members[lag.Reason] == nil {
			reasons = append(reasons, lag.Reason)
		}
		members[lag.Reason] = append(members[lag.Reason], lag.Member)
	}

	var parts []string
	for _, reason := range reasons {
		parts = append(parts, strings.Join(members[reason], ", ")+": "+reason)
	}
	return strings.Join(parts, "; ")
}

type comparison func(r *Rotation, member string, s api.Setup) (string, error)

// rosterSetups is Setups without the processes that respond at an endpoint but are no members. One that was removed must get no
// new secrets.
func rosterSetups(ctx context.Context, c Cluster) ([]client.MemberSetup, error) {
	status, _, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	if status.ClusterID == "" {
		return nil, errors.New("the member that responds belongs to no cluster yet")
	}
	all, err := c.Setups(ctx)
	if err != nil {
		return nil, err
	}

	var setups []client.MemberSetup
	for _, m := range status.Regions {
		s := client.MemberSetup{Member: m.Name, Err: errors.New("it has only just joined")}
		if i := slices.IndexFunc(all, func(s client.MemberSetup) bool { return s.Member == m.Name }); i >= 0 {
			s = all[i]
		}
		setups = append(setups, s)
	}
	return setups, nil
}

// lagging compares every member of the roster with the directory, which may also list members that have left or not yet joined.
func (r *Rotation) lagging(ctx context.Context, c Cluster, differs comparison) (Lags, error) {
	if err := r.reopen(); err != nil {
		return nil, err
	}

	setups, err := rosterSetups(ctx, c)
	if err != nil {
		// The list of the directory is the last resort, because a host that has left should get no new secrets.
		_, unreachable := errors.AsType[*client.UnreachableError](err)
		if !unreachable || !r.state.Expired {
			return nil, err
		}
		for _, m := range r.dir.Members {
			setups = append(setups, client.MemberSetup{Member: m.Name, Err: err})
		}
	}

	var lags Lags
	for _, s := range setups {
		m, listed := r.dir.Member(s.Member)
		if !listed {
			reason := fmt.Sprintf("%s has no bundle for it; make one with tidalctl bundle add", r.dir.Path)
			lags = append(lags, Lag{Member: s.Member, Reason: reason})
			continue
		}

		lag := Lag{Member: m.Name, Host: m.Host(), Bundle: r.dir.BundlePath(m.Name), unknown: s.Err != nil}
		if lag.unknown {
			lag.Reason = s.Err.Error()
		} else {
			lag.Reason, err = differs(r, m.Name, s.Setup)
			if err != nil {
				return nil, err
			}
		}
		if lag.Reason != "" {
			lags = append(lags, lag)
		}
	}
	return lags, nil
}

// Lagging returns the members that do not report the credential as the directory has it now.
func (r *Rotation) Lagging(ctx context.Context, c Cluster) (Lags, error) {
	return r.lagging(ctx, c, r.state.procedure().differs)
}

// CheckStart returns a *RefusedError unless the members are where a new rotation begins. That also catches the directory of another
// cluster, and an outdated copy of the right one. It passes for a rotation that has begun.
func (r *Rotation) CheckStart(ctx context.Context, c Cluster) error {
	if r.begun {
		return nil
	}

	differs := r.state.procedure().differs
	if r.state.Kind == Certificates || r.state.Kind == Authority {
		differs = trustDiffers
	}
	lags, err := r.lagging(ctx, c, differs)
	if err != nil {
		return err
	}

	// A member that is down must not keep new certificates from the others, and one with an expired certificate cannot be asked.
	if r.state.Kind == Certificates || r.state.Expired {
		lags = slices.DeleteFunc(lags, func(lag Lag) bool { return lag.unknown })
	}
	if len(lags) == 0 {
		return nil
	}

	detail := "every member must respond, and have the credentials of " + r.dir.Path + "; " + lags.String()
	if slices.ContainsFunc(lags, func(lag Lag) bool { return !lag.unknown }) {
		detail += "; if that directory is right, run tidalctl bundle write, and install the bundles"
	}
	return &RefusedError{CodeMembersDiffer, detail}
}
