package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// NewRemote returns a Remote that asks over the network.
func NewRemote(client *proxy.Client) Remote { return NewReportingRemote(client, func([]string) {}) }

// NewReportingRemote is NewRemote, and calls found with the addresses of a seed's members before it asks to be admitted. Those
// members can send requests from the moment of the admission, which is before this member receives their roster.
func NewReportingRemote(client *proxy.Client, found func(addrs []string)) Remote {
	return remote{client, found}
}

type remote struct {
	client *proxy.Client
	found  func(addrs []string)
}

// Locate implements Remote.
func (r remote) Locate(ctx context.Context, seed string) (Location, error) {
	s, err := r.client.Locate(ctx, seed)
	if err != nil || s.ClusterID == "" {
		return Location{}, err
	}
	return Location{GRPCAddr: s.GRPCAddr, Members: s.Others}, nil
}

// Join implements Remote. The member at seed may pass the request on to the leader.
func (r remote) Join(ctx context.Context, seed string, who membership.Candidate) (JoinResponse, error) {
	at, err := r.client.Locate(ctx, seed)
	if err != nil {
		return JoinResponse{}, err
	}
	if !who.Cluster.IsZero() && at.ClusterID != who.Cluster.String() {
		return JoinResponse{}, fmt.Errorf("it does not belong to cluster %s, which cluster_id specifies", who.Cluster)
	}
	if err := ident.CheckPeer(at.Name, at.Version, ident.ParseCapabilities(at.Capabilities)); err != nil {
		return JoinResponse{}, err
	}
	if !who.DryRun {
		r.found(append(at.Others, at.HTTPAddr, at.GRPCAddr))
	}
	ask := proxy.Post("", "/cluster/join", api.JoinRequest{
		Name: who.Name, Incarnation: who.Incarnation.String(), GRPCAddr: who.GRPCAddr, HTTPAddr: who.HTTPAddr,
		Capabilities: strconv.FormatUint(uint64(who.Capabilities), 10), Rejoin: who.Rejoin, NonVoter: who.NonVoter, HoldShards: who.HoldShards,
		DryRun: who.DryRun,
	})
	ask.First = true
	joined, err := proxy.Ask[api.Joined](ctx, r.client, at.GRPCAddr, ask)
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == api.CodeRemoved && p.Field == "incarnation" {
		err = &membership.RemovedError{Name: who.Name, Kept: true}
	}
	if err != nil {
		return JoinResponse{}, err
	}
	if who.DryRun {
		return JoinResponse{Leader: membership.Member{Name: joined.Leader.Name, GRPCAddr: joined.Leader.GRPCAddr}}, nil
	}
	return joinResponse(joined)
}

// joinResponse reads the response of a leader, which comes from the network.
func joinResponse(j api.Joined) (in JoinResponse, err error) {
	if in.ID, err = ident.ParseMemberID(j.ID); err != nil {
		return in, err
	}
	if in.Cluster, err = ident.ParseClusterID(j.ClusterID); err != nil {
		return in, err
	}
	in.Term = j.Term
	next, err := ident.ParseMemberID(j.Roster.NextID)
	if err != nil {
		return in, err
	}
	in.Roster = membership.Roster{Version: j.Roster.Version, NextID: uint64(next)}
	for _, m := range j.Roster.Members {
		x := membership.Member{Name: m.Name, GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr, BootEpoch: m.BootEpoch, Role: membership.ParseRole(m.Role), HoldShards: m.HoldShards}
		if x.ID, err = ident.ParseMemberID(m.ID); err != nil {
			return in, err
		}
		if x.Incarnation, err = ident.ParseIncarnation(m.Incarnation); err != nil {
			return in, err
		}
		in.Roster.Members = append(in.Roster.Members, x)
		if m.ID == j.Leader.ID {
			in.Leader = x
		}
	}
	return in, nil
}
