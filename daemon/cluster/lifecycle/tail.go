package lifecycle

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

// A snapshot contains no shard data. Until enough shard replicas have stored a write, it exists only in the
// logs, and Raft only keeps it on a majority if no member skips it. A member whose log is replaced by a
// snapshot therefore also fetches the tail: the entries from the release index up to the snapshot. As a
// result every log reaches back to the release index, even after joins.

// ReadLog returns the applied log entries requested by r, with their void records. Applied entries are
// committed, so any healthy, open replica can serve them.
func (s *supplier) ReadLog(r peer.LogRequest) (reply peer.LogReply, err error) {
	o := s.current.Sound()
	if o == nil {
		return reply, fmt.Errorf("the replica is not open on %s", s.opts.Name)
	}
	view := o.Store.NewView()
	defer closing.Into(&err, view)
	span, err := apply.VoidSpan(view)
	if err != nil {
		return reply, err
	}
	if r.After > span.Upto {
		return reply, fmt.Errorf("%s has applied the log up to index %d, not up to %d", s.opts.Name, span.Upto, r.After)
	}
	reply.Prev.Index = max(r.After, o.Log.Base().Index, span.After)
	reply.Prev.Term, err = o.Log.Term(reply.Prev.Index)
	if err != nil {
		return reply, fmt.Errorf("read the term of entry %d: %w", reply.Prev.Index, err)
	}
	lo, hi := reply.Prev.Index+1, min(r.Upto, span.Upto)+1
	if lo >= hi {
		return reply, nil
	}
	reply.Entries, err = o.Log.Entries(lo, hi, peer.LogReplyBytes)
	if err != nil {
		return reply, fmt.Errorf("read the log from index %d on: %w", lo, err)
	}
	voids, err := apply.Voids(view, lo, lo+uint64(len(reply.Entries)))
	reply.Voids = make(map[uint64][]byte, len(voids))
	for index, void := range voids {
		reply.Voids[index] = void.Append(nil)
	}
	return reply, err
}

// tailBytes returns the approximate size of the tail that a member would fetch now.
func (s *supplier) tailBytes(o *Opening) uint64 {
	first := s.forShards.Load()
	if first == 0 {
		return 0
	}
	return uint64(o.Log.BytesFrom(first))
}

// tail is the log that leads up to a fetched snapshot. It belongs to the reseeder.
type tail struct {
	of   snapshot.ID // the snapshot that the log in tailDir belongs to, or zero
	last uint64      // the last index of that log
}

func (r *reseeder) tailDir() string { return r.m.files.IncomingDir("log") }

// tailOf returns the directory that holds the tail for snapshot a, or "" if no complete tail has been fetched
// for it.
func (r *reseeder) tailOf(a *snapshot.Artifact) string {
	if r.tail.of == a.ID && r.tail.last == a.Manifest.Position.Applied.Index {
		return r.tailDir()
	}
	return ""
}

// dropTail deletes the tail, unless it was installed.
func (r *reseeder) dropTail() error {
	if r.tail == (tail{}) {
		return nil
	}
	r.tail = tail{}
	return r.m.opts.FS.RemoveAll(r.tailDir())
}

// fetchTail fetches the entries before snapshot a that the shards still need, from the member that sent it.
// It resumes an interrupted attempt, and does nothing if this member keeps its own log.
func (r *reseeder) fetchTail(ctx context.Context, from source, a *snapshot.Artifact) (err error) {
	at := a.Manifest.Position.Applied
	if o := r.m.Participating(); o != nil {
		if stays, _ := snapshot.Contains(o.Log, at); stays { // Any error will resurface during the install.
			return nil
		}
	}
	if a.LogFrom == 0 || a.LogFrom > at.Index {
		return r.dropTail()
	}
	after := a.LogFrom - 1
	if own := r.m.opts.Copies.Need(); own > 0 {
		after = min(after, own-1)
	}
	if r.tail.of == a.ID {
		after = r.tail.last
	}
	w := tailWriter{opts: r.m.LogOptions(r.tailDir())}
	defer func() {
		if failed := w.close(); failed != nil { // The files on disk cannot be trusted.
			err = errors.Join(err, fmt.Errorf("write the log for the shards: %w", failed), r.dropTail())
		}
	}()
	for after < at.Index && w.err == nil {
		reply, err := r.m.opts.Network.ReadLog(ctx, from.Addr, peer.LogRequest{Hello: r.m.opts.Cluster.Hello(), After: after, Upto: at.Index})
		switch {
		case err != nil:
			return fmt.Errorf("fetch the log for the shards after index %d: %w", after, err)
		case reply.Prev.Index >= at.Index: // the source has dropped the entries, so they were released meanwhile
			return errors.Join(w.close(), r.dropTail())
		case len(reply.Entries) == 0:
			return fmt.Errorf("member %s sent no log entries after index %d", from.ID, after)
		case r.tail.of != a.ID || reply.Prev.Index != after:
			w.begin(reply)
		}
		after = w.append(reply.Entries)
		r.tail = tail{of: a.ID, last: after}
		r.tailEntries.Add(uint64(len(reply.Entries)))
	}
	return nil
}

// tailWriter writes a tail. After an error it does nothing, and close returns that error.
type tailWriter struct {
	opts wal.Options
	log  *wal.Log // nil until opened
	err  error
}

// begin replaces the log with an empty one that starts just before reply's entries.
func (w *tailWriter) begin(reply peer.LogReply) {
	if w.close() == nil {
		w.err = w.opts.FS.RemoveAll(w.opts.Dir)
	}
	if w.err == nil {
		w.err = wal.Create(w.opts, reply.Prev, nil)
	}
}

// append appends committed entries, and returns the index of the last one.
func (w *tailWriter) append(entries []*pb.Entry) uint64 {
	last := entries[len(entries)-1]
	if w.err == nil && w.log == nil {
		w.log, _, w.err = wal.Open(w.opts)
	}
	if w.err == nil {
		w.err = w.log.Append([]wal.Frame{{Entries: entries, HardState: &pb.HardState{Term: last.Term, Commit: last.Index}}}, true)
	}
	return last.GetIndex()
}

func (w *tailWriter) close() error {
	if w.log != nil {
		w.err, w.log = errors.Join(w.err, w.log.Close()), nil
	}
	return w.err
}
