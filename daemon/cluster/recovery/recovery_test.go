package recovery

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/applytest"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
	"github.com/tidaldb/tidal/testenv/simfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func entryID(index uint64) ident.EntryID { return ident.EntryID{Term: 1, Index: index} }

// writeLog creates a log with empty entries of term 1 in (base, last], none of which is committed.
func writeLog(o wal.Options, base, last uint64) error {
	if err := wal.Create(o, entryID(base), nil); err != nil {
		return err
	}
	log, _, err := wal.Open(o)
	if err != nil {
		return err
	}
	var f wal.Frame
	for i := base + 1; i <= last; i++ {
		f.Entries = append(f.Entries, &pb.Entry{Term: new(uint64(1)), Index: new(i)})
	}
	return errors.Join(log.Append([]wal.Frame{f}, true), log.Close())
}

// isolated is the network and the cluster of a member that reaches no other one.
type isolated struct {
	lifecycle.Network
	lifecycle.Cluster
}

func (isolated) Send(ident.GroupID, []*pb.Message)           {}
func (isolated) Opened(ident.MemberID, []peer.GroupPosition) {}
func (isolated) Roster() membership.Roster                   { return applytest.Genesis().Roster() }
func (isolated) Others() []membership.Member                 { return applytest.Genesis().Members[1:] }

// lastIndex is where the log of a survivor ends. Its state is at index 1.
const lastIndex = 4

// survivor is member 1 of three voters. Its replica is open, but gets no ticks and no messages.
type survivor struct {
	*Recoverer
	t          *testing.T
	maintainer *lifecycle.Maintainer
	replies    map[ident.MemberID]peer.ProbeReply // of the members that respond
}

func newSurvivor(t *testing.T) *survivor {
	fs, genesis := simfs.New(), applytest.Genesis()
	dir, err := datadir.Open(datadir.Options{Path: "/data", FS: fs, Name: "m1"})
	must(t, err)
	must(t, dir.Admit(ident.ClusterID{1}, 1, nil))
	must(t, dir.SetVote(0, datadir.Vote{Term: 1}))
	_, err = dir.Group(0).Create(func(logDir, stateDir string) error {
		at := state.Position{Applied: entryID(1), Conf: genesis.ConfState()}
		err := state.Create(state.Options{FS: fs, Dir: stateDir, Foreground: true}, at, func(b *state.Batch) error {
			return apply.Bootstrap(b, genesis.Roster())
		})
		return errors.Join(err, writeLog(logOptions(fs, logDir), 1, lastIndex))
	})
	must(t, err)
	must(t, dir.AddGroup(0))

	s := &survivor{t: t}
	now := func() time.Time { return time.UnixMilli(1_765_000_000_000) }
	logger, events := slog.New(slog.DiscardHandler), journal.New(journal.Options{Now: now})
	shards := copies.New(copies.Options{
		FS: fs, Dir: dir.ShardsDir(), Now: now, Foreground: true, Logger: logger,
		Self:    func() ident.MemberID { return 1 },
		Cluster: func() ident.ClusterID { return ident.ClusterID{1} },
	})
	s.maintainer = lifecycle.New(lifecycle.Options{
		Dir: dir, FS: fs, Network: isolated{}, Cluster: isolated{}, Name: "m1", GRPCAddr: "m1:7001", Self: 1, ClusterID: ident.ClusterID{1},
		Tick: time.Millisecond, Beat: beat.New(), HeartbeatTicks: 1, ElectionTicks: 10,
		Space: space.New(space.Options{FS: fs, Path: "/data"}), SegmentBytes: segmentBytes, Copies: shards,
		OnOpen:     func(*state.Store) error { return nil },
		LogTime:    func(ident.Stamp) (time.Time, ident.Doubt) { return now(), ident.Exact },
		Foreground: true, Now: now, Logger: logger, Journal: events, Metrics: lifecycle.NewMetrics(nil),
	})
	s.maintainer.Open(nil)
	t.Cleanup(func() { must(t, errors.Join(s.maintainer.Close(), shards.Close(), dir.Close())) })
	s.Recoverer = New(Options{
		Dir: dir, DataDir: "/data", FS: fs, Replica: s.maintainer.Replica, Copies: shards, Now: now, Journal: events,
		Maintainer: func() *lifecycle.Maintainer { return s.maintainer },
		Located:    func(r membership.Roster) membership.Roster { return r },
		Probe: func(context.Context, membership.Roster, []ident.MemberID) map[ident.MemberID]peer.ProbeReply {
			return s.replies
		},
	})
	return s
}

func (s *survivor) disk() Extent {
	s.t.Helper()
	x, err := s.Extent()
	must(s.t, err)
	return x
}

// plan returns a plan that keeps member 2, which is in term 7, and gives up member 3.
func (s *survivor) plan() Plan {
	x := s.disk()
	return Plan{
		Cluster: x.Identity.Cluster, Survivor: 1, Incarnation: x.Identity.Incarnation, Term: x.Term, Last: x.Last, Roster: x.Roster.Version,
		Quarantine: x.Cause(), History: ident.History{Epoch: 1, Nonce: 9}, Above: 7, Keeps: []ident.MemberID{2}, GivesUp: []ident.MemberID{3},
	}
}

