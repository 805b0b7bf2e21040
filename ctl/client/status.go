package client

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

const (
	// opinionGrace is how long to wait for other members once one has reported a quorum. A partitioned member
	// takes 500 ms to respond.
	opinionGrace = 800 * time.Millisecond

	// mostOpinions bounds the advertised addresses that are asked, because a cluster may have hundreds of non-voters.
	mostOpinions = 16
)

// opinion is the status of the cluster as one member sees it.
type opinion struct {
	api.Status
	source   Source
	endpoint int // the index in Client.endpoints, or past the end for an advertised address
}

// Status returns the cluster's status. If the responding member cannot reach all the others, it may itself be
// partitioned, so Status also queries the other endpoints and the unreachable members, and returns the
// highest-term status that has a quorum. Members that only the client can reach are marked as partitioned and
// listed as a separate side in Views.
//
// It returns a *ReleaseError if the responding member or the leader runs an unsupported release.
func (c *Client) Status(ctx context.Context) (api.Status, Source, error) {
	s, source, err := c.bestStatus(ctx)
	if err != nil || c.anyRelease {
		return s, source, err
	}

	if err := CheckStatus(s); err != nil {
		return api.Status{}, source, err
	}
	return s, source, nil
}

// bestStatus is Status without the version check.
func (c *Client) bestStatus(ctx context.Context) (api.Status, Source, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	s, source, err := get[api.Status](ctx, c, "/cluster/status", nil)
	if err != nil {
		return s, source, err
	}
	if complete(s) && !mayHaveSplitHistory(s) {
		return c.withUnfinalized(ctx, s), source, nil
	}

	asked := slices.IndexFunc(c.endpoints, func(u *url.URL) bool { return addressOf(u) == source.Endpoint })
	all := c.opinions(ctx, opinion{s, source, asked})
	best := all[0]
	if !complete(s) {
		best = decide(c.withoutUnnamedSide(all))
	}
	if best.endpoint < len(c.endpoints) {
		c.prefer(best.endpoint)
	}

	for _, other := range all {
		addSplitHistory(&best.Status, other.Status)
	}
	return c.withUnfinalized(ctx, best.Status), best.source, nil
}

// complete reports whether s is complete, so that querying other members would add nothing.
func complete(s api.Status) bool {
	return hasRoster(s) && !slices.ContainsFunc(s.Regions, unreported) && !missesLeader(s)
}

// missesLeader reports whether the observer has lost contact with the leader or has a broken link to it, and
// so cannot forward writes.
func missesLeader(s api.Status) bool {
	if s.Leader == nil || *s.Leader == s.Observer {
		return false
	}

	isCutOff := func(r api.Region) bool { return r.Name == s.Observer && r.IsIsolated() }
	isBetween := func(l api.BadLink) bool { return l.Broken() && l.Touches(s.Observer) && l.Touches(*s.Leader) }
	return slices.ContainsFunc(s.Regions, isCutOff) || slices.ContainsFunc(s.BadLinks, isBetween)
}

// unreported reports whether r lacks connection information, because the member is unreachable or has no open
// replica.
func unreported(r api.Region) bool { return !r.HasPosition() }

// reached returns the number of members that respond to the observer.
func reached(s api.Status) (n int) {
	for _, r := range s.Regions {
		if r.Reachable {
			n++
		}
	}
	return n
}

// reachesMajority reports whether enough voters for a quorum have responded to the observer itself. An observer behind a congested
// link hears that the others are up, but lacks their reports, and so takes their shards for unavailable.
func reachesMajority(s api.Status) bool {
	voters := 0
	for _, r := range s.Regions {
		if r.Reachable && r.Role == api.RoleVoter {
			voters++
		}
	}
	return voters >= s.Quorum.Needed
}

// reachesLeader reports whether the leader has responded to the observer. Only the leader knows which followers store writes in
// time, so a status without its report can count too many voters as up.
func reachesLeader(s api.Status) bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.IsLeader && r.Reachable })
}

