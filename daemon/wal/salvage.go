package wal

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Salvage reads what is left of a corrupt log, without changing anything. It calls visit with the entries of every
// intact frame, oldest first, and skips corrupt frames and segments. The entries are valid until visit returns.
//
// previous is the entry that precedes them. If its term was lost, Salvage assumes that of the first entry. By Raft's log
// matching property, the entries still continue any log that contains previous.
func Salvage(fs vfs.FS, dir string, visit func(previous ident.EntryID, entries []EntryInfo) error) error {
	names, err := segmentNames(fs, dir)
	if err != nil {
		return err
	}

	for _, named := range names {
		seg, err := openSegment(fs, dir, named.name)
		if _, isCorrupt := errors.AsType[*CorruptError](err); isCorrupt {
			continue // Without the header's salt, no frame can be verified.
		}
		if err != nil {
			return err
		}

		if err := errors.Join(seg.salvage(visit), seg.release()); err != nil {
			return fmt.Errorf("salvage log segment %s: %w", named.name, err)
		}
	}
	return nil
}

// salvage is Salvage for one segment.
func (s *segment) salvage(visit func(previous ident.EntryID, entries []EntryInfo) error) error {
	w, seed := &window{f: s.file, size: s.size}, s.checksumSeed
	termStarts := []ident.EntryID{s.base} // the first known entry of each term since the last corrupt frame

	for pos := int64(segmentHeaderBytes); ; {
		b, err := w.soundFrame(&s.segmentHeader, seed, pos)
		if err != nil {
			return err
		}
		if b == nil {
			_, pos, err = w.residue(&s.segmentHeader, seed, pos)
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
			continue
		}
		if len(info.Entries) == 0 {
			continue
		}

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
