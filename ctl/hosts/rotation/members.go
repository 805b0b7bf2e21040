package rotation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/api"
)

// Cluster is the part of *client.Client that a rotation uses.
type Cluster interface {
	survey.Cluster
	FleetStatus(ctx context.Context, q client.FleetQuery) (api.FleetStatus, client.Source, error)
}

// Lag describes a member whose reported credential does not match the directory.
type Lag struct {
	Member string `json:"member"`
	Reason string `json:"reason"`
	// Host and Bundle are empty if the directory has no bundle for the member.
	Host   string `json:"host,omitempty"`
	Bundle string `json:"bundle,omitempty"` // an absolute path

	// unknown is set if the member has not reported its credentials at all.
	unknown bool
}

// Lags lists the members that have not completed a step.
type Lags []Lag

// Members returns the lagging members' names.
func (lags Lags) Members() (names []string) {
	for _, lag := range lags {
		names = append(names, lag.Member)
	}
	return names
}

// String lists the members, grouped by reason.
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

// orDirectory falls back to the directory's member list if an expired certificate makes the roster
// unavailable. This is a last resort, because a host that has left should get no new secrets.
func (r *Rotation) orDirectory(members survey.Members, err error) (survey.Members, error) {
	if _, unreachable := errors.AsType[*client.UnreachableError](err); !unreachable || !r.state.Expired {
		return members, err
	}

	members = nil
	for _, m := range r.tx.Members {
		members = append(members, survey.Member{Name: m.Name, Err: err})
	}
	return members, nil
}

// lagging returns the members whose credentials differ from the directory's. It iterates over the roster,
// because the directory may also list members that have left or not yet joined.
func (r *Rotation) lagging(members survey.Members, differs comparison) (lags Lags, err error) {
	for _, s := range members {
		m, listed := r.tx.Member(s.Name)
		if !listed {
			reason := fmt.Sprintf("%s has no bundle for it; if it has one elsewhere, refresh the directory with tidalctl init --from, and "+
				"otherwise make one with tidalctl bundle add", r.tx.Path)
			lags = append(lags, Lag{Member: s.Name, Reason: reason})
			continue
		}

		lag := Lag{Member: m.Name, Host: m.Host(), Bundle: r.tx.BundlePath(m.Name), unknown: s.Err != nil}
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

// Lagging returns the members whose reported credential does not match the directory's current one.
func (r *Rotation) Lagging(ctx context.Context, c Cluster) (Lags, error) {
	if err := r.reopen(); err != nil {
		return nil, err
	}
	members, err := r.orDirectory(survey.InUse(ctx, c))
	if err != nil {
		return nil, err
	}

	lags, err := r.lagging(members, r.state.procedure().differs)
	if err != nil || len(lags) > 0 {
		return lags, err
	}
	return r.unrevoked(ctx, c)
}

// Members returns the members that CheckStart surveyed.
func (r *Rotation) Members() survey.Members { return r.members }

// CheckStart compares the directory with the members. It returns a *judge.Refusal if the directory is
// outdated. It returns a *RefusedError if the bundles contain a change that the rotation must not carry, or
// if the members are not ready for a new rotation.
func (r *Rotation) CheckStart(ctx context.Context, c Cluster) (err error) {
	now := time.Now()
	r.members, err = survey.InFiles(ctx, c)
	if silent, ok := errors.AsType[*client.UnreachableError](err); ok && r.renews() {
		r.state.Expired = r.state.Expired || silent.Expired() || r.hasExpiredCertificate(now)
	}
	r.members, err = r.orDirectory(r.members, err)
	if err != nil {
		return err
	}

	// An earlier version may have written the first step, which no host has yet.
	if r.begun && r.state.Step == 0 {
		r.tx.Vouch(r.newCredential())
	}
	if err := r.tx.CheckCurrent(r.members); err != nil {
		return err
	}
	if r.void {
		return nil
	}
	if r.state.Kind == rotationplan.Authority && !r.state.Abandoned {
		r.warnOfLastingTrust()
	}

	if err := r.checkOthers(); err != nil {
		return err
	}
	if r.begun {
		return nil
	}

	if err := r.checkMembers(); err != nil || r.state.Kind != rotationplan.Certificates {
		return err
	}
	return r.checkCertificates(now)
}

func (r *Rotation) newCredential() credential.Set {
	switch r.state.Kind {
	case rotationplan.Authority:
		return credential.Parse(r.state.New, nil, nil)
	case rotationplan.PeerKey:
		return credential.Parse(nil, r.state.New, nil)
	}
	return credential.Parse(nil, nil, r.state.New)
}

// renews reports whether the rotation gives the members new certificates.
func (r *Rotation) renews() bool {
	return r.state.Kind == rotationplan.Certificates || r.state.Kind == rotationplan.Authority
}

// concerns reports whether c affects the credential being rotated.
func (r *Rotation) concerns(c credential.Change) bool {
	switch r.state.Kind {
	case rotationplan.Authority:
		return c.Kind == credential.Authority
	case rotationplan.PeerKey:
		return c.Kind == credential.PeerKey
	case rotationplan.APIKey:
		return c.Kind == credential.APIKey && c.Key == r.state.Key
	}
	return false
}

// checkMembers refuses to start a rotation unless every member has a bundle and reports the old credential. A
// local edit on one host would otherwise stall the rotation halfway. Unresponsive members are only tolerated
// in a certificate rotation, or after an expiry.
func (r *Rotation) checkMembers() error {
	differs := r.state.procedure().differs
	if r.renews() {
		differs = trustDiffers
	}
	lags, err := r.lagging(r.members, differs)
	if err != nil {
		return err
	}

	// A member that is down must not block new certificates for the others, and one with an expired
	// certificate cannot be queried.
	if r.state.Kind == rotationplan.Certificates || r.state.Expired {
		lags = slices.DeleteFunc(lags, func(lag Lag) bool { return lag.unknown })
	}
	if len(lags) == 0 {
		return nil
	}
	return &RefusedError{CodeMembersDiffer, "every member must respond, and have the credentials of " + r.tx.Path + "; " + lags.String()}
}
