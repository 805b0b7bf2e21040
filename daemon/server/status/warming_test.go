package status

import (
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
)

// fixedMember is a member whose status does not change.
type fixedMember struct {
	Member
	status member.Status
}

func (m fixedMember) Status() member.Status { return m.status }

func unready(role raft.StateType, warming bool) member.Status {
	s := member.Status{Warming: warming, NotReady: []string{"a reason"}, Data: &lifecycle.Status{}}
	s.Data.Replica.State = role
	return s
}

func TestReadyForWrites_OnlyALeaderNeedNotBeWarm(t *testing.T) {
	for name, c := range map[string]struct {
		status member.Status
		want   bool
	}{
		"a leader that is warming":     {unready(raft.StateLeader, true), true},
		"a follower that is warming":   {unready(raft.StateFollower, true), false},
		"a leader with another reason": {unready(raft.StateLeader, false), false},
	} {
		s := &Self{opts: Options{Member: fixedMember{status: c.status}, Now: time.Now}}
		if got := s.ReadyForWrites(); got.Ready != c.want || got.Checks[0].OK != c.want {
			t.Errorf("%s: %+v, want ready: %t", name, got, c.want)
		}
		if s.Ready().Ready {
			t.Errorf("%s is ready for reads", name)
		}
	}
}

// Earlier versions of tidalctl advise a restart of a member that is not ready and has not changed for five minutes.
func TestUnchanged_WarmingIsProgress(t *testing.T) {
	for warming, want := range map[bool]time.Duration{true: 0, false: 10 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			s, m := &Self{}, unready(raft.StateFollower, warming)
			s.unchanged(m)
			<-time.After(10 * time.Minute)
			if got := s.unchanged(m); got != want {
				t.Errorf("warming: %t: unchanged for %s, want %s", warming, got, want)
			}
		})
	}
}
