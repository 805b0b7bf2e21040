package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// joinWithin bounds one question to one seed: what a leader takes to commit a join, and more.
	joinWithin = 8 * time.Second
	// joinEveryMax is how long a member that wants to join waits at most before it asks again.
	joinEveryMax = 3 * time.Second
)

// Remote is the cluster that this member joins, by the URLs of its members. A URL without a scheme is the HTTP address of
// a member that speaks as this one does. NewRemote returns the real one; the simulator has its own.
type Remote interface {
	// Join has this member admitted by the leader, whom the member at seed asks. A *membership.RemovedError
	// that is Kept is the leader's word that this very member was removed.
	Join(ctx context.Context, seed string, c membership.Candidate) (JoinResponse, error)
	// Locate returns where the member at seed and its cluster are.
	Locate(ctx context.Context, seed string) (Location, error)
}

// Location is what a member says about where its cluster is.
type Location struct {
	GRPCAddr string   // its own address, for its peers; empty if it belongs to no cluster
	Members  []string // the HTTP addresses of the members that it knows
}

// JoinResponse is what a leader says to a member that it has admitted. The roster knows the member from
// then on; nothing here does.
type JoinResponse struct {
	Cluster ident.ClusterID
	ID      ident.MemberID // never given to another member
	Term    uint64         // of the leader
	Leader  membership.Member
	Roster  membership.Roster // with this member in it; tombstones and history may be missing
}

// Invite replaces the seeds of this member, which belongs to no cluster yet. The error is an *api.Problem.
func (s *Seeker) Invite(req api.SeedRequest) error {
	if err := s.checkRole(req); err != nil {
		return err
	}
	s.accept(req)
	beat.Wake(s.invited)
	return nil
}

// checkRole refuses a role that this member can no longer get.
func (s *Seeker) checkRole(req api.SeedRequest) error {
	if req.NonVoter && s.DeclaredVoter() {
		// The other declared members may create the cluster with this one as a voter at any moment.
		return api.BadField("non_voter", "the topology file declares %s as a voter; set non_voter: true for it there, and restart it", s.opts.Name)
	}
	if req.NonVoter && !s.invitation().NonVoter && s.opts.Dir.Member().ID != 0 {
		return api.BadField("non_voter", "%s was already admitted without it; to take its vote away: tidalctl members demote %[1]s", s.opts.Name)
	}
	return nil
}

// accept takes over the seeds of req, if it has any. What was asked for before stays: a flag that is missing at a later
// start must not give a vote to a member that should have none.
func (s *Seeker) accept(req api.SeedRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := &s.mu.invitation
	if len(req.Seeds) > 0 {
		in.Seeds = slices.Clone(req.Seeds)
	}
	in.Rejoin, in.NonVoter, in.HoldShards = in.Rejoin || req.Rejoin, in.NonVoter || req.NonVoter, in.HoldShards || req.HoldShards
}

// invitation returns whom this member asks, and for what.
func (s *Seeker) invitation() api.SeedRequest {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.invitation
}

// Invited reports whether this member has seeds.
func (s *Seeker) Invited() bool { return len(s.invitation().Seeds) > 0 }

// Asks reports whether this member asks to join as a non-voter, and to hold shards in that role.
func (s *Seeker) Asks() (nonVoter, holdShards bool) {
	in := s.invitation()
	return in.NonVoter, in.HoldShards
}

// storeSeeds makes durable whom this member asks and for which role, before it asks: a seed may admit it, and it may stop
// before it receives the response.
func (s *Seeker) storeSeeds() error {
	in := s.invitation()
	if len(in.Seeds) == 0 {
		return nil
	}
	if was := s.opts.Dir.Invitation(); slices.Equal(in.Seeds, was.Seeds) && in.NonVoter == was.NonVoter && in.HoldShards == was.HoldShards {
		return nil
	}
	if err := s.opts.Dir.SetInvitation(datadir.Invitation{Seeds: in.Seeds, NonVoter: in.NonVoter, HoldShards: in.HoldShards}); err != nil {
		return fmt.Errorf("write the seeds: %w", err)
	}
	return nil
}

// waitForInvitation reports that this member has no seeds.
func (s *Seeker) waitForInvitation() {
	s.setWaiting([]membership.Waiting{{Name: s.opts.Name, Reason: "the address of a cluster to join: run tidalctl join --seed URL, or start tidald with --seed"}})
}

// joins reports whether this member looks for a cluster that exists, and never makes one: no file
// declares it as a voter, or it was admitted before to a cluster that existed.
func (s *Seeker) joins() bool {
	return !s.DeclaredVoter() || s.opts.Dir.Member().ID != 0
}

// DeclaredVoter reports whether the topology file declares this member as a voter.
func (s *Seeker) DeclaredVoter() bool { return len(s.opts.Declared) > 0 && !s.declaredNonVoter() }

func (s *Seeker) declaredNonVoter() bool {
	return slices.ContainsFunc(s.opts.Declared, func(d membership.Declared) bool { return d.Name == s.opts.Name && d.NonVoter })
}

