package inspect

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/wal"
)

// Tail is the end of a log: consecutive entries, and the id of the entry that precedes them.
type Tail struct {
	After   ident.EntryID
	Entries []*pb.Entry
}

// Last returns the id of the last entry in t, or t.After if t has no entries.
func (t Tail) Last() ident.EntryID {
	if len(t.Entries) == 0 {
		return t.After
	}
	return IDOf(t.Entries[len(t.Entries)-1])
}

// Roster returns the newest roster that the entries of t record, or the zero roster if none does.
func (t Tail) Roster() membership.Roster { return newestRoster(t.Entries) }

// IDOf returns the term and index of e.
func IDOf(e *pb.Entry) ident.EntryID { return ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()} }

// ErrTailTooLarge is returned by Log.ReadTail if the entries exceed its limit.
var ErrTailTooLarge = errors.New("the entries are too large")

// ReadTail returns the entries that follow the index after. If the log begins later or ends earlier, the tail follows
// the log's base or its last entry instead. ReadTail returns ErrTailTooLarge once it holds more than maxBytes of data.
//
// If the log is corrupt, the tail ends before the first entry that is unreadable.
func (l Log) ReadTail(fs vfs.FS, after uint64, maxBytes int) (Tail, error) {
	var entries []*pb.Entry // from the index after on, which supplies the term of Tail.After
	size := 0
	recovered, err := wal.Scan(fs, l.Dir, l.Group, func(f wal.FrameInfo) error {
		if len(f.Entries) == 0 {
			return nil
		}

		// A frame replaces any earlier entries from its first index on.
		for len(entries) > 0 && entries[len(entries)-1].GetIndex() >= f.Entries[0].ID.Index {
			size -= len(entries[len(entries)-1].Data)
			entries = entries[:len(entries)-1]
		}

		for _, e := range f.Entries {
			if e.ID.Index >= after {
				entries = append(entries, cloneEntry(e))
				size += len(e.Data)
			}
		}
		if size > maxBytes {
			return ErrTailTooLarge
		}
		return nil
	})
	if _, isCorrupt := errors.AsType[*wal.CorruptError](err); isCorrupt {
		return l.salvageTail(fs, after, maxBytes)
	}
	if err != nil {
		return Tail{}, fmt.Errorf("read the log after index %d: %w", after, err)
	}

	entries = slices.DeleteFunc(entries, func(e *pb.Entry) bool { return e.GetIndex() <= recovered.Base.Index })
	switch {
	case len(entries) == 0:
		return Tail{After: recovered.Last}, nil
	case after <= recovered.Base.Index:
		return Tail{After: recovered.Base, Entries: entries}, nil
	}
	return Tail{After: IDOf(entries[0]), Entries: entries[1:]}, nil
}

// salvageTail is ReadTail for a corrupt log.
func (l Log) salvageTail(fs vfs.FS, after uint64, maxBytes int) (Tail, error) {
	var t Tail
	size := 0
	_, err := wal.Salvage(fs, l.Dir, func(previous ident.EntryID, entries []wal.EntryInfo) error {
		for len(entries) > 0 && entries[0].ID.Index <= after {
			previous, entries = entries[0].ID, entries[1:]
		}

		// A frame replaces any earlier entries from its first index on.
		for len(t.Entries) > 0 && t.Last().Index > previous.Index {
			size -= len(t.Entries[len(t.Entries)-1].Data)
			t.Entries = t.Entries[:len(t.Entries)-1]
		}
		if previous.Index <= after {
			t.After = previous
		}
		if t.Last() != previous {
			return nil
		}

		for _, e := range entries {
			t.Entries = append(t.Entries, cloneEntry(e))
			size += len(e.Data)
		}
		if size > maxBytes {
			return ErrTailTooLarge
		}
		return nil
	})
	if err != nil {
		return Tail{}, fmt.Errorf("read the corrupt log after index %d: %w", after, err)
	}
	return t, nil
}

// Remains returns where the log ends, even if it is corrupt.
func (l Log) Remains(fs vfs.FS) (wal.Remains, error) {
	return wal.Salvage(fs, l.Dir, func(ident.EntryID, []wal.EntryInfo) error { return nil })
}

// cloneEntry returns a copy of e that stays valid after the scan.
func cloneEntry(e wal.EntryInfo) *pb.Entry {
	return &pb.Entry{Type: e.Type.Enum(), Term: new(e.ID.Term), Index: new(e.ID.Index), Data: bytes.Clone(e.Data)}
}

// newestRoster returns the newest roster that any of entries records, or the zero roster if none does.
func newestRoster(entries []*pb.Entry) (newest membership.Roster) {
	for _, e := range entries {
		roster, err := membership.DecodeRoster(rosterRecord(e))
		if err == nil && roster.Version > newest.Version {
			newest = roster
		}
	}
	return newest
}

// rosterRecord returns the encoded roster in e, or nil if it has none.
func rosterRecord(e *pb.Entry) []byte {
	if e.GetType() == pb.EntryConfChangeV2 {
		var change pb.ConfChangeV2
		if err := proto.Unmarshal(e.GetData(), &change); err != nil {
			return nil
		}
		return change.GetContext()
	}

	entry, err := command.Decode(e.GetData())
	if err != nil || entry.Kind != command.KindRoster {
		return nil
	}
	return entry.Roster
}

// ChangesMembership reports whether e changes the roster or Raft's configuration.
func ChangesMembership(e *pb.Entry) bool {
	return e.GetType() != pb.EntryNormal || rosterRecord(e) != nil
}

// FeaturesOf returns the capabilities that entries activate.
func FeaturesOf(entries []*pb.Entry) (features ident.Capabilities) {
	for _, e := range entries {
		if e.GetType() != pb.EntryNormal {
			continue
		}
		if entry, err := command.Decode(e.GetData()); err == nil {
			features |= entry.Features
		}
	}
	return features
}
