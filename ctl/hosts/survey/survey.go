// Package survey queries a cluster's members for their credentials, and compares bundles with the results.
// The cluster is the source of truth, because any copy of the cluster directory may be outdated.
package survey

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/daemon/api"
)

// Cluster is the part of *client.Client that a survey uses.
type Cluster interface {
	Status(ctx context.Context) (api.Status, client.Source, error)
	Members(ctx context.Context) (api.Members, client.Source, error)
	Setups(ctx context.Context) ([]client.MemberSetup, error)
	Places(ctx context.Context) ([]client.Place, error)
	CheckRestartAt(ctx context.Context, places []client.Place) []client.MemberSetup
}

// Member is the survey result for one member.
type Member struct {
	Name, Role         string
	HTTPAddr, GRPCAddr string
	IsLeader           bool

	// Setup holds the credentials that the member accepts. Edition is its bundle's edition, or empty if it
	// did not report one.
	Setup   api.Setup
	Edition string
	Err     error // why Setup and Edition are unknown
}

// Host returns the member's host name or IP address.
func (m Member) Host() string {
	host, _, _ := net.SplitHostPort(m.HTTPAddr) // A member that has not reported may have no address.
	return host
}

// Members is the roster. It excludes processes that respond at an endpoint but are not members, because a
// removed member must get no new secrets.
type Members []Member

// ErrNoCluster is returned if a survey reaches a member without data.
var ErrNoCluster = errors.New("the member that responded does not belong to a cluster yet")

// InUse returns the members with the credentials that they currently have loaded.
func InUse(ctx context.Context, c Cluster) (Members, error) {
	status, err := readStatus(ctx, c)
	if err != nil {
		return nil, err
	}

	reports, err := c.Setups(ctx)
	return membersOf(status, reports), err
}

// InFiles returns the members with their bundle editions and the credentials in their files, which they load
// within seconds. It is more expensive for the members than InUse.
func InFiles(ctx context.Context, c Cluster) (Members, error) {
	status, err := readStatus(ctx, c)
	if err != nil {
		return nil, err
	}
	places, err := c.Places(ctx)
	if err != nil {
		return nil, err
	}
	return membersOf(status, c.CheckRestartAt(ctx, places)), nil
}

func readStatus(ctx context.Context, c Cluster) (api.Status, error) {
	status, _, err := c.Status(ctx)
	if err == nil && status.ClusterID == "" {
		err = ErrNoCluster
	}
	return status, err
}

func membersOf(status api.Status, reports []client.MemberSetup) (members Members) {
	for _, r := range status.Regions {
		// During a replacement, a voter and a learner share a name.
		listed := slices.ContainsFunc(members, func(m Member) bool { return m.Name == r.Name })
		if listed || r.Role == api.RoleRemoved {
			continue
		}

		m := Member{Name: r.Name, Role: r.Role, HTTPAddr: r.HTTPAddr, GRPCAddr: r.GRPCAddr, Err: errors.New("it has only just joined")}
		m.IsLeader = r.IsLeader && status.Leader != nil

		if i := slices.IndexFunc(reports, func(s client.MemberSetup) bool { return s.Member == r.Name }); i >= 0 {
			m.Setup, m.Edition = nextSetup(reports[i].SetupReport)
			m.Err = reports[i].Err
		}
		members = append(members, m)
	}
	return members
}

// nextSetup returns the setup in a member's files, if report includes it, annotated with when its current
// keys were last used. It also returns the files' edition.
func nextSetup(report api.SetupReport) (api.Setup, string) {
	check := report.Restart
	if check == nil {
		return report.Setup, ""
	}
	if check.Setup == nil {
		return report.Setup, check.Edition
	}

	next := *check.Setup
	next.APIKeys = slices.Clone(next.APIKeys)
	for i, key := range next.APIKeys {
		same := func(used api.APIKey) bool { return used.Name == key.Name && used.Fingerprint == key.Fingerprint }
		if at := slices.IndexFunc(report.APIKeys, same); at >= 0 {
			next.APIKeys[i].IdleMS = report.APIKeys[at].IdleMS
		}
	}
	return next, check.Edition
}

// Where returns the members that responded and for which keep returns true.
func (members Members) Where(keep func(Member) bool) Members {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Err != nil || !keep(m) })
}

// Reporting returns the members that have reported.
func (members Members) Reporting() Members { return members.Where(func(Member) bool { return true }) }

// Names returns the members' names.
func (members Members) Names() (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

// Hosts returns the members' hosts.
func (members Members) Hosts() (hosts []string) {
	for _, m := range members {
		hosts = append(hosts, m.Host())
	}
	return hosts
}

// OnePerEdition returns one representative member for each reported edition.
func (members Members) OnePerEdition() Members {
	seen := map[string]bool{"": true}
	return members.Where(func(m Member) bool {
		first := !seen[m.Edition]
		seen[m.Edition] = true
		return first
	})
}

// Named returns the named member.
func (members Members) Named(name string) (Member, bool) {
	i := slices.IndexFunc(members, func(m Member) bool { return m.Name == name })
	if i < 0 {
		return Member{}, false
	}
	return members[i], true
}

// Ahead returns the members whose edition is not in the lineage l.
func (members Members) Ahead(l edition.Lineage) Members {
	return members.Where(func(m Member) bool { return m.Edition != "" && !l.Knows(m.Edition) })
}

// Compare returns the changes that switching to set would make for the members that reported. It ignores API
// keys that only non-voters lack, because a non-voter may deliberately accept fewer keys.
func (members Members) Compare(set credential.Set) (changes Changes) {
	for _, m := range members.Reporting() {
		for _, c := range set.Compare(m.Setup) {
			changes = changes.With(c, m.Name)
		}
	}

	votes := func(name string) bool {
		m, _ := members.Named(name)
		return m.Role != api.RoleNonVoter
	}
	return changes.Where(func(c credential.Change) bool {
		return c.Action != credential.Add || c.Kind != credential.APIKey || slices.ContainsFunc(c.Members, votes)
	})
}

// Silence describes which members did not report, and why. It returns an empty string if they all did.
func (members Members) Silence() string {
	var parts []string
	for _, m := range members {
		if _, unreachable := errors.AsType[*client.UnreachableError](m.Err); unreachable {
			parts = append(parts, m.Name+" does not respond")
		} else if m.Err != nil {
			parts = append(parts, fmt.Sprintf("%s: %v", m.Name, m.Err))
		}
	}
	return strings.Join(parts, "; ")
}

// HasLeader reports whether the leader is among the members that reported their files.
func (members Members) HasLeader() bool {
	return len(members.Where(func(m Member) bool { return m.IsLeader })) > 0
}
