package member

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// losePower ends the process of n where it is, and leaves what is durable.
func (n *node) losePower() {
	disk := n.fs.Crash(simfs.Strict, 0)
	n.stop()
	n.fs = disk
}

// loseEnd truncates the last frame in the log of n, which does not run: it looks like one that a crash cut short.
func (n *node) loseEnd() (lost ident.EntryID) {
	n.lab.t.Helper()
	const dir = "/data/groups/0/log-000001"
	var last wal.FrameInfo
	if _, err := wal.Scan(n.fs, dir, 0, func(f wal.FrameInfo) error {
		if len(f.Entries) > 0 {
			last = f
		}
		return nil
	}); err != nil {
		n.lab.t.Fatal(err)
	}
	if err := n.fs.Truncate(dir+"/"+last.Segment, last.Offset+last.Bytes/2); err != nil {
		n.lab.t.Fatal(err)
	}
	return last.Entries[0].ID
}

func (n *node) quarantined() *lifecycle.Quarantine { return n.m.maintainer().Current().Quarantine }

// Power fails in the moment in which a quarantine can be seen first. A replica that must not vote is closed after the
// start, and after another one, for the same reason; only a log that could not be written is verified.
func TestQuarantine_IsDurableBeforeItIsSeen(t *testing.T) {
	t.Parallel()
	for _, c := range lifecycle.Causes() {
		t.Run(string(c), func(t *testing.T) {
			n := newLab(t, "n1").nodes[0]
			n.m.maintainer().Quarantine(n.m.sound(), c, "what was found", nil)
			since := n.quarantined().Since
			n.losePower()
			for start := range 2 {
				n.start()
				q := n.quarantined()
				switch {
				case c.Conduct().Votes, c == lifecycle.CauseLogWrite:
					if n.m.Participating() == nil {
						t.Errorf("start %d: closed: %+v", start+1, q)
					}
				case n.m.Participating() != nil || q == nil || q.Cause != c || q.Detail != "what was found" || !q.Since.Equal(since.Truncate(time.Millisecond)):
					t.Errorf("start %d: open: %t, quarantine %+v, want one since %s", start+1, n.m.Participating() != nil, q, since)
				}
				n.losePower()
			}
			n.start()
		})
	}
}

// The leader's heartbeat shows a voter that its log has lost entries that it acknowledged. Power fails at once. The
// voter never takes part again, and what was acknowledged is not lost with the leader.
func TestReplica_LostEntriesAreNotForgotten(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	x := l.other(leader)
	l.write()
	acknowledged := x.status()
	x.losePower()
	lost := x.loseEnd()
	x.start()
	x.m.handler.gate.Open(leader.id()) // its handshake was accepted by a peer that does not remember more
	x.m.handler.Deliver(leader.id(), 0, []*pb.Message{{
		Type: pb.MsgHeartbeat.Enum(), From: new(uint64(leader.id())), To: new(uint64(x.id())), Term: new(acknowledged.Term), Commit: new(acknowledged.Last),
	}})
	x.driver.Turn()
	if q := x.quarantined(); q == nil || q.Cause != lifecycle.CauseAmnesia {
		t.Fatalf("entry %s is lost, quarantine %+v", lost, q)
	}
	x.losePower()
	x.start()
	if q := x.quarantined(); x.m.Participating() != nil || q == nil || q.Cause != lifecycle.CauseAmnesia || !strings.Contains(q.Detail, fmt.Sprint(acknowledged.Last)) {
		t.Errorf("after a start: open: %t, quarantine %+v", x.m.Participating() != nil, q)
	}
}

