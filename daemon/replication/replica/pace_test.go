package replica

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

func TestPacer_HoldsSmallBatchesBehindAnUncommittedEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPacer()
		defer p.timer.Stop()
		if p.holds(true, 1) {
			t.Error("the first write waits")
		}
		for writes, gatherFor := range map[int]time.Duration{1: gatherEach, 3: 3 * gatherEach, 1000: gatherLongest} {
			p.noteProposal(writes)
			proposed := time.Now()
			time.Sleep(gatherFor / 4)
			if p.holds(false, 1) || p.holds(true, gatherBytes) {
				t.Error("writes wait although everything is committed, or although they fill an entry")
			}
			if !p.holds(true, 1) {
				t.Fatal("a write gets an entry of its own")
			}
			if woken := <-p.timer.C; woken.Sub(proposed) != gatherFor || p.holds(true, 1) {
				t.Errorf("the loop is woken after %s, want it to propose after %s", woken.Sub(proposed), gatherFor)
			}
		}
	})
}

func TestPacer_LetsACommitRideOnlyWhileEntriesAreFrequent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPacer()
		defer p.stop()
		p.unsent = []*pb.Message{{Type: pb.MsgApp.Enum()}}
		p.noteProposal(1)
		if p.rides(time.Now()) {
			t.Error("the commit of a lone write waits")
		}
		p.waiting = false // It was sent.
		time.Sleep(rideLongest / 2)
		p.noteProposal(1)
		time.Sleep(50 * time.Millisecond)
		committed := time.Now()
		if !p.rides(committed) {
			t.Fatal("the commit of a busy client is announced by itself")
		}
		if woken := <-p.ride.C; woken.Sub(committed) != rideLongest || p.rides(woken) {
			t.Errorf("without a further entry the loop is woken after %s, want it to announce after %s", woken.Sub(committed), rideLongest)
		}
		for _, news := range []*pb.Message{{Type: pb.MsgApp.Enum(), Entries: make([]*pb.Entry, 1)}, {Type: pb.MsgHeartbeat.Enum()}} {
			p.waiting, p.unsent = false, append(p.unsent[:1], news)
			if p.rides(time.Now()) {
				t.Errorf("%v waits", news)
			}
		}
	})
}

func TestAppendMessage_DropsOnlyWhatTheNextOneRepeats(t *testing.T) {
	app := func(to, term, index, commit uint64, entries int) *pb.Message {
		return &pb.Message{Type: pb.MsgApp.Enum(), To: &to, Term: &term, Index: &index, Commit: &commit, Entries: make([]*pb.Entry, entries)}
	}
	notice, other := app(2, 5, 9, 9, 0), app(3, 5, 9, 9, 0)
	heartbeat := &pb.Message{Type: pb.MsgHeartbeat.Enum(), To: new(uint64(2)), Term: new(uint64(5))}
	for name, c := range map[string]struct {
		unsent  []*pb.Message
		next    *pb.Message
		dropped bool
	}{
		"the next entry":            {[]*pb.Message{notice, other}, app(2, 5, 9, 9, 1), true},
		"a later commit":            {[]*pb.Message{app(2, 5, 9, 8, 0)}, notice, true},
		"an earlier commit":         {[]*pb.Message{notice}, app(2, 5, 9, 8, 1), false},
		"entries are never dropped": {[]*pb.Message{app(2, 5, 9, 9, 2)}, app(2, 5, 9, 9, 1), false},
		"a probe further back":      {[]*pb.Message{notice}, app(2, 5, 4, 9, 1), false},
		"another term":              {[]*pb.Message{notice}, app(2, 6, 9, 9, 1), false},
		"another peer":              {[]*pb.Message{notice}, other, false},
		"a heartbeat":               {[]*pb.Message{notice}, heartbeat, false},
		"a heartbeat in between":    {[]*pb.Message{notice, heartbeat}, app(2, 5, 9, 9, 1), false},
	} {
		want := append(slices.Clone(c.unsent), c.next)
		if c.dropped {
			want = want[1:]
		}
		if got := appendMessage(c.unsent, c.next); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}
