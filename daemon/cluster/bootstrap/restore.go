package bootstrap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A cluster is restored by one of its voters, the restorer, which alone reads the backup. The genesis has all voters, and a
// voter takes no part in Raft until it has fetched the restored data with all shards (restored.go). So no write is
// committed before a majority of the disks has everything.

// RestoreOptions connects a member to its backup and to the old data on its host.
type RestoreOptions struct {
	// Requested is set by --restore. With Options.Manual, the member also needs permission to create a cluster.
	Requested bool
	// IsStaged reports whether the data directory has a backup, which needs no further permission. It may be nil.
	IsStaged func() bool
	// Open opens the backup. It is only called on the member that is about to create the cluster. oldData waits for the old
	// data of all voters, by name.
	Open func(ctx context.Context, oldData func() (map[string][]restore.OldData, error)) (*restore.Backup, error)
	// ReadOldData reads the old data on this host. It may be nil.
	ReadOldData func() []restore.OldData
	// OnRestored receives the origin of the cluster, once that is stored. It may be nil.
	OnRestored func(api.BackupRecord)
	// CleanUp is called whenever the member has begun to serve. It may be nil.
	CleanUp func()
}

// restoreState is a Seeker's part in a restore. Only Seek uses the fields that are not atomic.
type restoreState struct {
	isStaged  atomic.Bool // see readPermission
	isRunning atomic.Bool // see membership.RestoreRuns
	// record is peer.ProbeReply.RestoreRecord.
	record atomic.Pointer[[]byte]

	// id is the api.Identity.RestoreID that the directory had at the start.
	id string

	// oldData is the JSON of the old data on this host, once it has been read.
	oldData      atomic.Pointer[[]byte]
	readsOldData bool

	// received is the restored state that this member has fetched, but not installed yet.
	received *snapshot.Artifact
}

// errVoterLost ends an attempt to restore, because a voter no longer responds with its empty disk.
var errVoterLost = errors.New("a voter no longer responds with an empty disk")

func (s *Seeker) hasBackup() bool { return s.opts.Restore.Requested || s.restore.isStaged.Load() }

// restoreRole returns the role of a member without data.
func (s *Seeker) restoreRole() membership.RestoreRole {
	switch {
	case s.joins() || !s.Awaited().IsZero():
		return membership.RestoreNone
	case s.restore.isRunning.Load():
		return membership.RestoreRuns
	case s.hasBackup() && !s.JoinsOnly():
		return membership.RestoreWants
	}
	return membership.RestoreJoins
}

// DescribeRestore adds this member's part in a restore to its reply to a probe. It does not block.
func (s *Seeker) DescribeRestore(caller peer.ProbeRequest, reply *peer.ProbeReply) {
	role := s.restoreRole()
	reply.RestoreRole = uint32(role)
	if role == membership.RestoreWants || role == membership.RestoreRuns {
		reply.Fresh = false // No version creates an empty cluster with a member that is not fresh.
	}

	if record := s.restore.record.Load(); record != nil {
		reply.RestoreRecord = *record
	}
	if caller.Restoring {
		s.offerOldData(caller.ErasuresOffset, reply)
	}
}

// RestoreStatus returns the values for api.Identity.Restorer and RestoreStage.
func (s *Seeker) RestoreStatus() (restorer, stage string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.restorer, s.mu.stage
}

// RestoreID returns the value for api.Identity.RestoreID. It does not block.
func (s *Seeker) RestoreID() string {
	if s.opts.Dir.Member().ID != 0 {
		return ""
	}
	return s.restore.id
}

func (s *Seeker) setRestoreStatus(restorer, stage string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.restorer = restorer
	s.mu.stage = stage
}

// noteRestorer updates the status after the decision d, and begins to read the old data if a restorer will ask for it.
func (s *Seeker) noteRestorer(b membership.Bootstrap, d membership.BootstrapDecision) {
	last, _ := s.RestoreStatus()
	answer, wasAsked := b.Answers[last]
	restorerIsDown := wasAsked && answer.Kind == membership.AnswerNone && d.Act == membership.BootstrapWait

	switch {
	case d.Act == membership.BootstrapAdopt && d.Genesis.IsRestore():
		s.setRestoreStatus(d.Genesis.Members[0].Name, api.RestoreWaiting)
	case b.Restore == membership.RestoreNone:
		s.setRestoreStatus("", "")
	case d.Restorer != "":
		s.setRestoreStatus(d.Restorer, api.RestoreWaiting)
		s.beginReadingOldData()
	case !restorerIsDown:
		s.setRestoreStatus("", "")
	}
}

