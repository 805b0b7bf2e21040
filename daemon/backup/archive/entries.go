package archive

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// The format of a segment, and of the log file in a backup. Integers are little-endian. The checksum is kept
// by the store.
//
//	| "tidalENT" | 1 u8 | entry … |
//	entry | term u64 | index u64 | type u8 | bytes u32 | data |
const (
	EntriesHeader = "tidalENT\x01"
	EntryFixed    = 8 + 8 + 1 + 4
	// EntriesBytes is the approximate amount of entry data held in memory at a time.
	EntriesBytes = 1 << 20

	entriesName = "entries-%d-%d"
)

// Entry is a log entry as stored in a segment.
type Entry struct {
	Term, Index uint64
	Type        byte // 0 for a command; see package command
	Data        []byte
}

// Doubt describes how the actual time of a write may differ from its timestamp.
type Doubt = ident.Doubt

// Doubt values, in order of increasing uncertainty.
const (
	Exact      = ident.Exact
	MayBeLater = ident.MayBeLater
	MayDiffer  = ident.MayDiffer
)

// Stamp returns the timestamp that the leader assigned to e's writes, or false if e contains none.
func (e Entry) Stamp() (time.Time, ident.Doubt, bool) {
	stamp, ok := command.StampOf(e.Data)
	if e.Type != 0 || !ok {
		return time.Time{}, ident.Exact, false
	}
	return time.UnixMilli(stamp.Millis()).UTC(), stamp.Doubt(), true
}

// Entries is the file with the committed log entries in (After, Last].
type Entries struct{ After, Last uint64 }

// ParseEntries parses the name of a log file. It returns false for any other name.
func ParseEntries(name string) (e Entries, ok bool) {
	_, err := fmt.Sscanf(name, entriesName, &e.After, &e.Last)
	return e, err == nil && e.After <= e.Last && name == e.Name()
}

// Name returns the name of the file.
func (e Entries) Name() string { return fmt.Sprintf(entriesName, e.After, e.Last) }

// Read reads the file, and calls each with its entries in their order, at least one at a time.
func (e Entries) Read(file io.Reader, each func([]Entry) error) error {
	r := bufio.NewReader(file)
	header := make([]byte, len(EntriesHeader))
	if _, err := io.ReadFull(r, header); err != nil || string(header) != EntriesHeader {
		return errors.Join(fmt.Errorf("%s begins with %q, expected %q", e.Name(), header, EntriesHeader), err)
	}
	var run []Entry
	size := 0
	for done := e.After; done < e.Last; done++ {
		x, err := readEntry(r)
		if err == nil && x.Index != done+1 {
			err = fmt.Errorf("it has index %d", x.Index)
		}
		if err != nil {
			return fmt.Errorf("read entry %d of %s: %w", done+1, e.Name(), err)
		}
		run, size = append(run, x), size+EntryFixed+len(x.Data)
		if size < EntriesBytes && done+1 < e.Last {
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

func readEntry(r io.Reader) (Entry, error) {
	var b [EntryFixed]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return Entry{}, err
	}
	var data bytes.Buffer // Grow with the data, rather than trusting the length field.
	_, err := io.CopyN(&data, r, int64(binary.LittleEndian.Uint32(b[17:])))
	return Entry{Term: binary.LittleEndian.Uint64(b[:]), Index: binary.LittleEndian.Uint64(b[8:]), Type: b[16], Data: data.Bytes()}, err
}
