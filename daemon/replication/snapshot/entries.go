package snapshot

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/blake3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// EntrySource returns the log entries in [lo, hi), at least one, up to maxBytes.
type EntrySource func(lo, hi, maxBytes uint64) ([]*pb.Entry, error)

// Entries writes a file of archive.Entries. Committed entries never change, so the file is not stored: it is made from the log whenever
// it is read.
type Entries archive.Entries

// Name returns the name of the file.
func (e Entries) Name() string { return archive.Entries(e).Name() }

// Snapshot reads the entries, and returns id, index, size and file of a snapshot that consists of them.
func (e Entries) Snapshot(ctx context.Context, from EntrySource) (api.Snapshot, error) {
	return e.Prefix(ctx, from, 0, func(*pb.Entry) {})
}

// Prefix is Snapshot, but ends with the first entry that brings the file to maxBytes, unless that is 0. The term is set only
// if it ends early. each is called with every entry that the file has.
func (e Entries) Prefix(ctx context.Context, from EntrySource, maxBytes int64, each func(*pb.Entry)) (api.Snapshot, error) {
	h := blake3.New()
	var term uint64
	taken := int64(len(archive.EntriesHeader))
	size, err := e.write(ctx, from, h, func(x *pb.Entry) bool {
		each(x)
		if taken += int64(archive.EntryFixed + len(x.GetData())); maxBytes == 0 || taken < maxBytes {
			return true
		}
		term, e.Last = x.GetTerm(), x.GetIndex()
		return false
	})
	sum := h.Sum(nil)
	file := api.SnapshotFile{Name: e.Name(), Bytes: size, Sum: hex.EncodeToString(sum)}
	return api.Snapshot{ID: ID(sum).String(), Term: term, Index: e.Last, Bytes: size, Files: []api.SnapshotFile{file}}, err
}

// Write writes the file and returns its size. It runs at a low priority, except while it reads the log, whose lock writes need.
func (e Entries) Write(ctx context.Context, from EntrySource, w io.Writer) (size int64, err error) {
	return e.write(ctx, from, w, func(*pb.Entry) bool { return true })
}

// write is Write, which ends after the first entry for which more returns false.
func (e Entries) write(ctx context.Context, from EntrySource, w io.Writer, more func(*pb.Entry) bool) (size int64, err error) {
	b := []byte(archive.EntriesHeader)
	for done := e.After; ; {
		beat.Nice(func() { _, err = w.Write(b) })
		size, b = size+int64(len(b)), b[:0]
		if err != nil || done >= e.Last {
			return size, err
		}
		entries, err := from(done+1, e.Last+1, archive.EntriesBytes)
		if err := errors.Join(err, context.Cause(ctx)); err != nil {
			return size, fmt.Errorf("read the log after index %d: %w", done, err)
		}
		for _, x := range entries {
			b = binary.LittleEndian.AppendUint64(b, x.GetTerm())
			b = binary.LittleEndian.AppendUint64(b, x.GetIndex())
			b = binary.LittleEndian.AppendUint32(append(b, byte(x.GetType())), uint32(len(x.GetData())))
			b = append(b, x.GetData()...)
			if !more(x) {
				e.Last = x.GetIndex()
				break
			}
		}
		done += uint64(len(entries))
	}
}