// hasRoster reports whether the observer belongs to a cluster. Otherwise it lists the members of its topology file.
func hasRoster(s api.Status) bool {
	return !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.ID == "" })
}

// hasMajority reports whether the observer sees a leader with enough voters.
func hasMajority(s api.Status) bool { return s.Leader != nil && s.Quorum.Up >= s.Quorum.Needed }

// opinions returns first, and the statuses of the other members that respond in time.
func (c *Client) opinions(ctx context.Context, first opinion) []opinion {
	addresses := slices.Clone(c.endpoints)
	for _, r := range first.Regions {
		// Without a cluster id, there is no way to verify that an advertised address reaches the same cluster
		// from this network.
		wanted := first.ClusterID != "" && r.HTTPAddr != "" && r.Name != first.Observer && (unreported(r) || r.IsLeader || !hasRoster(first.Status))
		if wanted && len(addresses) < len(c.endpoints)+mostOpinions {
			addresses = with(addresses, c.advertisedURL(c.endpoints[first.endpoint].Scheme, r.HTTPAddr, first.ClusterID))
		}
	}
	ctx, cancel := forMember(ctx, EndpointTimeout)
	defer cancel()
	ctx, opened := watchOpening(ctx)
	stopGrace := func() {}
	defer func() { stopGrace() }()
	hurry := sync.OnceFunc(func() { stopGrace = opened.after(opinionGrace, cancel) })
	if hasMajority(first.Status) {
		hurry()
	}
	responses := make([]*opinion, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		if i == first.endpoint {
			continue
		}
		asking.Go(func() {
			s, source, err := getAt[api.Status](ctx, c, address, "/cluster/status", nil)
			if err != nil || first.ClusterID != "" && s.ClusterID != "" && s.ClusterID != first.ClusterID {
				return
			}
			responses[i] = &opinion{s, source, i}
			if hasMajority(s) {
				hurry()
			}
		})
	}
	asking.Wait()
	all := []opinion{first}
	for _, o := range responses {
		if o != nil {
			all = append(all, *o)
		}
	}
	return all
}

// decide picks the best opinion, preferring the first in a tie, and fills its gaps from the others.
func decide(all []opinion) opinion {
	rank := func(b bool) int {
		if b {
			return 1
		}
		return 0
	}
	best := slices.MaxFunc(all, func(a, b opinion) int {
		return cmp.Or(
			cmp.Compare(rank(hasMajority(a.Status) && hasRoster(a.Status)), rank(hasMajority(b.Status) && hasRoster(b.Status))),
			cmp.Compare(rank(hasRoster(a.Status)), rank(hasRoster(b.Status))),
			cmp.Compare(a.Term, b.Term),
			cmp.Compare(rank(!missesLeader(a.Status)), rank(!missesLeader(b.Status))),
			cmp.Compare(rank(!hasOldRoster(a, all)), rank(!hasOldRoster(b, all))),
			cmp.Compare(rank(reachesMajority(a.Status)), rank(reachesMajority(b.Status))),
			cmp.Compare(rank(reachesLeader(a.Status)), rank(reachesLeader(b.Status))),
			cmp.Compare(a.Quorum.Up, b.Quorum.Up),
			cmp.Compare(reached(a.Status), reached(b.Status)),
		)
	})
	for _, other := range all {
		addLinks(&best.Status, other.Status)
	}
	for _, other := range all {
		addSide(&best.Status, other.Status)
	}
	return best
}

// hasOldRoster reports whether the observer of o lists other members or roles than an observer that has applied more of the
// log. Its status would advise removing a member that has already been removed, or count a former voter.
func hasOldRoster(o opinion, all []opinion) bool {
	isSameMember := func(a, b api.Region) bool { return a.ID == b.ID && a.Role == b.Role }
	contradicts := func(other opinion) bool {
		return appliedByObserver(other.Status) > appliedByObserver(o.Status) && !slices.EqualFunc(o.Regions, other.Regions, isSameMember)
	}
	return slices.ContainsFunc(all, contradicts)
}

