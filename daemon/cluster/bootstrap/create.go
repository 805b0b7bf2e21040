package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

// othersWithin is how long the other declared members are waited for once one of them has shown that the cluster exists.
const othersWithin = time.Second

// FirstMember is the id of the member that makes the cluster.
const FirstMember ident.MemberID = 1

// FirstEntry is the position at which every replica begins.
var FirstEntry = ident.EntryID{Term: 1, Index: 1}

// askAll probes every other declared member at once. A new cluster needs all of them, so only the dialer limits the time for a
// response. An existing one must not wait that long for a member that is down.
func (s *Seeker) askAll(ctx context.Context) map[string]membership.Answer {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	giveUp := time.AfterFunc(othersWithin, func() { cancel(context.DeadlineExceeded) })
	giveUp.Stop()
	defer giveUp.Stop()
	hurry := sync.OnceFunc(func() { giveUp.Reset(othersWithin) })

	var (
		mu      sync.Mutex
		answers = map[string]membership.Answer{}
		wg      sync.WaitGroup
	)
	for _, d := range s.opts.Declared {
		if d.Name == s.opts.Name {
			continue
		}
		wg.Go(func() {
			reply, err := s.opts.Probe(ctx, d.GRPCAddr)
			answer := answerOf(reply, err)
			if answer.Kind == membership.AnswerInitialised {
				hurry()
			}

			mu.Lock()
			defer mu.Unlock()
			answers[d.Name] = answer
		})
	}
	wg.Wait()
	return answers
}

func answerOf(r peer.ProbeReply, err error) membership.Answer {
	if err != nil {
		return membership.Answer{Detail: err.Error()}
	}
	a := membership.Answer{Kind: membership.AnswerInitialised, Name: r.Name, Incarnation: r.Incarnation, Topology: r.TopologyDigest, Genesis: r.Genesis}
	a.Version, a.Capabilities = r.Version, r.Capabilities
	a.Restore = membership.RestoreRole(r.RestoreRole)
	switch {
	case r.Fresh:
		a.Kind = membership.AnswerFresh
	case r.ID == 0:
		a.Kind = membership.AnswerAwaiting
	}
	return a
}

// makeCluster makes this member voter id of the cluster of genesis.
//
// Every step is durable before the next. After a crash between any two, the next start calls makeCluster again, before a
// replica was ever opened: a member that has never voted may repeat these writes.
//
//  1. member: cluster, id, genesis
//  2. votes: term 1, no vote, which the log of step 3 must not be ahead of
//  3. the first generation of the data, the marker last
//  4. member: the data exist; from here on their absence is a lost disk
func (s *Seeker) makeCluster(genesis membership.Genesis, id ident.MemberID) (datadir.Member, error) {
	if err := s.opts.Dir.Admit(genesis.ClusterID(), id, genesis.Encode()); err != nil {
		return datadir.Member{}, fmt.Errorf("write the identity: %w", err)
	}
	return s.finishBootstrap(genesis)
}

// finishBootstrap is steps 2 to 4 of makeCluster. A restorer has done step 3 before step 1.
func (s *Seeker) finishBootstrap(genesis membership.Genesis) (datadir.Member, error) {
	dir := s.opts.Dir
	if err := dir.SetVote(0, datadir.Vote{Term: FirstEntry.Term}); err != nil {
		return datadir.Member{}, fmt.Errorf("write the first term: %w", err)
	}
	if !genesis.IsRestore() {
		if _, err := dir.Group(0).Create(func(logDir, stateDir string) error {
			return s.writeFirstGeneration(genesis, logDir, stateDir)
		}); err != nil {
			return datadir.Member{}, fmt.Errorf("write the first generation of the data: %w", err)
		}
	}
	if err := dir.AddGroup(0); err != nil {
		return datadir.Member{}, fmt.Errorf("record that the data exist: %w", err)
	}
	return s.opts.Dir.Member(), nil
}

func (s *Seeker) writeFirstGeneration(genesis membership.Genesis, logDir, stateDir string) error {
	at := state.Position{Applied: FirstEntry, Conf: genesis.ConfState()}
	if err := state.Create(s.stateOptions(stateDir), at, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) }); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	return s.createLog(logDir, at.Applied)
}

func (s *Seeker) stateOptions(dir string) state.Options {
	return state.Options{FS: s.opts.FS, Dir: dir, Logger: s.log, Foreground: s.opts.Foreground}
}

// createLog creates an empty log that begins after the committed entry at.
func (s *Seeker) createLog(dir string, at ident.EntryID) error {
	hs := &pb.HardState{Term: proto.Uint64(at.Term), Vote: proto.Uint64(0), Commit: proto.Uint64(at.Index)}
	if err := wal.Create(s.opts.LogOptions(dir), at, hs); err != nil {
		return fmt.Errorf("log: %w", err)
	}
	return nil
}

// OtherBootstrapError refuses to finish what an earlier process began: it began with other settings.
type OtherBootstrapError struct{ DataDir string }

func (e *OtherBootstrapError) Error() string {
	return "this member's first start was interrupted, and used another topology file, or --restore with an earlier tidald: repeat it in the same way, or empty " + e.DataDir
}

// Resume opens the data in the directory, after completing a first start that a crash interrupted. A member that was
// admitted but has installed nothing yet continues to join.
func (s *Seeker) Resume(ctx context.Context, id datadir.Member) error {
	genesis, err := membership.DecodeGenesis(id.Genesis)
	if err != nil && len(id.Genesis) > 0 {
		return fmt.Errorf("member file: %w", err)
	}
	if err == nil && genesis.ClusterID() != id.Cluster {
		return errors.New("member file: the genesis record is of another cluster")
	}
	self, named := genesis.Named(id.Name)
	first := named && self.ID == id.ID && self.Incarnation == id.Incarnation
	hasData := len(id.Groups) > 0
	_, fetches := s.adoptedRestore()
	switch {
	case fetches:
		s.setJoining(true)
		s.setRestoreStatus(genesis.Members[0].Name, api.RestoreFetching)
		fallthrough
	case !hasData && !first:
		if !s.opts.Foreground {
			s.opts.Go(func() { s.run(ctx) })
		}
		return nil
	case !hasData && !genesis.IsRestore() && genesis.Topology != s.opts.Topology:
		return &OtherBootstrapError{DataDir: s.opts.DataDir}
	case !hasData:
		if id, err = s.finishBootstrap(genesis); err != nil {
			return err
		}
	}
	s.opts.Serve(ctx, id, !hasData, nil)
	return nil
}