// declaredSeeds returns the addresses of the declared voters, for a declared non-voter.
func (s *Seeker) declaredSeeds() (addrs []string) {
	if !s.declaredNonVoter() {
		return nil
	}
	for _, d := range s.opts.Declared {
		if !d.NonVoter {
			addrs = append(addrs, d.HTTPAddr)
		}
	}
	return addrs
}

// askSeeds finds out which clusters the seeds belong to, for a bootstrap that cannot go on without.
func (s *Seeker) askSeeds(ctx context.Context) []membership.Answer {
	var answers []membership.Answer
	for _, seed := range slices.Concat(s.invitation().Seeds, s.Caller()) {
		if l, err := s.opts.Remote.Locate(ctx, seed); err == nil && l.GRPCAddr != "" {
			answers = append(answers, answerOf(s.opts.Probe(ctx, l.GRPCAddr)))
		}
	}
	return answers
}

// join is one attempt to join the cluster of the seeds, or of known, the addresses of members. It
// reports whether this member serves now; if not, setWaiting has said why. After an error, which is one
// of the disk, only another process can go on.
//
// Every step is durable before the next, and a crash between any two leads back here at the next start,
// before a replica was ever opened; the leader knows this incarnation and answers as it did before.
//
//  1. the leader commits a roster with this member in it, as a learner or a non-voter, and names its id
//  2. roster: where the other members are, for they may move away from the addresses of the seeds
//     member: cluster, id, the genesis record, of which the leader is asked
//  3. votes: the leader's term: this member takes part in no older one
//  4. a snapshot is fetched, and becomes the first generation of the data
//  5. member: the data exist; from here on their absence is a lost disk
//
// Who leads is asked again at each attempt; what has arrived of an artifact stays.
func (s *Seeker) join(ctx context.Context, known []string) (serves bool, err error) {
	s.setJoining(true)
	in, ok, err := s.requestJoin(ctx, known)
	if !ok {
		return false, err
	}
	leader := s.admittedBy(in)
	waits := func(err error) {
		s.setWaiting([]membership.Waiting{{Name: in.Roster.NameOf(leader.ID), Reason: err.Error()}})
	}
	// Who cannot be asked this will not send an artifact either; a wrong key shows here.
	reply, err := s.opts.Probe(ctx, leader.Addr)
	if err == nil && reply.Cluster != in.Cluster {
		err = fmt.Errorf("a member of cluster %s responds at %s, not one of cluster %s", reply.Cluster, leader.Addr, in.Cluster)
	}
	if err != nil {
		s.stuck++ // the source may be gone permanently
		waits(err)
		return false, nil
	}
	if err := s.beAdmitted(in, reply.Genesis); err != nil {
		waits(err)
		return false, err
	}
	k := s.opts.Maintainer()
	s.setWaiting([]membership.Waiting{{Name: s.opts.Name, Reason: fmt.Sprintf("it is receiving its initial data from member %s at %s", leader.ID, leader.Addr)}})
	a, err := k.Receive(ctx, leader, FirstEntry.Index)
	if s.stuck++; k.Stuck() == 0 {
		s.stuck = 0
	}
	if err == nil {
		err = k.InstallFirst(a, in.Term)
	}
	if err != nil {
		waits(err)
		return false, nil
	}
	if err := s.opts.Dir.AddGroup(0); err != nil {
		waits(err)
		return false, fmt.Errorf("record that the data exist: %w", err)
	}
	s.serveInstalled(ctx, s.opts.Dir.Member(), a, leader)
	return true, nil
}

// requestJoin asks the seeds in turn, known, the members that it remembers, and those that a seed names which cannot
// pass the request on itself: it may be in quarantine. It returns the first answer that admits this member; else
// setWaiting has said what each of them answered, or the member has learned that it was removed: the cluster did not
// know its address before it had data. An error is one of the disk.
func (s *Seeker) requestJoin(ctx context.Context, known []string) (JoinResponse, bool, error) {
	invitation := s.invitation()
	seeds := slices.Concat(invitation.Seeds, known, s.remembered())
	if len(seeds) == 0 {
		s.waitForInvitation()
		return JoinResponse{}, false, nil
	}
	var failed []membership.Waiting
	first := s.turn % len(seeds)
	asked := slices.Concat(seeds[first:], seeds[:first])
	for i := 0; i < len(asked); i++ {
		seed := asked[i]
		if slices.ContainsFunc(failed, func(w membership.Waiting) bool { return w.Name == seed }) {
			continue
		}
		in, err := s.ask(ctx, seed, invitation)
		if err == nil {
			if i < len(seeds) {
				s.turn = first + i
			}
			return in, true, nil
		}
		if gone, ok := errors.AsType[*membership.RemovedError](err); ok && gone.Kept && len(s.opts.Dir.Member().Groups) == 0 {
			return JoinResponse{}, false, s.opts.Leave(datadir.Removed{ID: s.opts.Dir.Member().ID})
		}
		failed = append(failed, membership.Waiting{Name: seed, Reason: err.Error()})
		if i < len(seeds) {
			asked = append(asked, s.neighbours(ctx, seed)...)
		}
	}
	s.turn++
	s.setWaiting(failed)
	return JoinResponse{}, false, nil
}

