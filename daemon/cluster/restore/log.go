package restore

import (
	"log/slog"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// progressBytes is how much of the log is applied between progress reports.
const progressBytes = 64 << 20

// ofRaft adapts each, which takes Raft entries, to take a backup store's entries.
func ofRaft(each func([]*pb.Entry) error) func([]archive.Entry) error {
	return func(stored []archive.Entry) error {
		entries := make([]*pb.Entry, len(stored))
		for i, e := range stored {
			entries[i] = &pb.Entry{Term: &e.Term, Index: &e.Index, Type: new(pb.EntryType(e.Type)), Data: e.Data}
		}
		return each(entries)
	}
}

// withProgress is like ofRaft, but also logs the replay's progress towards index upto. what identifies the
// store being restored.
func withProgress(log *slog.Logger, what string, upto uint64, each func([]*pb.Entry) error) func([]archive.Entry) error {
	bytes := 0
	return ofRaft(func(entries []*pb.Entry) error {
		if err := each(entries); err != nil {
			return err
		}
		for _, e := range entries {
			bytes += len(e.GetData())
		}
		if at := entries[len(entries)-1].GetIndex(); bytes >= progressBytes && at < upto {
			log.Info("restore is applying the log", "to", what, "index", at, "entries_left", upto-at)
			bytes = 0
		}
		return nil
	})
}
