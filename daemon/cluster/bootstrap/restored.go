package bootstrap

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// sourcePatience is how many attempts to fetch the restored data may fail before the next member is asked for it.
const sourcePatience = 20

// adoptedRestore returns the genesis if this member is a first voter of a restored cluster, and has yet to fetch its data.
func (s *Seeker) adoptedRestore() (membership.Genesis, bool) {
	id := s.opts.Dir.Member()
	genesis, err := membership.DecodeGenesis(id.Genesis)
	if err != nil || !genesis.IsRestore() || len(id.Groups) > 0 {
		return membership.Genesis{}, false
	}

	self, named := genesis.Named(id.Name)
	isFirstVoter := named && self.ID == id.ID && self.Incarnation == id.Incarnation
	return genesis, isFirstVoter && id.ID != FirstMember
}

// adoptRestore makes this member voter id of the restored cluster of genesis. Its results are those of Seek.
func (s *Seeker) adoptRestore(ctx context.Context, genesis membership.Genesis, id ident.MemberID) (serves bool, err error) {
	if s.hasBackup() {
		s.log.Info("another member has restored the cluster, so this one does not read its own backup", "restorer", genesis.Members[0].Name)
	}

	dir := s.opts.Dir
	if err := dir.DiscardUnfinished(); err != nil {
		return false, err
	}
	if err := dir.CacheRoster(genesis.Roster().Encode()); err != nil {
		return false, fmt.Errorf("write where the other members are: %w", err)
	}
	if err := dir.Admit(genesis.ClusterID(), id, genesis.Encode()); err != nil {
		return false, fmt.Errorf("write the identity: %w", err)
	}
	return s.fetchRestored(ctx, genesis)
}

// fetchRestored makes one attempt to fetch the first data of a restored cluster, and serves if it succeeds. It is steps 4
// and 5 of join, without a leader. Its results are those of Seek.
func (s *Seeker) fetchRestored(ctx context.Context, genesis membership.Genesis) (serves bool, err error) {
	defer beat.Hurry()()
	s.setJoining(true)
	source, reply, ok := s.findSource(ctx, genesis)
	if !ok {
		return false, nil
	}
	s.setRestoreStatus(genesis.Members[0].Name, api.RestoreFetching)
	s.setWaiting([]membership.Waiting{{Name: s.opts.Name, Reason: "it is receiving the restored data from " + reply.Name}})

	var record api.BackupRecord
	if s.restore.record.Load() == nil && json.Unmarshal(reply.RestoreRecord, &record) == nil {
		if err := s.storeRestoreRecord(record); err != nil {
			return false, err
		}
	}

	// Once there has been a leader, a majority has all shards, and this member can fetch its share while it votes.
	needsShards := membership.RestoreRole(reply.RestoreRole) == membership.RestoreForming
	if err := s.receiveRestored(ctx, source, needsShards); err != nil {
		return false, s.fetchFailed(ctx, reply, err)
	}

	a := s.restore.received
	s.restore.received = nil
	if err := s.opts.Maintainer().InstallFirst(a, reply.Term); err != nil {
		return false, s.fetchFailed(ctx, reply, err)
	}
	if err := s.opts.Dir.AddGroup(0); err != nil {
		return false, fmt.Errorf("record that the data exist: %w", err)
	}
	s.serveInstalled(ctx, s.opts.Dir.Member(), a, source)
	return true, nil
}

// findSource returns a member that serves the restored data, and its reply to a probe. If there is none, it reports what
// this member waits for.
func (s *Seeker) findSource(ctx context.Context, genesis membership.Genesis) (lifecycle.Source, peer.ProbeReply, bool) {
	var addrs []string
	for _, m := range s.opts.Others() {
		if m.GRPCAddr != "" && !slices.Contains(addrs, m.GRPCAddr) {
			addrs = append(addrs, m.GRPCAddr)
		}
	}

	restorer := genesis.Members[0]
	stage := api.RestoreStalled
	reason := "no member that has the restored data responds; start " + restorer.Name +
		", or if its disk is lost, stop all members, empty their data directories, and restore again"
	for i := range addrs {
		addr := addrs[(s.turn+i)%len(addrs)]
		reply, err := s.opts.Probe(ctx, addr)
		if err != nil || reply.Cluster != genesis.ClusterID() || reply.Quarantined {
			continue
		}

		if hasOpenReplica := reply.Term != 0; hasOpenReplica {
			s.turn += i
			return lifecycle.Source{ID: reply.ID, Addr: addr}, reply, true
		}
		if reply.ID == restorer.ID {
			stage = api.RestoreWaiting
			reason = "it is opening the restored data"
		}
	}

	s.setRestoreStatus(restorer.Name, stage)
	s.setWaiting([]membership.Waiting{{Name: restorer.Name, Reason: reason}})
	return lifecycle.Source{}, peer.ProbeReply{}, false
}

// receiveRestored fetches the state into s.restore.received, and then all shards if needsShards is set. What has arrived
// stays for the next attempt.
func (s *Seeker) receiveRestored(ctx context.Context, source lifecycle.Source, needsShards bool) error {
	if s.restore.received == nil {
		a, err := s.opts.Maintainer().Receive(ctx, source, FirstEntry.Index)
		if err != nil {
			return err
		}
		s.restore.received = a
	}
	if !needsShards {
		return nil
	}

	var shards int
	err := state.Inspect(s.opts.FS, s.opts.Dir.Group(0).IncomingDir(s.restore.received.ID.String()), func(view *state.View) error {
		placement, err := apply.Placement(view)
		shards = len(placement.Shards)
		return err
	})
	if err != nil {
		return err
	}

	for number := 1; number <= shards; number++ {
		if err := s.opts.FetchShard(ctx, source, number); err != nil {
			return fmt.Errorf("shard %d of %d: %w", number, shards, err)
		}
	}
	return nil
}

// fetchFailed reports the failure of an attempt to fetch from source. It returns an error only if the disk fails.
func (s *Seeker) fetchFailed(ctx context.Context, source peer.ProbeReply, failure error) (err error) {
	s.stuck++
	if s.stuck%sourcePatience == 0 {
		s.turn++
		if source.Leader != 0 && s.opts.Remote != nil {
			// The cluster may have removed this member while it was down, which the leader's response would show.
			_, _, err = s.requestJoin(ctx, nil)
		}
	}

	s.setWaiting([]membership.Waiting{{Name: source.Name, Reason: "fetch the restored data: " + failure.Error()}})
	return err
}
