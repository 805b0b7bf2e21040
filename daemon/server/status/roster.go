package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// RosterOf describes a roster as clients see it.
func RosterOf(r membership.Roster) api.Roster {
	out := api.Roster{Version: r.Version, NextID: ident.MemberID(r.NextID).String(), Members: []api.Member{}, Tombstones: []api.Tombstone{}}
	for _, m := range r.Members {
		out.Members = append(out.Members, api.Member{
			ID: m.ID.String(), Name: m.Name, Incarnation: m.Incarnation.String(), Role: m.Role.String(),
			GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr, BootEpoch: m.BootEpoch, Capabilities: m.Capabilities.Names(), HoldShards: m.HoldShards,
		})
	}
	for _, t := range r.Tombstones {
		out.Tombstones = append(out.Tombstones, api.Tombstone{
			ID: t.ID.String(), Name: t.Name, Incarnation: t.Incarnation.String(), RemovedAt: time.UnixMilli(t.RemovedAt).UTC(),
			Notified: t.Notified, Acked: t.Acked, Expired: t.Expired,
		})
	}
	for _, d := range r.Drains {
		out.Drains = append(out.Drains, r.Describe(d))
	}
	out.Recovered = r.History.Epoch > 0
	return out
}

// declared returns the rows of a cluster before its bootstrap, with the roles that its members will have.
func declared(members []membership.Member) []api.Member {
	out := make([]api.Member, 0, len(members))
	for _, m := range members {
		out = append(out, api.Member{Name: m.Name, Role: m.Role.String(), GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr})
	}
	return out
}

// pendings describes the learners that are no voters yet, by id.
func pendings(in map[ident.MemberID]membership.Pending) map[string]api.Pending {
	out := make(map[string]api.Pending, len(in))
	for id, p := range in {
		out[id.String()] = pending(p)
	}
	return out
}

func pending(p membership.Pending) api.Pending {
	x := api.Pending{Reason: p.Reason, Detail: p.Detail, Lag: new(p.Lag), Bytes: new(p.Bytes), Rate: new(p.Rate)}
	if p.ETA > 0 {
		x.ETAMS = new(api.CeilMS(p.ETA))
	}
	return x
}

// settling describes the change that is not finished; nil: none is.
func settling(r membership.Roster, x *membership.Settling) *api.Settling {
	if x == nil {
		return nil
	}
	out := &api.Settling{Index: x.Index, Joint: x.Joint, Voters: x.Quorum.Voters, Have: x.Quorum.Up, Needed: x.Quorum.Needed, Missing: []string{}}
	for _, id := range x.Missing {
		out.Missing = append(out.Missing, NameOf(r, id))
	}
	return out
}

// NameOf returns the name of a member, or its number.
func NameOf(r membership.Roster, id ident.MemberID) string {
	m, _ := r.Member(id)
	return cmp.Or(m.Name, "member "+id.String())
}

// IDText returns the text of an id; empty: there is none yet.
func IDText(id ident.MemberID) string {
	if id == 0 {
		return ""
	}
	return id.String()
}

// ClusterText is the id of a cluster in a response: empty if the member belongs to none.
func ClusterText(id ident.ClusterID) string {
	if id.IsZero() {
		return ""
	}
	return id.String()
}

// openRemovals returns the tombstones in r that still need an operator: those that their members have not confirmed, and
// those of a recovery from which the cluster has not grown back to three voters.
func openRemovals(r api.Roster) []api.Tombstone {
	const wantedVoters = 3
	if len(r.Tombstones) == 0 {
		return nil
	}

	latest := slices.MaxFunc(r.Tombstones, func(a, b api.Tombstone) int { return a.RemovedAt.Compare(b.RemovedAt) }).RemovedAt
	isEarlier := func(t api.Tombstone) bool { return t.RemovedAt.Before(latest) }
	lastRemoved := slices.DeleteFunc(slices.Clone(r.Tombstones), isEarlier)
	voters := slices.DeleteFunc(slices.Clone(r.Members), func(m api.Member) bool { return m.Role != api.RoleVoter })

	// Only a recovery removes several members at once. If it gave up just one, it looks like any other removal, but two
	// voters are hardly ever what an operator wants. Any other size is the operator's choice.
	isFromRecovery := len(lastRemoved) > 1 || r.Recovered && len(voters) == 2
	isRebuilding := isFromRecovery && len(voters) < wantedVoters

	return slices.DeleteFunc(slices.Clone(r.Tombstones), func(t api.Tombstone) bool {
		return t.Acked && (!isRebuilding || isEarlier(t))
	})
}
