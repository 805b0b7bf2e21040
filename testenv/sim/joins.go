package sim

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	daemon "github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

const playsJoins = true

// invite has the process ask others to be taken in.
func (m *member) invite(o *daemon.Options) {
	o.Join = daemon.JoinOptions{Seeds: m.seeds, Rejoin: m.rejoin, Remote: port{m}}
	o.Join.NonVoter, o.Join.HoldShards = m.c.nonVoters.flags(m)
}

// pendingJoin is a join that was asked for.
type pendingJoin struct {
	v    *reconfig.Request
	of   *member
	life uint64
}

// Join asks for admission, and returns an error until that is decided, because nothing can wait here.
func (p port) Join(_ context.Context, seed string, who membership.Candidate) (bootstrap.JoinResponse, error) {
	m, c := p.m, p.m.c
	asked, err := p.reachHTTP(p.m, seed)
	if err != nil {
		return bootstrap.JoinResponse{}, err
	}
	if !asked.serving() {
		return bootstrap.JoinResponse{}, fmt.Errorf("%s does not serve", seed)
	}
	leader := c.byID(asked.role.Leader)
	if leader == nil || !leader.serving() || leader != asked && !(c.net.open(asked.id, leader.id) && c.net.open(leader.id, asked.id)) {
		return bootstrap.JoinResponse{}, fmt.Errorf("%s knows of no leader that answers", seed)
	}
	j := &m.admission
	if j.v == nil || j.of != leader || j.life != leader.life {
		v, err := leader.process.Changes().BeginJoin(who)
		if err != nil {
			return bootstrap.JoinResponse{}, err
		}
		c.note(leader.id, "asked to admit", m.id)
		*j = pendingJoin{v, leader, leader.life}
		leader.after(0, leader.reconcile)
	}
	select {
	case <-j.v.Done():
	default:
		return bootstrap.JoinResponse{}, errors.New("no answer yet")
	}
	a, err := j.v.Admission()
	*j = pendingJoin{}
	if err != nil {
		c.sometimes("join refused")
		return bootstrap.JoinResponse{}, err
	}
	c.sometimes("join answered")
	return bootstrap.JoinResponse{Cluster: a.Cluster, ID: a.ID, Term: a.Term, Leader: a.Leader, Roster: a.Roster}, nil
}

// Locate says where the member at seed and its cluster are.
func (p port) Locate(_ context.Context, seed string) (bootstrap.Location, error) {
	o, err := p.reachHTTP(p.m, seed)
	if err != nil || o.as == 0 {
		return bootstrap.Location{}, err
	}
	l := bootstrap.Location{GRPCAddr: o.addr}
	for _, x := range o.process.Others() {
		l.Members = append(l.Members, x.HTTPAddr)
	}
	return l, nil
}

func (p port) reachHTTP(from *member, addr string) (*member, error) {
	for _, o := range from.c.members {
		if o.httpAddr() == addr {
			return p.reach(o.addr)
		}
	}
	return nil, fmt.Errorf("no member has the address %s", addr)
}
