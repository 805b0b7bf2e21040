package replica

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

func TestMeters_RememberABurstLongerThanItsTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeters()
		for _, step := range []struct {
			after   time.Duration
			applied uint64 // in all
			want    float64
		}{
			{100 * time.Millisecond, 300, 300},
			{100 * time.Millisecond, 1000, 1000},
			{11 * time.Second, 1005, 1000},
			{time.Second, 1005, 5},
			{time.Hour, 1005, 0},
		} {
			time.Sleep(step.after)
			if got := m.read(&Status{}, time.Second, step.applied).BytesPerSecond; got != step.want {
				t.Errorf("%+v: %g bytes a second", step, got)
			}
		}
	})
}

func TestMeters_NameTheMembersThatLackOldEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeters()
		s := &Status{}
		for _, step := range []struct {
			seconds       int
			state         raft.StateType
			commit, match uint64
			want          []string
		}{
			{10, raft.StateFollower, 5, 0, nil},
			{1, raft.StateLeader, 5, 0, nil},
			{10, raft.StateLeader, 5, 5, nil},
			{5, raft.StateLeader, 6, 5, nil},
			{1, raft.StateLeader, 6, 5, []string{"2", "3"}},
			{1, raft.StateLeader, 900, 6, nil},
		} {
			s.State = step.state
			s.Commit = step.commit
			s.Progress = []consensus.Progress{{ID: 2, Match: step.match}, {ID: 3, Match: step.match, Learner: true}}

			var got []string
			for range step.seconds {
				time.Sleep(time.Second)
				m.follow(s, 0, 0)
				got = m.read(s, time.Second, 0).Behind
			}
			if !slices.Equal(got, step.want) {
				t.Errorf("%+v: %q are behind", step, got)
			}
		}
	})
}

func TestMeters_TimeOnlyTheNonVotersThatAreBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeters()
		nonVoters := []consensus.Progress{{ID: 2, Match: 9, Learner: true, Active: true}, {ID: 3, Match: 8, Learner: true, Active: true}}
		s := &Status{}
		s.Commit = 9
		s.Last = 9
		s.Progress = nonVoters

		var r *reading
		for range 11 {
			time.Sleep(time.Second)
			r = m.read(s, time.Second, 0)
		}
		if len(r.Acks) != 1 || r.Acks["3"].WaitingMS != 5000 {
			t.Errorf("the times are %+v, want a wait of 5s for member 3 alone", r.Acks)
		}
	})
}

// A member without a leader appends only frames that need no sync. They say nothing about its disk.
func TestMeters_ReportDiskWorkOnlyAfterARealSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeters()
		s := &Status{}
		time.Sleep(time.Minute)

		appendFrame := func(frame, synced uint64) (leastMS float64) {
			m.follow(s, frame-1, frame)
			time.Sleep(time.Millisecond)
			m.follow(s, frame, frame)
			m.followSyncs(synced)
			return m.read(s, time.Second, 0).Sync.LeastMS
		}
		if got := appendFrame(1, 0); got != 0 {
			t.Errorf("after a frame without a sync, the fastest one took %g ms", got)
		}
		if got := appendFrame(2, 2); got != 1 {
			t.Errorf("after a sync of 1 ms, the fastest one took %g ms", got)
		}
	})
}
