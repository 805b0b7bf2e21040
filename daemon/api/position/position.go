// Package position defines change feed positions (line ids) and their ordering, for both members and
// consumers.
package position

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// History identifies a cluster's timeline, as 8 hex digits. Positions from different histories are not
// comparable.
type History string

const historyDigits = 8

// Position is an offset in a change feed. It points after a record within a log entry, after a whole entry,
// or into a snapshot. A snapshot sorts between the entry at which it began and the next entry.
type Position struct {
	History History
	Index   uint64 // the entry's log index
	Record  uint64 // the change's number within the entry (see command.Records.Changes), or Whole
	Row     string // state key of the last snapshot row sent; empty outside a snapshot
}

// BeginSnapshot is the Position.Row value that marks the start of a snapshot. It sorts before every real row.
const BeginSnapshot = "\x01"

// Whole is the Position.Record value that points past all of an entry's records.
const Whole = math.MaxUint64

// Compare returns -1, 0 or +1 as p is before, equal to or after o. Both must belong to the same history.
func (p Position) Compare(o Position) int {
	c := cmp.Or(cmp.Compare(p.Index, o.Index), cmp.Compare(p.Record, o.Record))
	switch {
	case c != 0 || p.Row == o.Row:
		return c
	case p.Row == "":
		return 1
	case o.Row == "":
		return -1
	}
	return cmp.Compare(p.Row, o.Row)
}

// InSnapshot reports whether p is within a snapshot.
func (p Position) InSnapshot() bool { return p.Row != "" }

// Next returns the first entry that may contain changes after p.
func (p Position) Next() uint64 {
	if p.Record == Whole {
		return p.Index + 1
	}
	return p.Index
}

// String returns "history-index-record", "history-index" after a whole entry, or "history-index@row" within a snapshot.
func (p Position) String() string {
	b := append(make([]byte, 0, 128), p.History...)
	b = strconv.AppendUint(append(b, '-'), p.Index, 10)
	if p.Record != Whole {
		b = strconv.AppendUint(append(b, '-'), p.Record, 10)
	}
	if p.Row != "" {
		b = hex.AppendEncode(append(b, '@'), []byte(p.Row))
	}
	return string(b)
}

// Parse parses a position in the format produced by Position.String.
func Parse(s string) (Position, error) {
	place, row, _ := strings.Cut(s, "@")
	history, numbers, _ := strings.Cut(place, "-")
	index, record, hasRecord := strings.Cut(numbers, "-")

	// A part that does not parse is formatted differently, so the comparison below rejects it, as it does "007".
	p := Position{History: History(history), Record: Whole}
	p.Index, _ = strconv.ParseUint(index, 10, 64)
	if hasRecord {
		p.Record, _ = strconv.ParseUint(record, 10, 64)
	} else {
		key, _ := hex.DecodeString(row)
		p.Row = string(key)
	}

	isHistory := len(history) == historyDigits && strings.Trim(history, "0123456789abcdef") == ""
	if !isHistory || p.Index == math.MaxUint64 || p.String() != s {
		return Position{}, fmt.Errorf("%q is not a position: expected the id of a change feed line, like 7f3a91c2-2391-0", s)
	}
	return p, nil
}

// RowOf returns the hex-encoded row part of a line id, or "" if id is not within a snapshot.
func RowOf(id string) string {
	_, row, _ := strings.Cut(id, "@")
	return row
}

// WithRow returns id with its row replaced by row, which is in RowOf's format. An empty row gives the
// position after the whole snapshot.
func WithRow(id, row string) string {
	place, _, _ := strings.Cut(id, "@")
	if row == "" {
		return place
	}
	return place + "@" + row
}

// Passed reports whether the position id is past every change in the log entry at index. It returns false if
// id is invalid or within a snapshot.
func Passed(id string, index uint64) bool {
	p, err := Parse(id)
	return err == nil && !p.InSnapshot() && p.Next() > index
}