// neighbours are the members that the member at seed knows; none if it does not answer.
func (s *Seeker) neighbours(ctx context.Context, seed string) []string {
	l, err := s.opts.Remote.Locate(ctx, seed)
	if err != nil {
		return nil
	}
	return l.Members
}

func (s *Seeker) ask(ctx context.Context, seed string, as api.SeedRequest) (JoinResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, joinWithin)
	defer cancel()
	id := s.opts.Dir.Member()
	in, err := s.opts.Remote.Join(ctx, seed, membership.Candidate{
		Name: id.Name, Incarnation: id.Incarnation, GRPCAddr: s.opts.GRPCAddr, HTTPAddr: s.opts.HTTPAddr,
		Capabilities: s.opts.Capabilities, Rejoin: as.Rejoin, NonVoter: as.NonVoter, HoldShards: as.HoldShards, Cluster: s.opts.Cluster,
		DryRun: as.DryRun,
	})
	switch {
	case err != nil || as.DryRun:
		return in, err
	case in.ID == 0 || in.Cluster.IsZero() || in.Term == 0 || in.Leader.GRPCAddr == "":
		return JoinResponse{}, fmt.Errorf("invalid join response: member %s of cluster %s, term %d, leader at %q", in.ID, in.Cluster, in.Term, in.Leader.GRPCAddr)
	case !id.Cluster.IsZero() && id.Cluster != in.Cluster:
		return JoinResponse{}, fmt.Errorf("it belongs to cluster %s, this member to %s", in.Cluster, id.Cluster)
	}
	if _, err := membership.DecodeRoster(in.Roster.Encode()); err != nil { // it is stored, and must be read again
		return JoinResponse{}, fmt.Errorf("invalid join response: %w", err)
	}
	return in, nil
}

// remembered are the addresses of the other members, for one that was admitted before.
func (s *Seeker) remembered() []string {
	if s.opts.Dir.Member().ID == 0 {
		return nil
	}
	var addrs []string
	for _, x := range s.opts.Others() {
		if x.HTTPAddr != "" {
			addrs = append(addrs, x.HTTPAddr)
		}
	}
	return addrs
}

// admittedBy is the leader as a source of snapshots; after attempts that brought nothing, another member: any open
// replica may serve what it has applied.
func (s *Seeker) admittedBy(in JoinResponse) lifecycle.Source {
	from := lifecycle.Source{ID: in.Leader.ID, Addr: in.Leader.GRPCAddr}
	others := slices.DeleteFunc(slices.Clone(in.Roster.Members), func(x membership.Member) bool {
		return x.ID == in.ID || x.ID == in.Leader.ID || x.Role != membership.RoleVoter
	})
	if i, ok := lifecycle.OtherSource(s.stuck, len(others)); ok {
		return lifecycle.Source{ID: others[i].ID, Addr: others[i].GRPCAddr}
	}
	return from
}

// beAdmitted makes the roster, the identity and the term durable. The roster comes first: a member that has an
// identity must find the others again.
func (s *Seeker) beAdmitted(in JoinResponse, genesis []byte) error {
	dir := s.opts.Dir
	if err := dir.CacheRoster(in.Roster.Encode()); err != nil {
		return fmt.Errorf("write where the other members are: %w", err)
	}
	was := dir.Member().ID
	if err := dir.Admit(in.Cluster, in.ID, genesis); err != nil {
		return fmt.Errorf("write the identity: %w", err)
	}
	if was != in.ID {
		s.log.Info("admitted", slog.Any("cluster", in.Cluster), slog.Any("node", in.ID), slog.Uint64("term", in.Term), slog.String("leader", in.Leader.Name))
		if self, _ := in.Roster.Member(in.ID); s.invitation().NonVoter && self.Role != membership.RoleNonVoter {
			s.log.Warn("this member takes the place of a voter of its name, so it will vote; to change that: tidalctl members demote " + self.Name)
		}
	}
	if in.Term > dir.Vote(0).Term {
		if err := dir.SetVote(0, datadir.Vote{Term: in.Term}); err != nil {
			return fmt.Errorf("write the term: %w", err)
		}
	}
	return nil
}

// serveInstalled opens the replica, whose data were made from a snapshot.
func (s *Seeker) serveInstalled(ctx context.Context, id datadir.Member, a *snapshot.Artifact, from lifecycle.Source) {
	s.opts.Serve(ctx, id, true, func(store *state.Store) error { return a.Verify(store.Position()) })
	at := a.Manifest.Position.Applied
	s.opts.Journal.Add(journal.Joined{Cluster: id.Cluster.String(), ID: id.ID, Index: at.Index, Bytes: a.Manifest.Bytes(), From: a.Manifest.Source})
	if now, _ := s.opts.Maintainer().Positions(); now != nil {
		s.opts.Opened(from.ID, now)
	}
}
