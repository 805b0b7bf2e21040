package replica

import (
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/wal"
)

// appender makes frames durable, and hands them back to the loop.
type appender struct {
	*shared
	vote   datadir.Vote // as last made durable in Votes
	frames []wal.Frame  // the buffer of appendQueued
	count  uint64       // frames written
}

// run is the goroutine of the appender.
func (a *appender) run() {
	a.work(a.appends.wake, func() (Stage, error) { return a.appendFrames(a.appends.take(nil)) })
}

// appendFrames is group commit: whatever queued up during the last sync becomes one write and at
// most one sync, and is handed back only then. The votes are older than the log: the newest of the
// queued votes is durable before any of the frames, so no crash leaves a vote in the log that the
// votes do not know. The loop keeps queued.
func (a *appender) appendFrames(queued []*consensus.Append) (Stage, error) {
	if len(queued) == 0 {
		return "", nil
	}
	if queued[0] == diskTest { // A test is only added to an empty queue.
		if stage, err := a.testDisk(); err != nil {
			return stage, err
		}
		return a.appendFrames(queued[1:])
	}

	sync, vote := false, a.vote
	for _, f := range queued {
		sync = sync || f.Sync()
		vote = datadir.Vote{Term: f.HardState.GetTerm(), Vote: f.HardState.GetVote()}
		a.frames = append(a.frames, wal.Frame{HardState: f.HardState, Entries: f.Entries})
	}
	if vote != a.vote {
		if err := a.opts.Votes.SetVote(a.opts.Group, vote); err != nil {
			return StageVotes, fmt.Errorf("record vote for member %d in term %d: %w", vote.Vote, vote.Term, err)
		}
		a.vote = vote
	}
	start := time.Now()
	if err := a.opts.Log.Append(a.frames, sync); err != nil {
		return StageLog, fmt.Errorf("append %d frames: %w", len(a.frames), err)
	}
	if role := a.role.Load(); sync && role != nil && role.Leader != a.opts.Self && ofClients(queued) {
		a.load.answered.Add(1)
		a.load.took.Add(int64(time.Since(start)))
	}
	clear(a.frames)
	a.frames = a.frames[:0]
	if a.count += uint64(len(queued)); sync {
		a.synced.Store(a.count)
	}
	a.inbox.put(appendReport(queued))
	return "", nil
}

// ofClients reports whether frames have writes of clients.
func ofClients(frames []*consensus.Append) bool {
	for _, f := range frames {
		if slices.ContainsFunc(f.Entries, func(e *pb.Entry) bool { return command.OfClients(e.GetData()) }) {
			return true
		}
	}
	return false
}