// wantRecovered carries out p, and checks that the log is committed up to its new end, which is index.
func (s *survivor) wantRecovered(p Plan, index uint64) {
	s.t.Helper()
	want := Result{History: p.History, Last: entryID(lastIndex), Index: index}
	if got, err := s.Recover(s.t.Context(), p); err != nil || got != want {
		s.t.Fatalf("Recover() = %+v, %v, want %+v", got, err, want)
	}
	x := s.disk()
	if end := (ident.EntryID{Term: p.Above + 1, Index: index}); x.Last != end || x.Commit != index || x.Term != end.Term || x.Quarantine != nil {
		s.t.Errorf("the log ends at %s and is committed up to %d, in term %d and quarantine %q; want all of it up to %s", x.Last, x.Commit, x.Term, x.Cause(), end)
	}
	if x.Roster.History != p.History || !slices.Equal(idsOf(x.Roster), []ident.MemberID{1, 2}) || !slices.Equal(x.Conf.GetVoters(), []uint64{1, 2}) {
		s.t.Errorf("the roster is %+v with the voters %v, want the members 1 and 2 in history %s", x.Roster, x.Conf.GetVoters(), p.History)
	}
	if again, err := s.Recover(s.t.Context(), p); err != nil || !again.Already || !again.Unchanged || s.disk().Last != x.Last {
		s.t.Errorf("a second Recover() = %+v, %v, want that it changes nothing", again, err)
	}
}

// wantRefused checks that p changes nothing, and returns why it was refused.
func (s *survivor) wantRefused(p Plan) error {
	s.t.Helper()
	_, err := s.Recover(s.t.Context(), p)
	if x := s.disk(); err == nil || x.Term != 1 || x.Last != entryID(lastIndex) {
		s.t.Fatalf("Recover() = %v, and the log ends at %s in term %d; want a refusal and no change", err, x.Last, x.Term)
	}
	return err
}

func TestRecover_CommitsTheWholeLogAndRemovesTheLost(t *testing.T) {
	t.Parallel()
	s := newSurvivor(t)
	if x := s.disk(); x.Commit != 1 {
		t.Fatalf("the log is committed up to %d before the recovery, want 1", x.Commit)
	}
	s.wantRecovered(s.plan(), lastIndex+1)
}

func TestRecover_EndsAQuarantine(t *testing.T) {
	t.Parallel()
	s := newSurvivor(t)
	s.maintainer.Quarantine(s.maintainer.Current(), lifecycle.CauseAmnesia, "the disk is an old copy", nil)
	s.wantRecovered(s.plan(), lastIndex+1)
}

func TestRecover_RepeatedPlanLeavesALaterQuarantine(t *testing.T) {
	t.Parallel()
	s := newSurvivor(t)
	p := s.plan()
	s.wantRecovered(p, lastIndex+1)
	s.maintainer.Quarantine(s.maintainer.Current(), lifecycle.CauseAmnesia, "the disk is an old copy", nil)

	got, err := s.Recover(t.Context(), p)
	if err != nil || !got.Unchanged || s.disk().Quarantine == nil {
		t.Errorf("Recover() = %+v, %v, want that it changes nothing", got, err)
	}
}

// A copy would leave out new writes with indexes that it has applied already.
func TestRecover_ContinuesTheLogBeyondTheCopiesOfShards(t *testing.T) {
	t.Parallel()
	s := newSurvivor(t)
	const copyIndex = 50
	o := state.Options{FS: s.opts.FS, Dir: s.opts.Dir.ShardsDir() + "/1", Foreground: true}
	must(t, state.Create(o, state.Position{Applied: entryID(copyIndex), Conf: s.disk().Conf}, func(*state.Batch) error { return nil }))
	s.maintainer.Quarantine(s.maintainer.Current(), lifecycle.CauseAmnesia, "the disk is an old copy", nil)
	s.wantRecovered(s.plan(), copyIndex)
}

func TestRecover_RefusesAStalePlan(t *testing.T) {
	t.Parallel()
	s := newSurvivor(t)
	for what, change := range map[string]func(*Plan){
		"cluster":        func(p *Plan) { p.Cluster[0]++ },
		"member":         func(p *Plan) { p.Survivor = 2 },
		"incarnation":    func(p *Plan) { p.Incarnation[0]++ },
		"history":        func(p *Plan) { p.Was.Nonce++ },
		"roster version": func(p *Plan) { p.Roster++ },
		"term":           func(p *Plan) { p.Term++ },
		"last entry":     func(p *Plan) { p.Last.Index-- },
		"quarantine":     func(p *Plan) { p.Quarantine = lifecycle.CauseDivergent },
		"members":        func(p *Plan) { p.Keeps = nil },
	} {
		p := s.plan()
		change(&p)
		err := s.wantRefused(p)
		if stale, ok := errors.AsType[*StalePlanError](err); !ok || stale.What != what {
			t.Errorf("a plan for another %s: %v", what, err)
		}
	}
}

func TestRecover_RefusesWhileTheClusterIsNotLost(t *testing.T) {
	t.Parallel()
	s := newSurvivor(t)
	s.replies = map[ident.MemberID]peer.ProbeReply{3: {}}
	if err := s.wantRefused(s.plan()); !errors.As(err, new(*StillAnswersError)) {
		t.Errorf("a member that is given up responds: %v", err)
	}
	s.replies = map[ident.MemberID]peer.ProbeReply{2: {Leader: 3}}
	if err := s.wantRefused(s.plan()); !errors.As(err, new(*HasLeaderError)) {
		t.Errorf("a member that is kept has a leader: %v", err)
	}
	led := s.disk()
	led.Leader = 3
	if err := s.plan().fits(led); !errors.As(err, new(*HasLeaderError)) {
		t.Errorf("the survivor has a leader: %v", err)
	}
	s.replies = map[ident.MemberID]peer.ProbeReply{2: {}}
	s.wantRecovered(s.plan(), lastIndex+1)
}