// A log that could not be written is opened by the next start if it holds what had been durable, and stays closed if
// it does not.
func TestQuarantine_AStartVerifiesALogThatCouldNotBeWritten(t *testing.T) {
	t.Parallel()
	for _, shorter := range []bool{false, true} {
		n := newLab(t, "n1").nodes[0]
		n.lab.write()
		n.m.maintainer().Quarantine(n.m.sound(), lifecycle.CauseLogWrite, "the sync failed", nil)
		n.losePower()
		if shorter {
			n.loseEnd()
		}
		n.start()
		for range 2 {
			if open := n.m.Participating() != nil; open == shorter {
				t.Errorf("shorter: %t, open: %t, quarantine %+v", shorter, open, n.quarantined())
			}
			if _, pending, err := n.m.opts.Dir.Group(0).Reseed(); pending != shorter || err != nil {
				t.Errorf("shorter: %t, still decided: %t, %v", shorter, pending, err)
			}
			n.drive.Keep()
		}
		if ended := recorded[journal.QuarantineEnded](n.m); len(ended) == 1 == shorter {
			t.Errorf("shorter: %t, recorded %+v", shorter, ended)
		}
	}
}

// If a voter's disk refuses votes, its replica is quarantined once and stays so: the log is not opened again before a
// vote can be stored.
func TestQuarantine_IsSteadyWhileNoVoteCanBeStored(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	x := l.other(l.leader())
	x.broken = true
	x.fs.SetFault(func(op simfs.Op) simfs.Fault {
		if op.Kind.Changes() && strings.HasPrefix(op.Path, "/data/votes") {
			return simfs.Fault{Err: syscall.EIO}
		}
		return simfs.Fault{}
	})
	l.leader().stop() // the next leader has another term
	l.run(5 * time.Second)
	for range 50 {
		if l.step(); x.m.Participating() != nil {
			t.Fatal("it takes part, and cannot store a vote")
		}
	}
	if q, seen := x.quarantined(), recorded[journal.Quarantined](x.m); q == nil || q.Cause != lifecycle.CauseLogWrite || len(seen) != 1 {
		t.Errorf("quarantine %+v, %d events", q, len(seen))
	}
	x.fs.SetFault(nil)
}

// What cannot be read may have said that the disk must not vote.
func TestLatch_ADamagedFileForbidsToVote(t *testing.T) {
	t.Parallel()
	n := newLab(t, "n1").nodes[0]
	n.m.maintainer().Quarantine(n.m.sound(), lifecycle.CauseAmnesia, "what was found", nil)
	n.stop()
	if err := n.fs.Flip("/data/groups/0/reseed", 30, 3); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		n.start()
		if q := n.quarantined(); n.m.Participating() != nil || q == nil || q.Cause != lifecycle.CauseAmnesia {
			t.Errorf("open: %t, quarantine %+v", n.m.Participating() != nil, q)
		}
		n.stop()
	}
	n.start()
}

// A disk that takes nothing keeps the decision from being stored; it holds all the same, and is stored later.
func TestLatch_IsStoredOnceTheDiskTakesIt(t *testing.T) {
	t.Parallel()
	n := newLab(t, "n1").nodes[0]
	n.fs.SetFault(func(op simfs.Op) simfs.Fault {
		if op.Kind == simfs.OpWrite {
			return simfs.Fault{Err: syscall.ENOSPC}
		}
		return simfs.Fault{}
	})
	files := n.dir.Group(0)
	n.m.maintainer().Refused(2, &peer.Refusal{Reason: peer.ReasonDuplicate, Detail: "two processes"})
	if _, stored, err := files.Reseed(); stored || err != nil {
		t.Fatalf("stored on a full disk: %t, %v", stored, err)
	}
	n.drive.Keep()
	if err := n.m.maintainer().Offline(t.Context(), nil); err != nil {
		t.Log(err)
	}
	if n.m.Participating() != nil {
		t.Error("it was opened again")
	}
	n.fs.SetFault(nil)
	n.drive.Keep()
	if r, stored, err := files.Reseed(); !stored || err != nil || r.Reason != string(lifecycle.CauseDuplicate) {
		t.Errorf("once there is room: %+v, %t, %v", r, stored, err)
	}
}