// restoreCluster restores the backup, and creates a cluster with that data. Its results are those of Seek.
//
// The identity is written only once the data is complete. Until then no other member has stored anything, so a restore that
// fails or is interrupted leaves all voters empty, and can be repeated with any backup on any of them.
//
//  1. the first generation of the data and all shards, the marker last
//  2. the backup record
//  3. member: cluster, id, genesis; the other voters adopt it from here on
//  4. steps 2 and 4 of makeCluster, which Resume repeats after a crash
func (s *Seeker) restoreCluster(ctx context.Context) (serves bool, err error) {
	s.restore.isRunning.Store(true)
	defer s.restore.isRunning.Store(false)
	defer beat.Hurry()()

	if s.opts.AwaitCalls != nil {
		s.opts.AwaitCalls(ctx)
	}
	_, d := s.decide(ctx)
	if d.Act != membership.BootstrapMake || !d.Genesis.IsRestore() || ctx.Err() != nil {
		return false, nil
	}

	s.setJoining(false)
	s.setRestoreStatus(s.opts.Name, api.RestoreLoading)
	s.setWaiting([]membership.Waiting{{Name: s.opts.Name, Reason: "it is restoring the backup; its log shows the progress"}})
	b, err := s.opts.Restore.Open(ctx, func() (map[string][]restore.OldData, error) { return s.collectOldData(ctx, d.Genesis) })
	if errors.Is(err, errVoterLost) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	dir := s.opts.Dir
	if err := s.writeRestored(ctx, b, d.Genesis); err != nil {
		return false, errors.Join(fmt.Errorf("make the first data of cluster %s: %w", d.Genesis.ClusterID(), err), dir.DiscardUnfinished())
	}
	if !s.Awaited().IsZero() { // A member of an existing cluster has called in the meantime.
		return false, dir.DiscardUnfinished()
	}

	if err := s.storeRestoreRecord(api.BackupRecord{RestoredAt: s.opts.Now().UTC(), RestoredFrom: b.Point()}); err != nil {
		return false, err
	}
	id, err := s.makeCluster(d.Genesis, d.ID)
	if err != nil {
		return false, fmt.Errorf("create cluster %s: %w", d.Genesis.ClusterID(), err)
	}

	s.opts.Journal.Add(journal.Initialized{Cluster: id.Cluster.String(), ID: id.ID, Made: true})
	s.opts.Serve(ctx, id, true, nil)
	return true, nil
}

func (s *Seeker) writeRestored(ctx context.Context, b *restore.Backup, genesis membership.Genesis) error {
	dir := s.opts.Dir
	if err := dir.DiscardUnfinished(); err != nil {
		return err
	}

	_, err := dir.Group(0).CreateAhead(func(logDir, stateDir string) error {
		at, err := b.Create(ctx, s.stateOptions(stateDir), genesis, dir.ShardsDir())
		if err != nil {
			return fmt.Errorf("state: %w", err)
		}
		return s.createLog(logDir, at.Applied)
	})
	return err
}

// storeRestoreRecord durably records the origin of the cluster. Members also exchange their backup records, but only later,
// and the restorer's disk may not last until then.
func (s *Seeker) storeRestoreRecord(record api.BackupRecord) error {
	if err := s.opts.Dir.SaveBackupRecord(record); err != nil {
		return fmt.Errorf("write the backup record: %w", err)
	}

	s.offerRestoreRecord(record)
	if s.opts.Restore.OnRestored != nil {
		s.opts.Restore.OnRestored(record)
	}
	return nil
}

// loadRestoreRecord reads what storeRestoreRecord has written in an earlier process.
func (s *Seeker) loadRestoreRecord() {
	genesis, err := membership.DecodeGenesis(s.opts.Dir.Member().Genesis)
	if err != nil || !genesis.IsRestore() {
		return
	}
	if record, err := s.opts.Dir.BackupRecord(); err == nil && !record.RestoredAt.IsZero() {
		s.offerRestoreRecord(record)
	}
}

func (s *Seeker) offerRestoreRecord(record api.BackupRecord) {
	if text, err := json.Marshal(api.BackupRecord{RestoredAt: record.RestoredAt, RestoredFrom: record.RestoredFrom}); err == nil {
		s.restore.record.Store(&text)
	}
}

// endRestore releases what a restore has used, once the member has data.
func (s *Seeker) endRestore() {
	s.setRestoreStatus("", "")
	s.restore.oldData.Store(nil)
	if s.opts.Restore.CleanUp != nil {
		s.inBackground(s.opts.Restore.CleanUp)
	}
}

// inBackground runs f beside the caller, or at once with Options.Foreground.
func (s *Seeker) inBackground(f func()) {
	if s.opts.Foreground {
		f()
		return
	}
	s.opts.Go(f)
}
