package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Remains describes where a corrupt log ends.
type Remains struct {
	// LastIntact is the last entry of the last intact frame that has entries, or zero if there is no such frame.
	LastIntact ident.EntryID
	// LastWritten is the log's last entry, readable or not. If that entry is itself corrupt, the term is an upper bound.
	// It is nil if the corruption hides where the log ends.
	LastWritten *ident.EntryID
}

// Salvage reads what is left of a corrupt log, without changing anything. It calls visit with the entries of every
// intact frame, oldest first, and skips corrupt frames and segments. The entries are valid until visit returns.
//
// previous is the entry that precedes them. If its term was lost, Salvage assumes that of the first entry. By Raft's log
// matching property, the entries still continue any log that contains previous.
func Salvage(fs vfs.FS, dir string, visit func(previous ident.EntryID, entries []EntryInfo) error) (Remains, error) {
	names, err := segmentNames(fs, dir)
	if err != nil {
		return Remains{}, err
	}

	var remains Remains
	for _, named := range names {
		seg, err := openSegment(fs, dir, named.name)
		if _, isCorrupt := errors.AsType[*CorruptError](err); isCorrupt {
			remains.LastWritten = nil
			continue // Without the header's salt, no frame can be verified.
		}
		if err != nil {
			return Remains{}, err
		}

		if err := errors.Join(seg.salvage(&remains, visit), seg.release()); err != nil {
			return Remains{}, fmt.Errorf("salvage log segment %s: %w", named.name, err)
		}
	}
	return remains, nil
}

// salvage is Salvage for one segment. It updates remains as if the log had no later segment.
func (s *segment) salvage(remains *Remains, visit func(previous ident.EntryID, entries []EntryInfo) error) error {
	w, seed := &window{f: s.file, size: s.size}, s.checksumSeed
	termStarts := []ident.EntryID{s.base} // the first known entry of each term since the last corrupt frame
	remains.LastWritten = new(s.base)

	for pos := int64(segmentHeaderBytes); ; {
		b, err := w.soundFrame(&s.segmentHeader, seed, pos)
		if err != nil {
			return err
		}
		if b == nil {
			pos, err = s.skipCorruption(w, pos, remains)
			if err != nil || pos == 0 {
				return err
			}
			termStarts = nil // The corrupt frame may have overwritten entries.
			continue
		}

		var info FrameInfo
		f, err := decodeFrame(b, pos, nil)
		if err == nil {
			info, err = f.info(b, &s.segmentHeader, seed, pos)
		}
		pos += int64(len(b))
		if err != nil {
			termStarts = nil
			remains.LastWritten = nil
			continue
		}
		if info.Sealed {
			remains.LastWritten = nil // The log continues in the next segment, which may be missing.
		}
		if len(info.Entries) == 0 {
			continue
		}

		remains.LastIntact = info.Entries[len(info.Entries)-1].ID
		remains.LastWritten = new(remains.LastIntact)

		first := info.Entries[0].ID
		termStarts = slices.DeleteFunc(termStarts, func(id ident.EntryID) bool { return id.Index >= first.Index })
		previous := ident.EntryID{Term: first.Term, Index: first.Index - 1}
		if len(termStarts) > 0 {
			previous.Term = termStarts[len(termStarts)-1].Term
		}
		if err := visit(previous, info.Entries); err != nil {
			return err
		}

		for _, e := range info.Entries {
			if len(termStarts) == 0 || termStarts[len(termStarts)-1].Term != e.ID.Term {
				termStarts = append(termStarts, e.ID)
			}
		}
	}
}

// skipCorruption returns the offset of the first intact frame after pos, or 0 if there is none. It updates
// remains.LastWritten with the entries in the bytes that it skips.
func (s *segment) skipCorruption(w *window, pos int64, remains *Remains) (next int64, err error) {
	written, next, err := w.residue(&s.segmentHeader, s.checksumSeed, pos)
	if err != nil {
		return 0, err
	}

	end := next
	if next == 0 {
		if written <= endMarkBytes {
			return 0, nil // Only the last frame's end mark follows it.
		}

		end = pos + written - endMarkBytes
		mark, err := w.at(end, endMarkBytes)
		if err != nil {
			return 0, err
		}
		if !bytes.Equal(mark, appendEndMark(nil, s.checksumSeed, end)) {
			remains.LastWritten = nil
			return 0, nil
		}
	}

	if end-pos == frameHeaderBytes {
		return next, nil // The frame has no room for entries.
	}
	skipped, err := w.at(pos, int(end-pos))
	if err != nil {
		return 0, err
	}
	remains.LastWritten = s.lastEntryOfCorruptFrame(skipped, pos)
	return next, nil
}

// lastEntryOfCorruptFrame returns the id of the last entry in b, which was read at offset pos. It returns nil unless b is a
// single frame, and either the last record's checksum or the frame's header confirms the entry's index.
func (s *segment) lastEntryOfCorruptFrame(b []byte, pos int64) *ident.EntryID {
	le := binary.LittleEndian
	if len(b) < frameHeaderBytes+recordHeaderBytes {
		return nil
	}

	// The header may be the corrupt part, so the records are found by their own lengths.
	var last []byte
	for rest := b[frameHeaderBytes:]; len(rest) >= frameAlign; rest = rest[len(last):] {
		size := recordHeaderBytes + int64(le.Uint32(rest[4:]))
		if size > int64(len(rest)) {
			return nil
		}
		last = rest[:size]
	}

	id := ident.EntryID{Term: le.Uint64(last[9:]), Index: le.Uint64(last[17:])}
	if new(record).decode(last, s.checksumSeed, id.Index) == nil {
		return &id
	}

	size, isHeaderValid := announcedBytes(b, &s.segmentHeader, pos, int64(len(b)))
	f, err := decodeFrame(b, pos, nil)
	if !isHeaderValid || size != int64(len(b)) || err != nil {
		return nil
	}

	// Either of the two terms may be corrupt, and no entry has a later term than its frame.
	id.Term = max(id.Term, f.hs.term)
	return &id
}
