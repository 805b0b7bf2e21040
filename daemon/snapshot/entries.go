package snapshot

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/blake3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/nice"
)

// The file with the log entries of a backup, little-endian. The backup has its checksum.
//
//	| "tidalENT" | 1 u8 | entry … |
//	entry | term u64 | index u64 | type u8 | bytes u32 | data |
const (
	entriesHeader = "tidalENT\x01"
	entryFixed    = 8 + 8 + 1 + 4
	entriesName   = "entries-%d-%d"
	// entriesBytes is about how much of the entries is in memory at a time.
	entriesBytes = 1 << 20
)

// EntrySource returns the log entries in [lo, hi), at least one, up to maxBytes.
type EntrySource func(lo, hi, maxBytes uint64) ([]*pb.Entry, error)

// Entries is the file with the committed log entries in (After, Last]. They never change, so the file is not stored: it is made
// from the log whenever it is read.
type Entries struct{ After, Last uint64 }

// ParseEntries returns the entries that a file with this name has; false: it is another file.
func ParseEntries(name string) (e Entries, ok bool) {
	_, err := fmt.Sscanf(name, entriesName, &e.After, &e.Last)
	return e, err == nil && e.After <= e.Last && name == e.Name()
}

// Name returns the name of the file.
func (e Entries) Name() string { return fmt.Sprintf(entriesName, e.After, e.Last) }

// Snapshot reads the entries, and returns id, index, size and file of a snapshot that consists of them.
func (e Entries) Snapshot(ctx context.Context, from EntrySource) (api.Snapshot, error) {
	return e.Prefix(ctx, from, 0, func(*pb.Entry) {})
}

// Prefix is Snapshot, but ends with the first entry that brings the file to maxBytes, unless that is 0. The term is set only
// if it ends early. each is called with every entry that the file has.
func (e Entries) Prefix(ctx context.Context, from EntrySource, maxBytes int64, each func(*pb.Entry)) (api.Snapshot, error) {
	h := blake3.New()
	var term uint64
	taken := int64(len(entriesHeader))
	size, err := e.write(ctx, from, h, func(x *pb.Entry) bool {
		each(x)
		if taken += int64(entryFixed + len(x.GetData())); maxBytes == 0 || taken < maxBytes {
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
	b := []byte(entriesHeader)
	for done := e.After; ; {
		nice.Do(func() { _, err = w.Write(b) })
		size, b = size+int64(len(b)), b[:0]
		if err != nil || done >= e.Last {
			return size, err
		}
		entries, err := from(done+1, e.Last+1, entriesBytes)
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

// Read reads the file, and calls each with its entries in their order, at least one at a time.
func (e Entries) Read(file io.Reader, each func([]*pb.Entry) error) error {
	r := bufio.NewReader(file)
	header := make([]byte, len(entriesHeader))
	if _, err := io.ReadFull(r, header); err != nil || string(header) != entriesHeader {
		return errors.Join(fmt.Errorf("%s begins with %q, expected %q", e.Name(), header, entriesHeader), err)
	}
	var run []*pb.Entry
	size := 0
	for done := e.After; done < e.Last; done++ {
		x, err := readEntry(r)
		if err == nil && x.GetIndex() != done+1 {
			err = fmt.Errorf("it has index %d", x.GetIndex())
		}
		if err != nil {
			return fmt.Errorf("read entry %d of %s: %w", done+1, e.Name(), err)
		}
		if run, size = append(run, x), size+entryFixed+len(x.GetData()); size < entriesBytes && done+1 < e.Last {
			continue
		}
		if err := each(run); err != nil {
			return err
		}
		run, size = nil, 0
	}
	if _, err := r.ReadByte(); !errors.Is(err, io.EOF) {
		return errors.Join(fmt.Errorf("%s does not end after its last entry", e.Name()), err)
	}
	return nil
}

func readEntry(r io.Reader) (*pb.Entry, error) {
	var b [entryFixed]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return nil, err
	}
	var data bytes.Buffer // grows with what is there, whatever the length says
	_, err := io.CopyN(&data, r, int64(binary.LittleEndian.Uint32(b[17:])))
	return &pb.Entry{
		Term: new(binary.LittleEndian.Uint64(b[:])), Index: new(binary.LittleEndian.Uint64(b[8:])), Type: new(pb.EntryType(b[16])), Data: data.Bytes(),
	}, err
}
