package lifecycle

import (
	"context"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// sourcePatience is how many attempts in a row to fetch a snapshot from the leader may bring nothing, before others
// are asked: the leader's own copy may be what is bad.
const sourcePatience = 2

// errNoLeader: there is no source.
var errNoLeader = errors.New("no leader is known")

// Source is a member that snapshots are fetched from.
type Source struct {
	ID   ident.MemberID
	Addr string // of its peer port
}

// source is the member from which the maintainer fetches.
type source struct {
	Source
	m    *Maintainer
	term uint64 // in which it was reported as the leader; 0: it was not
}

// source returns the leader, as known here or, if the replica is closed, as others know it.
func (r *reseeder) source(ctx context.Context, o *Opening) (source, error) {
	if !o.TakesPart() {
		return r.askForLeader(ctx)
	}
	leader := o.Replica.Status().Leader
	if leader == r.m.opts.Self {
		return source{}, r.yield(ctx, o)
	}
	others := r.m.opts.Cluster.Others() // not the roster alone: a member that was away while it changed is behind its leader
	i := slices.IndexFunc(others, func(x membership.Member) bool { return x.ID == leader })
	if leader == 0 || i < 0 {
		return source{}, errNoLeader
	}
	return r.from(others[i]), nil
}

func (r *reseeder) from(x membership.Member) source {
	return source{Source: Source{ID: x.ID, Addr: x.GRPCAddr}, m: r.m}
}

// chosenSource is the member that the operator wants the snapshot from.
func (r *reseeder) chosenSource() (source, bool) {
	_, id := r.m.decision.ordered()
	x, ok := r.m.opts.Cluster.Roster().Member(id)
	return r.from(x), ok && id != r.m.opts.Self
}

// otherSource returns another member than the leader to fetch from, if it is the turn of one: any open replica may
// serve what it has applied. Non-voters come last, because they are often far away.
func (r *reseeder) otherSource(leader source) (source, bool) {
	roster := r.m.opts.Cluster.Roster()
	others := roster.Core()
	for _, x := range roster.Members {
		if x.Role == membership.RoleNonVoter {
			others = append(others, x)
		}
	}
	others = slices.DeleteFunc(others, func(x membership.Member) bool {
		return x.ID == leader.ID || x.ID == r.m.opts.Self
	})
	i, ok := OtherSource(vain(r.stuck, r.unfit), len(others))
	if !ok {
		return source{}, false
	}
	return r.from(others[i]), true
}

// vain returns how many attempts have failed: stuck transferred nothing, unfit transferred data that could not be
// opened. One of the second kind is enough to choose another source, because the first one would send the same data
// again.
func vain(stuck, unfit int) int {
	if unfit == 0 {
		return stuck
	}
	return stuck + sourcePatience + unfit - 1
}

// OtherSource returns which of the other members is asked for a snapshot after the given number of failed attempts in
// a row; false: the leader is. Each gets its turn repeatedly, because one that could not serve may be able to later.
func OtherSource(stuck, others int) (i int, ok bool) {
	if stuck < sourcePatience {
		return 0, false
	}
	i = (stuck - sourcePatience) % (others + 1)
	return i, i < others
}

// askForLeader asks the other members for the leader, and returns the one of the highest term.
func (r *reseeder) askForLeader(ctx context.Context) (source, error) {
	var term uint64
	var leader ident.MemberID
	addrs := map[ident.MemberID]string{}
	asked := map[string]bool{"": true, r.m.opts.GRPCAddr: true}
	for _, x := range r.m.opts.Cluster.Others() {
		addr := x.GRPCAddr
		if asked[addr] {
			continue
		}
		asked[addr] = true
		reply, err := r.m.opts.Cluster.Probe(ctx, addr)
		if err != nil || reply.Cluster != r.m.opts.ClusterID {
			continue
		}
		addrs[reply.ID] = addr
		if reply.Leader != 0 && reply.Term > term {
			term, leader = reply.Term, reply.Leader
		}
	}
	addr, ok := addrs[leader]
	if !ok {
		return source{}, errNoLeader
	}
	return source{Source: Source{ID: leader, Addr: addr}, m: r.m, term: term}, nil
}

// Open implements snapshot.Source.
func (s source) Open(ctx context.Context, r snapshot.Request) (snapshot.Header, snapshot.Stream, error) {
	fetch := func(ctx context.Context, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
		r.Hello = s.m.opts.Cluster.Hello()
		return s.m.opts.Network.FetchSnapshot(ctx, s.Addr, r)
	}
	return snapshot.PeerSource(fetch).Open(ctx, r)
}