// appliedByObserver returns the observer's applied index, or 0 if it has stopped applying the log, as in a quarantine.
func appliedByObserver(s api.Status) uint64 {
	for _, r := range s.Regions {
		if r.Name == s.Observer && r.HasPosition() {
			return *r.AppliedIndex
		}
	}
	return 0
}

// addLinks adds a reason to s if the observer of other has no links to report, and cannot reach members that respond in s.
// A refused connection does not count, because the process may have ended between the two statuses.
func addLinks(s *api.Status, other api.Status) {
	responds := func(name string) bool {
		return slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == name && r.Reachable })
	}
	if !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == other.Observer && r.Reachable && unreported(r) }) {
		return
	}
	var names []string
	for _, r := range other.Regions {
		if r.Error != nil && r.Error.Code == string(reach.Timeout) && responds(r.Name) {
			names = append(names, r.Name)
		}
	}
	reason := api.Reason{Code: api.ReasonLinkDown, Member: other.Observer, Detail: "no connection to " + strings.Join(names, ", ")}
	if len(names) > 0 && !slices.Contains(s.Health.Reasons, reason) {
		s.Health.Reasons = append(s.Health.Reasons, reason)
	}
}

// addSide adds to s the members that other's observer reached but s's observer did not.
func addSide(s *api.Status, other api.Status) {
	side := api.View{Leader: other.Leader, Term: other.Term}
	near := api.View{Leader: s.Leader, Term: s.Term}
	for i, r := range s.Regions {
		if r.Reachable {
			near.Members = append(near.Members, r.Name)
			continue
		}
		at := slices.IndexFunc(other.Regions, func(o api.Region) bool { return o.Reachable && o.Name == r.Name && (o.ID == r.ID || o.ID == "") })
		// A member that refuses the observer, or has been replaced, is not cut off, and its row says what is wrong.
		refusals := []string{api.RowUnauthenticated, string(reach.TLS), api.RowWrongMember, api.RowTooOld}
		if at < 0 || r.Error != nil && slices.Contains(refusals, r.Error.Code) {
			continue
		}
		found := other.Regions[at]
		found.ID, found.Role, found.IsLeader, found.Up, found.LagEvents, found.Partitioned = r.ID, r.Role, r.IsLeader, r.Up, r.LagEvents, true
		found.Takes = r.Takes // The links of s say nothing about a member that it has not reached.
		if s.RelayLogLen != nil && found.AppliedIndex != nil {
			found.LagEvents = new(*s.RelayLogLen - min(*s.RelayLogLen, *found.AppliedIndex))
		}
		if r.Heard { // It is on the same side, and s has the link that is at fault.
			found.Partitioned, found.Progress = s.Leader != nil && r.IsOutOfQuorum(), r.Progress
			s.Regions[i] = found
			continue
		}
		s.Regions[i] = found
		side.Members = append(side.Members, r.Name)
		for j, reason := range s.Health.Reasons {
			if reason.Code == api.ReasonUnreachable && reason.Member == r.Name {
				s.Health.Reasons[j] = api.Reason{Code: api.ReasonPartitioned, Member: r.Name, Detail: "it runs, but " + s.Observer + " cannot reach it"}
			}
		}
	}
	if len(side.Members) == 0 {
		return
	}

	for _, reason := range other.Health.Reasons {
		if slices.Contains(side.Members, reason.Member) && holdsOnEverySide(reason) {
			s.Health.Reasons = append(s.Health.Reasons, reason)
		}
	}
	if len(s.Views) == 0 {
		s.Views = []api.View{near}
	}
	s.Views = append(s.Views, side)
}

// holdsOnEverySide reports whether reason depends only on the member's own report, and so is valid on either
// side of a partition. Other reasons compare the member with the leader or its peers, which a minority cannot
// do.
func holdsOnEverySide(reason api.Reason) bool {
	switch reason.Code {
	case api.ReasonNotReady, api.ReasonQuarantined, api.ReasonDiskFull, api.ReasonDiskHangs,
		api.ReasonOutbox, api.ReasonUnresolved, api.ReasonFault, api.ReasonOtherCluster:
		return true
	}
	return false
}
